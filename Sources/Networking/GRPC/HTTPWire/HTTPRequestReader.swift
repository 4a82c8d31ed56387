import NIOCore

/// Reads the requests of an HTTP/1.1 connection (RFC 9112) from its bytes, without any I/O.
///
/// Ambiguous input is refused, because a proxy before us may have read it differently: a body with two lengths, a
/// header that goes on in the next line, a space before a colon. The reader ignores requests to switch protocols
/// (`Upgrade`, `CONNECT`), and reads the next request as usual.
package struct HTTPRequestReader {
    package enum Step {
        case head(HTTPRequest)
        /// A part of the body, without the marks of chunks.
        case body(ByteBuffer)
        /// The request is whole. The following bytes belong to the next one.
        case end
        case needsMore
        /// Nothing of the connection can be read any more. The status and the text are for its client.
        case failure(status: Int, String)
    }

    private enum State {
        case requestLine
        case fields
        case body(left: Int)
        case chunkSize
        case chunk(left: Int)
        case chunkEnd
        case trailers
        case failed
    }

    private struct Refusal: Error {
        var status = 400
        var text: String
    }

    private var state = State.requestLine
    /// The request whose head is being read.
    private var request = HTTPRequest(method: "", target: "", minorVersion: 1)
    /// The bytes that the head, or the trailers, may still have.
    private var headBytesLeft: Int
    private let maxHeadBytes: Int
    /// Bytes of the line that is not whole yet, which were looked at.
    private var searchedBytes = 0
    /// The size of a chunk in digits, and what clients add to it, which nobody reads.
    private static let maxChunkLineBytes = 4096

    package init(maxHeadBytes: Int) {
        self.maxHeadBytes = maxHeadBytes
        headBytesLeft = maxHeadBytes
    }

    /// Whether a request has begun and is not whole.
    package var isWithinRequest: Bool {
        if case .requestLine = state { return searchedBytes > 0 }
        return true
    }

    /// Takes the next step off `bytes`. Call until it answers `.needsMore` or `.failure`.
    package mutating func next(from bytes: inout ByteBuffer) -> Step {
        do throws(Refusal) {
            while true { if let step = try step(&bytes) { return step } }
        } catch {
            state = .failed
            return .failure(status: error.status, error.text)
        }
    }

    /// nil if the state has changed without anything to tell.
    private mutating func step(_ bytes: inout ByteBuffer) throws(Refusal) -> Step? {
        switch state {
        case .requestLine:
            guard
                let line = try headLine(&bytes, tooLong: Refusal(status: 414, text: "the request's target is too long"))
            else {
                return .needsMore
            }
            // Old clients end a body with an empty line that is not in its length. (2.2)
            if line.isEmpty { return nil }
            request = try Self.request(line)
            state = .fields
        case .fields:
            guard let line = try headLine(&bytes, tooLong: Self.headTooLong) else { return .needsMore }
            guard line.isEmpty else {
                request.headers.append(try Self.field(line))
                return nil
            }
            request.body = try Self.body(of: request)
            headBytesLeft = maxHeadBytes
            switch request.body {
            case .chunked: state = .chunkSize
            case .length(let length): state = .body(left: length)
            }
            return .head(request)
        case .body(let left):
            guard left > 0 else { return end() }
            guard let part = bytes.readSlice(length: min(left, bytes.readableBytes)), part.readableBytes > 0 else {
                return .needsMore
            }
            state = .body(left: left - part.readableBytes)
            return .body(part)
        case .chunkSize:
            let tooLong = Refusal(text: "the line before a chunk is too long")
            guard let line = try line(&bytes, limit: Self.maxChunkLineBytes, tooLong: tooLong) else {
                return .needsMore
            }
            let size = try Self.chunkSize(line)
            state = size == 0 ? .trailers : .chunk(left: size)
        case .chunk(let left):
            guard let part = bytes.readSlice(length: min(left, bytes.readableBytes)), part.readableBytes > 0 else {
                return .needsMore
            }
            state = left == part.readableBytes ? .chunkEnd : .chunk(left: left - part.readableBytes)
            return .body(part)
        case .chunkEnd:
            let isLonger = Refusal(text: "a chunk is longer than its size")
            guard let line = try line(&bytes, limit: 2, tooLong: isLonger) else { return .needsMore }
            guard line.isEmpty else { throw isLonger }
            state = .chunkSize
        case .trailers:
            // Trailer fields are checked for their syntax and then dropped, because no service uses them.
            guard let line = try headLine(&bytes, tooLong: Self.headTooLong) else { return .needsMore }
            if line.isEmpty { return end() }
            _ = try Self.field(line)
        case .failed: return .failure(status: 400, "the connection could not be read before")
        }
        return nil
    }

    private mutating func end() -> Step {
        state = .requestLine
        headBytesLeft = maxHeadBytes
        return .end
    }

    // MARK: Lines

    private static var headTooLong: Refusal { Refusal(status: 431, text: "the request's headers are too long") }

    private mutating func headLine(_ bytes: inout ByteBuffer, tooLong: Refusal) throws(Refusal) -> [UInt8]? {
        let before = bytes.readableBytes
        let line = try line(&bytes, limit: headBytesLeft, tooLong: tooLong)
        headBytesLeft -= before - bytes.readableBytes
        return line
    }

    /// The next line without its end, which is CR LF or, from simple clients, LF alone; nil if it is not whole yet. (2.2)
    private mutating func line(_ bytes: inout ByteBuffer, limit: Int, tooLong: Refusal) throws(Refusal) -> [UInt8]? {
        let view = bytes.readableBytesView
        guard let feed = view.dropFirst(searchedBytes).firstIndex(of: 0x0a) else {
            // Refuse binary input, such as a TLS handshake, at once. It may never contain a line feed, and its client would
            // wait for a timeout.
            guard view.dropFirst(searchedBytes).allSatisfy({ Self.isText($0) || $0 == 0x0d }) else {
                throw Self.controlCharacter
            }
            searchedBytes = view.count
            if view.count > limit { throw tooLong }
            return nil
        }
        searchedBytes = 0
        let length = feed - view.startIndex
        guard length < limit, var line = bytes.readBytes(length: length) else { throw tooLong }
        bytes.moveReaderIndex(forwardBy: 1)
        if line.last == 0x0d { line.removeLast() }
        // A CR elsewhere, which some take for a line's end, and other control characters.
        guard line.allSatisfy(Self.isText) else { throw Self.controlCharacter }
        return line
    }

    private static func isText(_ byte: UInt8) -> Bool { byte >= 0x20 && byte != 0x7f || byte == 0x09 }

    private static var controlCharacter: Refusal { Refusal(text: "the request has a control character in its head") }

    // MARK: What lines mean

    private static func request(_ line: [UInt8]) throws(Refusal) -> HTTPRequest {
        let parts = line.split(separator: 0x20, omittingEmptySubsequences: false)
        guard parts.count == 3, isToken(parts[0]), !parts[1].isEmpty else {
            throw Refusal(text: "the request does not begin as one of HTTP/1.1: METHOD PATH HTTP/1.1")
        }
        let version = String(decoding: parts[2], as: UTF8.self)
        guard version.hasPrefix("HTTP/1."), let minor = version.last?.wholeNumberValue, version.utf8.count == 8 else {
            guard version.hasPrefix("HTTP/") else { throw Refusal(text: "the request has no version of HTTP") }
            throw Refusal(status: 505, text: "the version is not served; use HTTP/1.1, or HTTP/2 from its preface on")
        }
        let method = String(decoding: parts[0], as: UTF8.self)
        let target = String(decoding: parts[1], as: UTF8.self)
        return HTTPRequest(method: method, target: try path(of: target, method), minorVersion: minor)
    }

    /// The target in the form that the service knows. (3.2)
    private static func path(of target: String, _ method: String) throws(Refusal) -> String {
        if target.hasPrefix("/") || method == "CONNECT" || (target == "*" && method == "OPTIONS") { return target }
        // As sent to a proxy, which a server must take, too.
        guard let scheme = target.firstRange(of: "://"),
            ["http", "https"].contains(target[..<scheme.lowerBound].lowercased())
        else { throw Refusal(text: "the request's target must be a path that begins with /") }
        let rest = target[scheme.upperBound...]
        guard let path = rest.firstIndex(where: { $0 == "/" || $0 == "?" }) else {
            return method == "OPTIONS" ? "*" : "/"
        }
        return (rest[path] == "?" ? "/" : "") + rest[path...]
    }

    private static func field(_ line: [UInt8]) throws(Refusal) -> (name: String, value: String) {
        // A leading space would continue the line before, and a space before the colon is ambiguous. (5.1, 5.2)
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")), isToken(line[..<colon]) else {
            throw Refusal(text: "a header is not of the form NAME: VALUE")
        }
        let value = String(decoding: line[(colon + 1)...], as: UTF8.self)
        return (String(decoding: line[..<colon], as: UTF8.self), value[...].trimmingBlanks())
    }

    private static func body(of request: HTTPRequest) throws(Refusal) -> HTTPRequest.Body {
        let lengths = Set(request.elements("content-length"))
        let codings = request.elements("transfer-encoding").map { $0.lowercased() }
        if Set(request.headers.filter { $0.name.lowercased() == "host" }.map(\.value)).count > 1 {
            throw Refusal(text: "the request names several hosts")
        }
        guard codings.isEmpty else {
            guard lengths.isEmpty, request.minorVersion > 0 else {
                throw Refusal(text: "the request's body has two lengths")
            }
            guard codings == ["chunked"] else {
                throw Refusal(status: 501, text: "the body's transfer encoding is not served; use chunked")
            }
            return .chunked
        }
        guard let text = lengths.first else { return .length(0) }
        guard lengths.count == 1, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
            throw Refusal(text: "the request's Content-Length is not one number")
        }
        guard let length = Int(text) else { throw Refusal(status: 413, text: "the body is too large") }
        return .length(length)
    }

    /// Hexadecimal digits; what a client adds after them means nothing to us. (7.1)
    private static func chunkSize(_ line: [UInt8]) throws(Refusal) -> Int {
        let text = line.prefix { $0 != UInt8(ascii: ";") }
        let digits = String(decoding: text, as: UTF8.self)[...].trimmingBlanks()
        guard !digits.isEmpty, digits.utf8.count <= 15,
            digits.utf8.allSatisfy({ Character(Unicode.Scalar($0)).isHexDigit }),
            let size = Int(digits, radix: 16)
        else { throw Refusal(text: "a chunk's size is not a hexadecimal number") }
        return size
    }

    /// Whether the bytes are a token, as methods and header names must be. (RFC 9110, 5.6.2)
    private static func isToken(_ bytes: some Collection<UInt8>) -> Bool {
        !bytes.isEmpty
            && bytes.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: true
                default: "!#$%&'*+-.^_`|~".utf8.contains(byte)
                }
            }
    }
}
