/// The answer to a call.
public struct Reply: Sendable {
    /// Sends bytes and waits until the connection has taken them.
    public typealias Write = @Sendable ([UInt8]) async throws -> Void

    /// The content, whole or piece by piece.
    public enum Body: Sendable {
        case bytes([UInt8])
        case stream(@Sendable (_ write: @escaping Write) async throws -> Void)
        case events(EventFeed)
    }

    public var status: Int
    /// The names are in lower case.
    public var headers: [String: String] = [:]
    public var body: Body
    /// The hash of the bytes, if it is already known.
    var digest: String?

    public init(status: Int = 200, contentType: String? = nil, headers: [String: String] = [:], bytes: [UInt8] = []) {
        self.status = status
        self.headers["content-type"] = contentType
        for (name, value) in headers { self.headers[name.lowercased()] = value }
        body = .bytes(bytes)
    }

    /// Reports a problem.
    public init(_ problem: Problem) {
        self.init(
            status: problem.status, contentType: "application/problem+json", bytes: (try? encodeJSON(problem)) ?? [])
        headers["retry-after"] = (problem.retryAfterSeconds ?? (status == 503 ? 1 : nil)).map { "\($0)" }
        if status == 401 { headers["www-authenticate"] = "Bearer" }
    }

    /// Encodes a value. ``NoContent`` gives a 204.
    public static func json(_ value: some Encodable, status: Int = 200) throws -> Reply {
        if value is NoContent { return Reply(status: 204) }
        let encoded = value as? any EncodedAnswer
        var reply = Reply(
            status: status, contentType: "application/json", bytes: try encoded?.bytes ?? encodeJSON(value))
        reply.digest = encoded?.digest
        return reply
    }

    /// Sends a file piece by piece. An error in `produce` cuts the connection, so a part never looks like the whole.
    public static func download(
        contentType: String = "text/plain; charset=utf-8", fileName: String? = nil,
        _ produce: @escaping @Sendable (_ write: @escaping Write) async throws -> Void
    ) -> Reply {
        var reply = Reply(contentType: contentType)
        if let fileName {
            let safe = fileName.map { $0.isASCII && ($0.isLetter || $0.isNumber || ".-".contains($0)) ? $0 : "_" }
            reply.headers["content-disposition"] = "attachment; filename=\"\(String(safe))\""
        }
        reply.body = .stream(produce)
        return reply
    }
}

/// The answer of a handler that has nothing to say: 204.
public struct NoContent: Codable, Sendable {
    public init() {}
}
