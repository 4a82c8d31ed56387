import FuzzTargets
import NIOCore
import Testing

@testable import GRPC

/// gRPC over HTTP/2 as etcd's server speaks it, for what nghttp2 leaves to us: each case is a request by hand.
@Suite struct ProtocolTests {
    /// One request of a connection that has many.
    private struct Case {
        var name: String
        var path = TestMethod.unary.path
        var fields: [(String, String)] = []
        var contentType = "application/grpc"
        var body = Frame.message("hello")
        var ends = true
        /// HTTP status, gRPC status, text.
        var expected: [String]
    }

    @Test func requestsAreJudgedAsGoGRPCJudgesThem() async throws {
        let ok = ["200", "0", ""]
        let cases = [
            Case(name: "plain", expected: ok),
            Case(name: "subtype", contentType: "application/grpc+proto", expected: ok),
            Case(name: "parameter", contentType: "application/grpc;charset=utf-8", expected: ok),
            Case(name: "identity", fields: [("grpc-encoding", "identity")], expected: ok),
            Case(
                name: "content type", contentType: "text/plain",
                expected: ["415", "3", "invalid gRPC request content-type \"text/plain\""]),
            Case(
                name: "web", contentType: "application/grpc-web",
                expected: ["415", "3", "invalid gRPC request content-type \"application/grpc-web\""]),
            Case(
                name: "method", path: "/test.Echo/No",
                expected: ["200", "12", "unknown method No for service test.Echo"]),
            Case(name: "service", path: "/no.λ%/No", expected: ["200", "12", "unknown service no.%CE%BB%25"]),
            Case(name: "no service", path: "nonsense", expected: ["200", "12", "malformed method name: \"nonsense\""]),
            Case(
                name: "flag without encoding", body: Frame.message("x", flags: 1),
                expected: ["200", "13", "grpc: compressed flag set with identity or empty encoding"]),
            Case(
                name: "flag", body: Frame.message("x", flags: 2),
                expected: ["200", "13", "grpc: received unexpected payload format 2"]),
            Case(name: "cut message", body: Frame.message("x").dropLast(), expected: ["200", "2", "unexpected EOF"]),
            Case(name: "cut prefix", body: [0, 0], expected: ["200", "2", "unexpected EOF"]),
            Case(name: "nothing", body: [], expected: ["200", "2", "EOF"]),
            Case(
                name: "cut stream", path: TestMethod.stream.path, body: [0, 0, 0, 0, 9],
                expected: ["200", "13", "unexpected EOF"]),
            Case(
                name: "a gibibyte", body: Frame.message("", declared: 1 << 30), ends: false,
                expected: ["200", "8", "grpc: received message larger than max (1073741824 vs. 2097152)"]),
            Case(
                name: "malformed timeout", fields: [("grpc-timeout", "5x")],
                expected: ["200", "13", "malformed grpc-timeout"]),
        ]
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            var bytes = Frame.preface
            for (index, test) in cases.enumerated() {
                let id = Int32(2 * index + 1)
                bytes += Frame.request(test.path, streamID: id, contentType: test.contentType, more: test.fields).bytes
                bytes += Frame.body(test.body, streamID: id, ends: test.ends).bytes
            }
            try await connection.send(bytes)
            for (index, test) in cases.enumerated() {
                let answer = try await connection.answer(Int32(2 * index + 1))
                #expect(answer.summary == test.expected, "\(test.name)")
                if test.expected != ok { #expect(answer.heads.count == 1, "\(test.name): an error is headers alone") }
            }
            await connection.close()
        }
    }

    @Test func aRequestWithoutTrailersAllowedIsServed() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            var head = Frame.request(TestMethod.unary.path, streamID: 1)
            // (The field, its name and value with a length each, and the byte that says how it is written.)
            let te = [0, 2] + Array("te".utf8) + [8] + Array("trailers".utf8)
            let place = try #require(head.payload.indices.first { head.payload[$0...].starts(with: te) })
            head.payload.removeSubrange(place..<(place + te.count))
            try await connection.send(
                Frame.preface + head.bytes + Frame.body(Frame.message("hello"), streamID: 1).bytes)
            #expect(try await connection.answer(1).summary == ["200", "0", ""])
            await connection.close()
        }
    }

    @Test func headsThatAreNoneResetTheirStreamAlone() async throws {
        let malformed: [[(String, String)]] = [
            [("X-Upper", "1")], [("x y", "1")], [("", "1")], [("x", "a\nb")], [("x", "\u{7f}")],
            [(":path", "/again")], [(":unknown", "1")], [("connection", "close")],
        ]
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            var bytes = Frame.preface
            for (index, fields) in malformed.enumerated() {
                let id = Int32(2 * index + 1)
                bytes += Frame.request(TestMethod.unary.path, streamID: id, more: fields).bytes
                bytes += Frame.body(Frame.message("hello"), streamID: id).bytes
            }
            let last = Int32(2 * malformed.count + 1)
            bytes += Frame.request(TestMethod.unary.path, streamID: last, more: [("x", "tab\there")]).bytes
            try await connection.send(bytes + Frame.body(Frame.message("hello"), streamID: last).bytes)
            for (index, fields) in malformed.enumerated() {
                let answer = try await connection.answer(Int32(2 * index + 1))
                #expect(answer == RawAnswer(resetCode: 1), "\(fields)")
            }
            #expect(try await connection.answer(last).body == Frame.message("hello"))
            #expect(server.journal.lines.isEmpty)
            await connection.close()
        }
    }

    @Test func aRequestMeansTheSameWhereverItIsCut() throws {
        let request =
            Frame.preface + Frame.request("/a.B/Echo", streamID: 1, more: [("x", "text")]).bytes
            + Frame.body(Frame.message("hello"), streamID: 1).bytes
        func answer(cutAt place: Int) throws -> [UInt8] {
            let server = EmbeddedServer()
            let connection = try server.connect()
            try server.send(request[..<place], on: connection)
            try server.send(request[place...], on: connection)
            let answer = try connection.received()
            try server.close(connection)
            return answer
        }
        let whole = try answer(cutAt: 0)
        #expect(whole.count > 60)
        for place in request.indices { #expect(try answer(cutAt: place) == whole, "cut at \(place)") }
    }

    @Test func deadlinesAreReadInEveryUnit() async throws {
        let due = ["20m", "20000u", "20000000n", "1S", "0M", "0H", "0n"]
        let far = ["5M", "99999999H", "99999999S"]
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            var bytes = Frame.preface
            for (index, timeout) in (due + far).enumerated() {
                let id = Int32(2 * index + 1)
                bytes += Frame.request(TestMethod.hang.path, streamID: id, more: [("grpc-timeout", timeout)]).bytes
                bytes += Frame.body(Frame.message(""), streamID: id).bytes
            }
            try await connection.send(bytes)
            for (index, timeout) in due.enumerated() {
                let answer = try await connection.answer(Int32(2 * index + 1))
                #expect(answer.summary == ["200", "4", "context deadline exceeded"], "\(timeout)")
            }
            #expect(connection.answers.count == due.count, "the others wait on")
            await connection.close()
        }
    }

    @Test func aCallThatIsResetIsCancelledAndNothingMoreIsSaidOfIt() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(
                Frame.preface + Frame.request(TestMethod.hang.path, streamID: 1).bytes
                    + Frame.body(Frame.message(""), streamID: 1).bytes)
            try await eventually("the call is under way") { server.journal.lines == ["hanging"] }
            try await connection.send(
                Frame(type: Frame.reset, streamID: 1, payload: [0, 0, 0, 8]).bytes
                    + Frame.request(TestMethod.unary.path, streamID: 3).bytes
                    + Frame.body(Frame.message("next"), streamID: 3).bytes)
            #expect(try await connection.answer(3).body == Frame.message("next"))
            #expect(server.journal.lines == ["hanging", "cancelled"])
            #expect(connection.answers[1] == nil)
            await connection.close()
        }
    }

    @Test func aTextQuotedFromTheClientIsCutToWhatItCanTake() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            let long = "/" + String(repeating: "λ", count: 7000) + "/x"
            try await connection.send(
                Frame.preface + Frame.request(long, streamID: 1).bytes
                    + Frame.body(Frame.message(""), streamID: 1).bytes)
            let answer = try await connection.answer(1)
            #expect(answer["grpc-status"] == "12")
            let text = try #require(answer["grpc-message"])
            #expect((4096...4110).contains(text.utf8.count))
            #expect(text.hasPrefix("unknown service %CE%BB") && text.hasSuffix("%CE%BB"), "no character is cut")
            await connection.close()
        }
    }

    // MARK: Shutdown

    @Test func aShutdownIsAnnouncedBeforeCallsAreRefused() async throws {
        try await withServer { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            func goAways() -> [Int32] {
                connection.frames.filter { $0.type == Frame.goAway }
                    .map { $0.payload[..<4].reduce(0) { $0 << 8 | Int32($1) } }
            }
            try await connection.send(
                Frame.preface + Frame.request(TestMethod.stream.path, streamID: 1).bytes
                    + Frame.body(Frame.message("one"), streamID: 1, ends: false).bytes)
            try await eventually("the call is under way") { connection.answers[1]?.body.isEmpty == false }
            async let shutdown: Void = server.server.shutdown(deadline: .seconds(120))
            try await eventually("it is announced") { goAways() == [.max] }
            let ping = try #require(connection.frames.last { $0.type == Frame.ping })
            // Sent before the client can have heard of it: served.
            try await connection.send(
                Frame.request(TestMethod.unary.path, streamID: 3).bytes
                    + Frame.body(Frame.message("late"), streamID: 3).bytes
                    + Frame(type: Frame.ping, flags: 1, payload: ping.payload).bytes)
            #expect(try await connection.answer(3).body == Frame.message("late"))
            try await eventually("the last call is named") { goAways() == [.max, 3] }
            try await connection.send(
                Frame.request(TestMethod.unary.path, streamID: 5).bytes
                    + Frame.body(Frame.message("too late"), streamID: 5).bytes
                    + Frame.body(Frame.message("two"), streamID: 1).bytes)
            #expect(try await connection.answer(1).body == Frame.message("one") + Frame.message("two"))
            await shutdown
            try await eventually("the connection ends") { connection.isClosed }
            #expect(connection.answers[5] == nil)
        }
    }
}
