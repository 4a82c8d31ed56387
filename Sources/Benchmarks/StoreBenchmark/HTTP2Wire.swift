import ByteCoding

/// The little of HTTP/2 (RFC 9113) that a load generator needs. It is written to cost the machine next to nothing, because what
/// the generator takes, the server beside it lacks.
enum HTTP2Frame {
    static let headerBytes = 9
    /// The largest payload, unless a peer allows more.
    static let largestPayload = 16_384

    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let resetStream: UInt8 = 3
    static let settings: UInt8 = 4
    static let ping: UInt8 = 6
    static let goAway: UInt8 = 7
    static let windowUpdate: UInt8 = 8

    static let endStream: UInt8 = 1
    static let acknowledgement: UInt8 = 1
    static let endHeaders: UInt8 = 4

    static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
}

extension [UInt8] {
    mutating func appendFrame(_ type: UInt8, flags: UInt8 = 0, stream: Int32, length: Int) {
        appendBigEndian(UInt32(length) << 8 | UInt32(type))
        append(flags)
        appendBigEndian(stream)
    }
}

/// Encodes the headers of one connection's requests. As gRPC's clients do, it sends each field in full once, and afterwards
/// only its index in the server's dynamic table. (HPACK, RFC 7541.)
struct RequestHeadEncoder {
    private let endpoint: Endpoint
    private var entries = 0
    /// Numbers of the table's entries, in the order in which they were made.
    private var common: [Int] = []
    private var paths: [Int?] = [Int?](repeating: nil, count: Method.allCases.count)

    init(for endpoint: Endpoint) { self.endpoint = endpoint }

    mutating func encode(_ method: Method, into bytes: inout [UInt8]) {
        // `:method POST` and `:scheme` of the static table.
        bytes.append(0x83)
        bytes.append(endpoint.certificates == nil ? 0x86 : 0x87)
        if let path = paths[method.rawValue] {
            appendEntry(path, to: &bytes)
        } else {
            // Insert the path before the other fields are sent by index, because an insertion shifts their indexes.
            paths[method.rawValue] = insert(name: 4, method.path, into: &bytes)
        }
        if common.isEmpty {
            common = [
                insert(name: 1, "127.0.0.1:\(endpoint.port)", into: &bytes),
                insert(name: 31, "application/grpc", into: &bytes),
                insert(name: 58, "gulp-bench", into: &bytes), insert(name: "te", "trailers", into: &bytes),
            ]
            if let token = endpoint.token { common.append(insert(name: "token", token, into: &bytes)) }
        } else {
            for entry in common { appendEntry(entry, to: &bytes) }
        }
    }

    private func appendEntry(_ entry: Int, to bytes: inout [UInt8]) {
        // The newest entry of HPACK's dynamic table has index 62. The table stays so small that an index fits into one byte.
        bytes.append(0x80 | UInt8(62 + entries - 1 - entry))
    }

    /// Writes a field whose name is in the static table.
    private mutating func insert(name: UInt8, _ value: String, into bytes: inout [UInt8]) -> Int {
        bytes.append(0x40 | name)
        append(value, to: &bytes)
        defer { entries += 1 }
        return entries
    }

    private mutating func insert(name: String, _ value: String, into bytes: inout [UInt8]) -> Int {
        bytes.append(0x40)
        append(name, to: &bytes)
        append(value, to: &bytes)
        defer { entries += 1 }
        return entries
    }

    private func append(_ text: String, to bytes: inout [UInt8]) {
        precondition(text.utf8.count < 127, "a field of so many bytes needs a longer length")
        bytes.append(UInt8(text.utf8.count))
        bytes.append(contentsOf: text.utf8)
    }
}
