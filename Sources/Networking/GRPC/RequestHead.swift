import Glibc
import NIOCore

/// A request's header fields, taken in one by one, and what they amount to. A connection has one for all
/// its requests, since header blocks never interleave (RFC 9113, 4.3).
final class RequestHead {
    enum Verdict: Equatable {
        case call(method: Int, timeout: TimeAmount?)
        /// The request is plain HTTP and not a gRPC call, so it is served like one over HTTP/1.1. See `takePlainRequest`.
        case plain
        /// The call is refused with this HTTP status and these trailers.
        case refused(httpStatus: Int, GRPCStatus)
        /// The messages are in an encoding that is not known here.
        case unknownEncoding(GRPCStatus)
        /// It is no HTTP/2 request (RFC 9113, 8.2 and 8.3): the stream is reset.
        case malformed
    }

    private let methods: MethodTable
    private let maxListBytes: Int
    private let counters: CallCounters
    /// The fields that are the application's.
    @exclusivity(unchecked) private var metadata = Metadata()
    private var listBytes = 0
    private var method: Int?
    private var refusal: GRPCStatus?
    private var isPost = false
    /// The fields of a request that is not a gRPC call.
    private var otherMethod: String?
    private var otherPath: String?
    /// Bytes, whose storage is used again, because every gRPC call has this field too.
    @exclusivity(unchecked) private var authority: [UInt8] = []
    private var contentType = ContentType.missing
    private var timeout: TimeAmount?
    private var unknownEncoding: GRPCStatus?
    /// Whether the request's messages may be compressed by gzip; its answers may be then.
    private(set) var isGzip = false
    /// The client's version, as the index that `CallCounters.number(ofVersion:)` gives it; 0 if unknown.
    private(set) var clientVersion = 0
    private var isMalformed = false
    private var hasRegularFields = false

    private enum ContentType: Equatable {
        case missing, grpc
        case other(String)
    }

    init(methods: MethodTable, maxListBytes: Int, counters: CallCounters) {
        self.counters = counters
        self.methods = methods
        self.maxListBytes = maxListBytes
    }

    /// Clears the fields of the previous request. Call it when a new request's header block begins, because one instance
    /// parses all requests of a connection.
    func begin() {
        metadata.removeAll()
        listBytes = 0
        method = nil
        refusal = nil
        isPost = false
        otherMethod = nil
        otherPath = nil
        if !authority.isEmpty { authority.removeAll(keepingCapacity: true) }
        contentType = .missing
        timeout = nil
        unknownEncoding = nil
        isGzip = false
        clientVersion = 0
        isMalformed = false
        hasRegularFields = false
    }

    /// Gives the request's metadata to its stream, and takes the stream's empty storage for the next request.
    func moveMetadata(to stream: inout Metadata) { swap(&metadata, &stream) }

    /// The request as HTTP/1.1 would have brought it, after the verdict `.plain`.
    func takePlainRequest() -> HTTPRequest {
        var headers = metadata.fields
        metadata.removeAll()
        if case .other(let type) = contentType { headers.append(("content-type", type)) }
        // The authority takes the place of `Host`. (RFC 9113, 8.3.1)
        if !authority.isEmpty { headers.insert(("host", String(decoding: authority, as: UTF8.self)), at: 0) }
        return HTTPRequest(method: otherMethod ?? "POST", target: otherPath ?? "/", minorVersion: 1, headers: headers)
    }

    func add(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        listBytes += name.count + value.count + 32
        guard listBytes <= maxListBytes else { return }
        guard let first = name.first else {
            isMalformed = true
            return
        }
        if first == UInt8(ascii: ":") { isMalformed = isMalformed || hasRegularFields } else { hasRegularFields = true }
        switch (first, name.count) {
        case (UInt8(ascii: ":"), 5) where name.equals(":path"):
            method = methods.index(ofPath: value)
            if method == nil {
                let path = String(decoding: value, as: UTF8.self)
                if path.hasPrefix("/") { otherPath = path }
                refuse(methods.refusal(ofPath: path))
            }
        case (UInt8(ascii: ":"), 7) where name.equals(":method"):
            isPost = value.equals("POST")
            if !isPost { otherMethod = String(decoding: value, as: UTF8.self) }
        case (UInt8(ascii: ":"), 10) where name.equals(":authority"):
            // No host has a longer name, and the storage must stay small.
            if method == nil { authority.append(contentsOf: value.prefix(512 - authority.count)) }
        case (UInt8(ascii: ":"), _):
            if !name.equals(":scheme") { isMalformed = true }
        case (UInt8(ascii: "c"), 12) where name.equals("content-type"):
            contentType = Self.isGRPC(value) ? .grpc : .other(String(decoding: value, as: UTF8.self))
        case (UInt8(ascii: "t"), 2) where name.equals("te"),
            (UInt8(ascii: "u"), 10) where name.equals("user-agent"),
            (UInt8(ascii: "c"), 14) where name.equals("content-length"):
            break
        case (UInt8(ascii: "g"), 12) where name.equals("grpc-timeout"):
            timeout = RPCTimeout.decode(value)
            if timeout == nil { refuse(.internal, "malformed grpc-timeout") }
        case (UInt8(ascii: "g"), 13) where name.equals("grpc-encoding"):
            isGzip = value.equals("gzip")
            guard !isGzip, !value.equals("identity"), !value.isEmpty else { break }
            let encoding = String(decoding: value, as: UTF8.self)
            unknownEncoding = GRPCStatus(
                .unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"\(encoding)\"")
        case (UInt8(ascii: "g"), 20) where name.equals("grpc-accept-encoding"):
            break
        default:
            // Connections are HTTP/2's own business. (RFC 9113, 8.2.2)
            if !Self.isName(name) || !Self.isValue(value) || name.equals("connection") { isMalformed = true }
            metadata.append(name: name, value: value)
            if name.equals(counters.versionField) { clientVersion = counters.number(ofVersion: value) }
        }
    }

    /// Classifies the complete head. The order of the checks is grpc-go's.
    func verdict() -> Verdict {
        guard listBytes <= maxListBytes else {
            let status = GRPCStatus(.resourceExhausted, "header list size exceeds \(maxListBytes) bytes")
            return .refused(httpStatus: 200, status)
        }
        if isMalformed { return .malformed }
        switch contentType {
        case .grpc: break
        case _ where otherPath != nil: return .plain
        case .missing: return .refused(httpStatus: 415, Self.badContentType(""))
        case .other(let type): return .refused(httpStatus: 415, Self.badContentType(type))
        }
        guard isPost else {
            return .refused(httpStatus: 405, GRPCStatus(.internal, "a gRPC request's method must be POST"))
        }
        if let refusal { return .refused(httpStatus: 200, refusal) }
        guard let method else {
            return .refused(httpStatus: 200, GRPCStatus(.unimplemented, "malformed method name: \"\""))
        }
        if let unknownEncoding { return .unknownEncoding(unknownEncoding) }
        return .call(method: method, timeout: timeout)
    }

    private func refuse(_ code: GRPCStatus.Code, _ message: String) { refuse(GRPCStatus(code, message)) }

    private func refuse(_ status: GRPCStatus) {
        // Keep the first refusal if the head has several faults.
        if refusal == nil { refusal = status }
    }

    private static func badContentType(_ type: String) -> GRPCStatus {
        GRPCStatus(.invalidArgument, "invalid gRPC request content-type \"\(type)\"")
    }

    /// Lower-case letters, digits and what else a token may hold. (RFC 9110, 5.6.2; RFC 9113, 8.2.1)
    private static func isName(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
                UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."):
                true
            default: "!#$%&'*+^`|~".utf8.contains(byte)
            }
        }
    }

    /// No control characters but the tabulator.
    private static func isValue(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.allSatisfy { $0 >= 0x20 && $0 != 0x7f || $0 == 0x09 }
    }

    /// `application/grpc`, alone or followed by `+` or `;`.
    private static func isGRPC(_ value: UnsafeRawBufferPointer) -> Bool {
        let prefix: StaticString = "application/grpc"
        guard value.count >= prefix.utf8CodeUnitCount,
            UnsafeRawBufferPointer(rebasing: value[..<prefix.utf8CodeUnitCount]).equals(prefix)
        else { return false }
        guard value.count > prefix.utf8CodeUnitCount else { return true }
        let next = value[prefix.utf8CodeUnitCount]
        return next == UInt8(ascii: "+") || next == UInt8(ascii: ";")
    }
}

/// Name and value pairs in one block of memory, searched in order.
struct Metadata {
    private var bytes: [UInt8] = []

    var byteCount: Int { bytes.count }

    /// Keeps storage of the size that a token needs, so that the next call allocates nothing.
    mutating func removeAll() { if !bytes.isEmpty { bytes.removeAll(keepingCapacity: bytes.capacity <= 2048) } }

    mutating func append(name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) {
        append(length: name.count)
        append(length: value.count)
        bytes.append(contentsOf: name)
        bytes.append(contentsOf: value)
    }

    /// The value of the first field of this (lower-case) name.
    func first(_ name: String) -> String? {
        var index = 0
        while index + 8 <= bytes.count {
            let nameStart = index + 8
            let valueStart = nameStart + length(at: index)
            let end = valueStart + length(at: index + 4)
            if bytes[nameStart..<valueStart].elementsEqual(name.utf8) {
                return String(decoding: bytes[valueStart..<end], as: UTF8.self)
            }
            index = end
        }
        return nil
    }

    /// Passes the value of the first field of this name to `body`.
    func withFirst<Value>(_ name: StaticString, _ body: (UnsafeRawBufferPointer) -> Value) -> Value? {
        bytes.withUnsafeBytes { all in
            var index = 0
            while index + 8 <= all.count {
                let nameStart = index + 8
                let valueStart = nameStart + length(at: index)
                index = valueStart + length(at: index + 4)
                if UnsafeRawBufferPointer(rebasing: all[nameStart..<valueStart]).equals(name) {
                    return body(UnsafeRawBufferPointer(rebasing: all[valueStart..<index]))
                }
            }
            return nil
        }
    }

    /// All fields, in order.
    var fields: [(name: String, value: String)] {
        var fields: [(name: String, value: String)] = []
        var index = 0
        while index + 8 <= bytes.count {
            let nameStart = index + 8
            let valueStart = nameStart + length(at: index)
            index = valueStart + length(at: index + 4)
            fields.append(
                (
                    String(decoding: bytes[nameStart..<valueStart], as: UTF8.self),
                    String(decoding: bytes[valueStart..<index], as: UTF8.self)
                ))
        }
        return fields
    }

    private mutating func append(length: Int) {
        for shift in [24, 16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: length >> shift)) }
    }

    private func length(at index: Int) -> Int { bytes[index..<index + 4].reduce(0) { $0 << 8 | Int($1) } }
}

extension UnsafeRawBufferPointer {
    func equals(_ text: StaticString) -> Bool {
        guard count == text.utf8CodeUnitCount, let baseAddress else { return false }
        return memcmp(baseAddress, text.utf8Start, count) == 0
    }
}
