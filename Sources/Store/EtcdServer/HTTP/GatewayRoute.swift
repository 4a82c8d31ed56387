import EtcdAPI
import Foundation
import GRPC
import NIOCore

/// A path of the gateway: the method behind it, and its messages in both forms.
struct GatewayRoute: HTTPCallForm {
    /// The routes of ``APITable``, by their paths after `/v3/`.
    static let all = Dictionary(
        uniqueKeysWithValues: APITable.methods.enumerated().flatMap { index, method -> [(String, GatewayRoute)] in
            guard let json = method.json else { return [] }
            return json.paths.map { ($0, GatewayRoute(index, json.request, json.answer)) }
        })

    /// The method's place in ``APITable``.
    let index: Int
    var method: APIMethod { APITable.methods[index] }
    private let requestName: String
    private let decode: @Sendable ([UInt8]) throws -> [UInt8]
    private let encode: @Sendable (ByteBuffer) throws -> [UInt8]

    init<Request: SwiftProtobuf.Message, Answer: SwiftProtobuf.Message>(
        _ index: Int, _: Request.Type, _: Answer.Type
    ) {
        self.index = index
        requestName = Request.protoMessageName
        decode = { json in
            var options = JSONDecodingOptions()
            options.ignoreUnknownFields = true
            do {
                return try Request(jsonUTF8Bytes: json, options: options).serializedBytes()
            } catch {
                // etcd accepts line ends in Base64, because Go's decoder skips them.
                guard let plain = Base64Lines.joined(in: json) else { throw error }
                return try Request(jsonUTF8Bytes: plain, options: options).serializedBytes()
            }
        }
        encode = { bytes in
            var options = JSONEncodingOptions()
            options.preserveProtoFieldNames = true
            return try Answer(serializedBytes: Array(bytes.readableBytesView)).jsonUTF8Bytes(options: options)
        }
    }

    /// The route of a path under `/v3/`, or under `/v3beta/`, its name in etcd 3.3.
    static func at(_ path: Substring) -> GatewayRoute? {
        let parts = path.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: true)
        return parts.count == 2 ? all[String(parts[1])] : nil
    }

    static func isGateway(_ path: Substring) -> Bool { path.hasPrefix("/v3/") || path.hasPrefix("/v3beta/") }

    /// The request's bytes as gRPC would have brought them.
    /// - Parameter json: an object, or nothing for a request without any field.
    func message(of json: [UInt8], limit: Int) throws(GRPCStatus) -> ByteBuffer {
        if json.isEmpty { return ByteBuffer() }
        let bytes: [UInt8]
        do {
            bytes = try decode(json)
        } catch {
            let field = unreadableField(of: json).map { " at its field \"\($0)\"" } ?? ""
            throw GRPCStatus(.invalidArgument, "the body is not the JSON form of \(requestName)\(field): \(error)")
        }
        guard bytes.count <= limit else {
            throw GRPCStatus(
                .resourceExhausted, "grpc: received message larger than max (\(bytes.count) vs. \(limit))")
        }
        return ByteBuffer(bytes: bytes)
    }

    /// Looks for the field that is to blame by reading each alone.
    private func unreadableField(of json: [UInt8]) -> String? {
        guard json.count <= 64 << 10,
            let fields = try? JSONSerialization.jsonObject(with: Data(json)) as? [String: Any]
        else { return nil }
        return fields.sorted { $0.key < $1.key }.first { name, value in
            guard let alone = try? JSONSerialization.data(withJSONObject: [name: value]) else { return false }
            return (try? decode([UInt8](alone))) == nil
        }?.key
    }

    // MARK: Answers

    var isStream: Bool { method.isServerStream }
    var headers: [(String, String)] { [("Content-Type", "application/json")] }

    func body(of message: ByteBuffer) throws(GRPCStatus) -> ByteBuffer {
        let json: [UInt8]
        do { json = try encode(message) } catch {
            throw GRPCStatus(.internal, "the answer has no JSON form: \(error)")
        }
        guard isStream else { return ByteBuffer(bytes: json) }
        var line = ByteBuffer(string: #"{"result":"#)
        line.writeBytes(json)
        line.writeString("}\n")
        return line
    }

    func failure(_ status: GRPCStatus) -> (httpStatus: Int, body: ByteBuffer) {
        let http = status.code.httpStatus
        guard isStream else { return (http.code, GatewayRoute.plainFailure(status)) }
        let codes = #""grpc_code":\#(status.code.rawValue),"http_code":\#(http.code)"#
        let texts = #""message":\#(jsonString(status.message)),"http_status":"\#(http.text)""#
        return (http.code, ByteBuffer(string: "{\"error\":{\(codes),\(texts)}}\n"))
    }

    /// Returns the body for an error outside a stream.
    static func plainFailure(_ status: GRPCStatus) -> ByteBuffer {
        let text = jsonString(status.message)
        return ByteBuffer(string: #"{"error":\#(text),"code":\#(status.code.rawValue),"message":\#(text)}"#)
    }
}

/// A text as a JSON string.
func jsonString(_ text: String) -> String {
    let escaped = text.unicodeScalars.map { scalar in
        switch scalar {
        case "\"": "\\\""
        case "\\": "\\\\"
        case _ where scalar.value < 0x20: "\\u00" + (scalar.value < 16 ? "0" : "") + String(scalar.value, radix: 16)
        default: String(scalar)
        }
    }
    return "\"\(escaped.joined())\""
}

extension GRPCStatus.Code {
    /// The HTTP status that etcd's gateway answers for it.
    var httpStatus: (code: Int, text: String) {
        switch self {
        case .ok: (200, "OK")
        case .cancelled: (408, "Request Timeout")
        case .invalidArgument, .failedPrecondition, .outOfRange: (400, "Bad Request")
        case .deadlineExceeded: (504, "Gateway Timeout")
        case .notFound: (404, "Not Found")
        case .alreadyExists, .aborted: (409, "Conflict")
        case .permissionDenied: (403, "Forbidden")
        case .unauthenticated: (401, "Unauthorized")
        case .resourceExhausted: (429, "Too Many Requests")
        case .unimplemented: (501, "Not Implemented")
        case .unavailable: (503, "Service Unavailable")
        case .unknown, .internal, .dataLoss: (500, "Internal Server Error")
        }
    }
}
