import GRPC
import NIOCore
import Testing

/// HTTP/1.1 on the port that serves gRPC.
@Suite struct HTTPTests {
    @Test func requestsOfOneConnectionAreAnsweredInOrder() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("GET /health HTTP/1.1\r\nhost: x\r\n\r\nPOST /v3/kv HTTP/1.1\r\nhost: x\r\n")
            try await connection.send("content-length: 5\r\n\r\nhello")
            try await eventually("both answers") { connection.text.hasSuffix("/v3/kv 5") }
            #expect(connection.text.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(connection.text.contains("x-method: GET\r\ncontent-length: 9\r\n\r\n/health 0HTTP/1.1 200 OK"))
            #expect(!connection.isClosed)
            await connection.close()
        }
    }

    @Test func aHeadRequestIsAnsweredWithoutBody() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("HEAD /health HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.text.contains("content-length: 9\r\n"))
            #expect(connection.text.hasSuffix("\r\n\r\n"))
        }
    }

    @Test func anAnswerMayBeStreamed() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("GET /stream HTTP/1.1\r\nhost: x\r\n\r\n")
            try await eventually("the last chunk") { connection.text.hasSuffix("0\r\n\r\n") }
            #expect(connection.text.contains("transfer-encoding: chunked"))
            #expect(connection.text.contains("3\r\none\r\n3\r\ntwo\r\n"))
            await connection.close()
        }
    }

    @Test func aBodyOverTheLimitIsRefused() async throws {
        var options = RPCServerOptions()
        options.maxHTTPBodyBytes = 10
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("POST / HTTP/1.1\r\nhost: x\r\ncontent-length: 11\r\n\r\nhello world")
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.text.hasPrefix("HTTP/1.1 413 "))
        }
    }

    /// The client takes its time, while the server has long been done.
    @Test(arguments: ["GET /large HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n", "GET /large HTTP/1.0\r\n\r\n"])
    func aLargeAnswerComesWholeBeforeTheConnectionEnds(request: String) async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group, reads: false)
            try await connection.send(request)
            try await Task.sleep(for: .milliseconds(300))
            connection.beginReading()
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.bytes.count { $0 == 7 } == 20 << 20)
        }
    }

    @Test func aRefusalIsReadByAClientThatGoesOnSending() async throws {
        var options = RPCServerOptions()
        options.maxHTTPBodyBytes = 10
        // A machine that is merely slow must not pass for a client that is done.
        options.farewellPause = .minutes(2)
        try await withServer(options) { server in
            let connection = try await RawConnection(
                port: server.port, group: server.group, reads: false, staysOpen: true)
            try await connection.send("POST / HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n")
            // More than all buffers on the way hold: it can be sent only if somebody reads it.
            let chunk = "100000\r\n" + String(repeating: "x", count: 1 << 20) + "\r\n"
            for _ in 0..<30 { try await connection.send(chunk) }
            connection.beginReading()
            try await eventually("the answer") { connection.text.hasPrefix("HTTP/1.1 413 ") }
            await connection.close()
        }
    }

    /// As `curl --http2` asks first, and as a client speaks that takes this server for a proxy.
    @Test(arguments: [
        "GET /a HTTP/1.1\r\nhost: x\r\nconnection: Upgrade, HTTP2-Settings\r\nupgrade: h2c\r\nhttp2-settings: AAMAAABk\r\n\r\n",
        "POST /a HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: foo\r\ncontent-length: 0\r\n\r\n",
        "CONNECT x:1 HTTP/1.1\r\nhost: x:1\r\n\r\n", "OPTIONS * HTTP/1.1\r\nhost: x\r\n\r\n",
        "GET /a HTTP/1.0\r\nconnection: keep-alive\r\n\r\n",
    ])
    func theConnectionGoesOnAfterAnyRequest(request: String) async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(request)
            try await eventually("the first answer") { connection.text.hasSuffix(" 0") }
            try await connection.send("GET /b HTTP/1.1\r\nhost: x\r\n\r\n")
            try await eventually("the second answer") { connection.text.hasSuffix("/b 0") }
            #expect(!connection.isClosed && connection.text.contains("HTTP/1.1 200 OK"))
            await connection.close()
        }
    }

    @Test func aClientThatAsksFirstIsToldToGoOn() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(
                "POST /a HTTP/1.1\r\nhost: x\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n")
            try await eventually("its word") { connection.text == "HTTP/1.1 100 Continue\r\n\r\n" }
            try await connection.send("ab")
            try await eventually("the answer") { connection.text.hasSuffix("/a 2") }
            await connection.close()
        }
    }

    @Test func aStreamForAnOldClientEndsWithItsConnection() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("GET /stream HTTP/1.0\r\nconnection: keep-alive\r\n\r\n")
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.text.hasSuffix("\r\n\r\nonetwo") && connection.text.contains("connection: close\r\n"))
        }
    }

    @Test func aClientThatHasSaidAllStillHearsTheAnswers() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("GET /a HTTP/1.1\r\nhost: x\r\n\r\nGET /b HTTP/1.1\r\nhost: x\r\n\r\n")
            try await connection.closeOutput()
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.text.contains("/a 0HTTP/1.1") && connection.text.hasSuffix("/b 0"))
        }
    }

    /// As a client asks that prefers HTTP/2, or got it from the agreement on TLS.
    @Test func theSameIsServedOverHTTP2() async throws {
        var options = RPCServerOptions()
        options.maxHTTPBodyBytes = 10
        options.maxConcurrentStreams = 4
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            func request(_ path: String, _ id: Int32, _ body: String) -> [UInt8] {
                Frame.request(path, streamID: id, contentType: "application/json").bytes
                    + Frame.body(Array(body.utf8), streamID: id).bytes
            }
            try await connection.send(
                Frame.preface + request("/a?b", 1, "hello") + request("/stream", 3, "") + request("/", 5, "hello world")
            )
            var answer = try await connection.answer(1)
            #expect(answer[":status"] == "200" && answer["x-method"] == "POST" && answer.body == Array("/a?b 5".utf8))
            answer = try await connection.answer(3)
            #expect(
                answer[":status"] == "200" && answer["content-type"] == "text/plain"
                    && answer.body == Array("onetwo".utf8))
            #expect(try await connection.answer(5)[":status"] == "413")
            // The limit of streams holds here, too.
            try await connection.send((0..<5).flatMap { request("/wait", 7 + 2 * $0, "") })
            #expect(try await connection.answer(15).resetCode == 7)
            #expect(server.journal.count("waiting") == 4)
            await connection.close()
            try await eventually("the service hears of their ends") { server.journal.count("client gone") == 4 }
        }
    }

    /// The session is done as soon as the channel has its last frame, and the client has not taken it then.
    @Test func anAnswerOverHTTP2ComesWholeBeforeTheConnectionEnds() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group, reads: false)
            // The client has room for everything, and has heard that the server will end.
            let settings = Frame(type: Frame.settings, payload: [0, 4, 0x7f, 0xff, 0xff, 0xff])
            let window = Frame(type: 8, payload: [0x7f, 0xfe, 0, 0])
            let request = Frame.request(TestMethod.pour.path, streamID: 1)
            try await connection.send(
                Frame.preface + settings.bytes + window.bytes + request.bytes
                    + Frame.body([0, 0, 0, 0, 1, 20], streamID: 1).bytes)
            let end = Task { await server.server.shutdown(deadline: .minutes(1)) }
            try await Task.sleep(for: .milliseconds(300))
            try await connection.send(Frame(type: Frame.ping, flags: 1, payload: Array(repeating: 0, count: 8)).bytes)
            connection.beginReading()
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.answers[1]?.isEnded == true)
            #expect(connection.answers[1]?.body.count { $0 == 7 } == 20 << 20)
            await end.value
        }
    }

    @Test func whatIsNoRequestIsToldSo() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("hello\r\n\r\n")
            try await eventually("the connection is closed") { connection.isClosed }
            #expect(connection.text.hasPrefix("HTTP/1.1 400 Bad Request\r\n"))
            #expect(connection.text.hasSuffix("METHOD PATH HTTP/1.1\n"))
        }
    }

    @Test func aClientThatGoesBeforeItsAnswerIsNoticed() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send("GET /wait HTTP/1.1\r\nhost: x\r\n\r\n")
            try await eventually("the request arrives") { server.journal.count("waiting") == 1 }
            await connection.close()
            try await eventually("its end is told") { server.journal.count("client gone") == 1 }
        }
    }

    /// The second sends HTTP/2's whole preface, and then no settings.
    @Test(arguments: ["PRI * HT", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"])
    func aConnectionThatSaysNothingIsClosed(after start: String) async throws {
        var options = RPCServerOptions()
        options.detectionTimeout = .milliseconds(50)
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try? await connection.send(start)
            try await eventually("the connection is closed") { connection.isClosed }
        }
    }
}
