import NIOCore
import Testing

@testable import GRPC

/// Parses a client's input into lines: `METHOD TARGET`, then its body if there is one, then `end`; the status of a
/// refusal.
private func read(_ text: String, step: Int = .max, maxHeadBytes: Int = 1000) -> [String] {
    var reader = HTTPRequestReader(maxHeadBytes: maxHeadBytes)
    var lines: [String] = []
    var body = ""
    var input = ByteBuffer()
    let bytes = Array(text.utf8)
    for start in stride(from: 0, to: bytes.count, by: min(step, max(bytes.count, 1))) {
        input.writeBytes(bytes[start..<min(bytes.count, step == .max ? bytes.count : start + step)])
        reading: while true {
            switch reader.next(from: &input) {
            case .head(let request): lines.append("\(request.method) \(request.target)")
            case .body(let part): body += String(buffer: part)
            case .end:
                lines += body.isEmpty ? ["end"] : [body, "end"]
                body = ""
            case .needsMore: break reading
            case .failure(let status, _): return lines + ["\(status)"]
            }
        }
    }
    return lines
}

@Suite struct HTTPRequestReaderTests {
    /// The forms of RFC 9112 that proxies, probes and libraries send.
    @Test(arguments: [
        ("GET /a?b=c HTTP/1.1\r\nHost: x\r\n\r\n", ["GET /a?b=c", "end"]),
        // A request to a proxy has the whole URL.
        ("GET http://x:1/a?b HTTP/1.1\r\nHost: x:1\r\n\r\n", ["GET /a?b", "end"]),
        ("GET HTTP://x HTTP/1.1\r\n\r\nGET http://x?a HTTP/1.1\r\n\r\n", ["GET /", "end", "GET /?a", "end"]),
        ("OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n", ["OPTIONS *", "end"]),
        ("OPTIONS http://x HTTP/1.1\r\n\r\n", ["OPTIONS *", "end"]),
        ("GET /a HTTP/1.0\r\n\r\n", ["GET /a", "end"]),
        // Empty lines before a request, and lines that end by LF alone.
        ("\r\n\r\nGET /a HTTP/1.1\r\n\r\n\r\nGET /b HTTP/1.1\n\n", ["GET /a", "end", "GET /b", "end"]),
        (
            "POST /a HTTP/1.1\r\nContent-Length: 3\r\n\r\nabcGET /b HTTP/1.1\r\n\r\n",
            ["POST /a", "abc", "end", "GET /b", "end"]
        ),
        ("POST /a HTTP/1.1\r\ncontent-length: 3, 3\r\nContent-Length: 3\r\n\r\nabc", ["POST /a", "abc", "end"]),
        (
            "POST /a HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n3;name=\"value\"\r\nabc\r\n0a \r\n0123456789\r\n00\r\n"
                + "Checksum: 1\r\n\r\nGET /b HTTP/1.1\r\n\r\n",
            ["POST /a", "abc0123456789", "end", "GET /b", "end"]
        ),
        // A request to switch protocols does not end the reading.
        (
            "GET /a HTTP/1.1\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AA\r\n\r\n"
                + "CONNECT x:1 HTTP/1.1\r\nHost: x:1\r\n\r\nGET /b HTTP/1.1\r\n\r\n",
            ["GET /a", "end", "CONNECT x:1", "end", "GET /b", "end"]
        ),
    ])
    func aRequestIsReadHoweverItArrives(text: String, lines: [String]) {
        #expect(read(text) == lines)
        for step in 1...7 { #expect(read(text, step: step) == lines, "in pieces of \(step)") }
    }

    /// These requests are ambiguous or have no end.
    @Test(arguments: [
        ("hello\r\n", "400"), ("GET  /a HTTP/1.1\r\n", "400"), ("GET a HTTP/1.1\r\n", "400"),
        ("GET * HTTP/1.1\r\n", "400"),
        ("GET /a\r\n", "400"), ("G(T /a HTTP/1.1\r\n", "400"), ("GET /a HTTP/2.0\r\n", "505"),
        ("GET /a HTTP/1.1 \r\n", "400"),
        ("GET /a HTTP/1.1\r\nHost : x\r\n", "400"), ("GET /a HTTP/1.1\r\nA: b\r\n c\r\n", "400"),
        ("GET /a HTTP/1.1\r\nA\r\n", "400"), ("GET /a HTTP/1.1\r\n: b\r\n", "400"),
        ("GET /a HTTP/1.1\r\nA: b\rc\r\n", "400"),
        ("GET /a HTTP/1.1\r\nA: \u{0}\r\n", "400"), ("GET /a HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n", "400"),
        ("POST /a HTTP/1.1\r\nContent-Length: 3\r\nContent-Length: 4\r\n\r\n", "400"),
        ("POST /a HTTP/1.1\r\nContent-Length: +3\r\n\r\n", "400"),
        ("POST /a HTTP/1.1\r\nContent-Length: 99999999999999999999\r\n\r\n", "413"),
        ("POST /a HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n", "400"),
        ("POST /a HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", "400"),
        ("POST /a HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n", "501"),
        ("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n", "400"),
        ("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0x3\r\n", "400"),
        ("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n", "400"),
        ("POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;" + String(repeating: "x", count: 5000), "400"),
        ("GET /" + String(repeating: "a", count: 1000), "414"),
        ("GET /a HTTP/1.1\r\n" + String(repeating: "a: b\r\n", count: 200), "431"),
    ])
    func whatCannotBeReadInOneWayIsRefused(text: String, status: String) {
        #expect(read(text).last == status)
        #expect(read(text, step: 1).last == status)
    }

    /// A TLS client waits for an answer, and never sends a line end.
    @Test func whatIsNoTextIsRefusedAtOnce() {
        #expect(read("\u{16}\u{3}\u{1}\u{2}") == ["400"])
    }

    @Test func aClientSaysWhetherItGoesOn() {
        func keepsAlive(_ minor: Int, _ connection: String?) -> Bool {
            HTTPRequest(
                method: "GET", target: "/", minorVersion: minor, headers: connection.map { [("Connection", $0)] } ?? []
            )
            .keepsAlive
        }
        #expect(keepsAlive(1, nil) && keepsAlive(1, "keep-alive") && keepsAlive(0, "TE, Keep-Alive"))
        #expect(!keepsAlive(1, "foo, Close") && !keepsAlive(0, nil) && !keepsAlive(0, "close"))
    }
}
