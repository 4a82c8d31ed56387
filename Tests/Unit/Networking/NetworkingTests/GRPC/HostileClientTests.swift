import FuzzTargets
import NIOCore
import Testing

@testable import GRPC

/// Checks the limits on the memory and the work that a client can cause.
@Suite struct HostileClientTests {
    /// Sends what is too much, and awaits the GOAWAY with ENHANCE_YOUR_CALM and the connection's end. Others are served on.
    private func expectExpulsion(
        _ reason: String, _ options: RPCServerOptions = RPCServerOptions(), by bytes: [UInt8],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try await withServer(options) { server in
            let honest = try await server.client()
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(Frame.preface + bytes)
            try await eventually("the connection is ended", sourceLocation: sourceLocation) { connection.isClosed }
            #expect(connection.complaint?.code == 11, "ENHANCE_YOUR_CALM", sourceLocation: sourceLocation)
            #expect(connection.complaint?.text == reason, sourceLocation: sourceLocation)
            #expect(try await honest.unary(path: TestMethod.unary.path, message: [1]) == [1])
            await honest.close()
        }
    }

    private func call(_ path: String, _ streamID: Int32, _ message: String = "") -> [UInt8] {
        Frame.request(path, streamID: streamID).bytes + Frame.body(Frame.message(message), streamID: streamID).bytes
    }

    // MARK: Rates

    @Test(arguments: [UInt8(0), 8]) func resetsAreCountedWhateverTheirCode(code: UInt8) async throws {
        var options = RPCServerOptions()
        options.maxResetsPerSecond = 100
        let resets = stride(from: Int32(1), to: 1000, by: 2).flatMap {
            call(TestMethod.hang.path, $0) + Frame(type: Frame.reset, streamID: $0, payload: [0, 0, 0, code]).bytes
        }
        try await expectExpulsion("too many resets", options, by: resets)
    }

    @Test func resetsThatTheServerIsMadeToMakeAreCounted() async throws {
        var options = RPCServerOptions()
        options.maxResetsPerSecond = 100
        let full: [UInt8] = [0x7f, 0xff, 0xff, 0xff]
        let overflows = stride(from: Int32(1), to: 1000, by: 2).flatMap {
            call(TestMethod.hang.path, $0) + Frame(type: 8, streamID: $0, payload: full).bytes
        }
        try await expectExpulsion("too many resets", options, by: overflows)
    }

    @Test func aFloodOfSettingsEndsTheConnection() async throws {
        let settings = (0..<200).flatMap { Frame(type: Frame.settings, payload: [0, 4, 0, 0, 0, UInt8($0)]).bytes }
        try await expectExpulsion("too many settings", by: settings)
    }

    @Test func aFloodOfPingsEndsTheConnection() async throws {
        let ping = Frame(type: Frame.ping, payload: [UInt8](repeating: 1, count: 8)).bytes
        try await expectExpulsion("too_many_pings", by: (0..<5000).flatMap { _ in ping })
    }

    @Test func aPingForEachAnswerIsNoFlood() async throws {
        var options = RPCServerOptions()
        options.maxPingsPerSecond = 5
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try await connection.send(Frame.preface)
            for id in stride(from: Int32(1), to: 61, by: 2) {
                try await connection.send(call(TestMethod.unary.path, id, "x"))
                #expect(try await connection.answer(id).body == Frame.message("x"))
                try await connection.send(Frame(type: Frame.ping, payload: [UInt8](repeating: 1, count: 8)).bytes)
            }
            #expect(!connection.isClosed)
            await connection.close()
        }
    }

    @Test func deadlinesAreNotLookedAtMoreOftenThanThereIsTimeFor() throws {
        var deadlines = DeadlineSet()
        #expect(deadlines.pause == .milliseconds(1))
        let server = EmbeddedServer()
        let connection = try server.connect()
        // (Any stream serves; a hundred thousand calls may wait on one loop.)
        let loop = RPCLoop(
            eventLoop: server.eventLoop, options: RPCServerOptions(), methods: MethodTable([]), service: NoService())
        let owner = ServerConnection(loop: loop, peer: Peer())
        for id in 0..<100_000 {
            deadlines.insert(
                ServerStream(id: Int32(id), connection: owner, maxMessageBytes: 1), .uptimeNanoseconds(UInt64(id)))
        }
        #expect(deadlines.pause == .milliseconds(20))
        try server.close(connection)
    }

    private final class NoService: RPCLoopService {
        func handle(_ batch: [RPCEvent]) {}
        func handleHTTP(_ request: HTTPExchange) {}
    }

    // MARK: Memory

    @Test func framesForAClientThatDoesNotReadAreBounded() throws {
        var options = RPCServerOptions()
        options.maxConcurrentStreams = 10
        let server = EmbeddedServer(options)
        let connection = try server.connect()
        try server.send(Frame.preface, on: connection)
        connection.isWritable = false
        // It never acknowledges our settings, so each stream too many is refused by a RST_STREAM of its own.
        for id in stride(from: Int32(1), to: 10_000, by: 2) where connection.isOpen {
            try server.send(call("/a.B/Hang", id), on: connection)
        }
        server.advanceTime(by: .seconds(2))
        #expect(!connection.isOpen)
        try server.close(connection)
    }

    @Test func wholeMessagesOfCallsThatDoNotEndAreBounded() async throws {
        var options = RPCServerOptions()
        // Three of these messages, each in a buffer of 4,096 bytes.
        options.maxPartialBytes = 12_500
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            var bytes = Frame.preface
            let message = Frame.message(String(repeating: "x", count: 3000))
            for id: Int32 in [1, 3, 5, 7] {
                bytes += Frame.request(TestMethod.unary.path, streamID: id).bytes
                bytes += Frame.body(message, streamID: id, ends: false).bytes
            }
            try await connection.send(bytes)
            let refusal = ["200", "8", "too many unfinished requests on the connection"]
            #expect(try await connection.answer(7).summary == refusal)
            try await connection.send(Frame.body([], streamID: 1).bytes)
            #expect(try await connection.answer(1).body == message)
            await connection.close()
        }
    }

    @Test func metadataThatCostsAByteIsBounded() async throws {
        var options = RPCServerOptions()
        options.maxPartialBytes = 200_000
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            // A field of 4,000 bytes goes into the table (RFC 7541, 6.2.1); each further byte stands for all of it.
            var first = Frame.request(TestMethod.hang.path, streamID: 1)
            first.payload += [0x40, 1, 120, 0x7f, 0xa1, 0x1e] + [UInt8](repeating: 118, count: 4000)
            try await connection.send(Frame.preface + first.bytes)
            for id in stride(from: Int32(3), to: 41, by: 2) {
                var next = Frame.request(TestMethod.hang.path, streamID: id)
                next.payload += [UInt8](repeating: 0xbe, count: 15)
                try await connection.send(next.bytes)
            }
            #expect(
                try await connection.answer(39).summary
                    == ["200", "8", "too many unfinished requests on the connection"])
            #expect(connection.answers.count > 10 && connection.answers[1] == nil)
            await connection.close()
        }
    }

    @Test func whenAllHoldTooMuchWhoeverHoldsMostGoes() throws {
        var options = RPCServerOptions()
        options.maxHeldRequestBytes = 200_000
        let server = EmbeddedServer(options)
        func hold(_ bytes: Int) throws -> EmbeddedServer.Connection {
            let connection = try server.connect()
            let part = Frame.message(String(repeating: "x", count: bytes), declared: 1 << 20)
            try server.send(
                Frame.preface + Frame.request("/a.B/Echo", streamID: 1).bytes
                    + Frame.body(part, streamID: 1, ends: false).bytes, on: connection)
            return connection
        }
        let small = try hold(1000)
        let large = try hold(20_000)
        let others = try (0..<20).map { _ in try hold(9000) }
        #expect(!large.isOpen)
        // Buffers have room for what is to come: 32 KiB for each of these.
        #expect(others.count(where: \.isOpen) == 5)
        _ = try small.received()
        try server.send(call("/a.B/Echo", 3, "hello"), on: small)
        let answer = try small.received()
        #expect(!answer.isEmpty)
        for connection in others + [small] { try server.close(connection, isLast: false) }
        try server.close(large)
    }

    @Test func answersNobodyTakesEndTheConnectionWithMostOfThem() throws {
        var options = RPCServerOptions()
        options.maxHeldAnswerBytes = 100_000
        let server = EmbeddedServer(options)
        let honest = try server.connect()
        let connection = try server.connect()
        // A window of nothing: answers can only gather.
        let closed = Frame(type: Frame.settings, payload: [0, 4, 0, 0, 0, 0]).bytes
        try server.send(Frame.preface + closed, on: connection)
        for id in stride(from: Int32(1), to: 41, by: 2) {
            try server.send(call("/a.B/Echo", id, String(repeating: "x", count: 10_000)), on: connection)
        }
        #expect(!connection.isOpen)
        try server.send(Frame.preface + call("/a.B/Echo", 1, "hello"), on: honest)
        #expect(honest.isOpen)
        let answer = try honest.received()
        #expect(!answer.isEmpty)
        try server.close(connection, isLast: false)
        try server.close(honest)
    }

    // MARK: Connections

    @Test func connectionsPastTheLimitAreClosedAsTheyCome() async throws {
        var options = RPCServerOptions()
        options.maxConnections = 2
        try await withServer(options) { server in
            let client = try await server.client()
            let other = try await server.client()
            await expectError(.unavailable) { _ = try await server.client() }
            #expect(try await client.unary(path: TestMethod.unary.path, message: [1]) == [1])
            await other.close()
            var third: RPCClient?
            while third == nil { third = try? await server.client() }
            #expect(try await third?.unary(path: TestMethod.unary.path, message: [1]) == [1])
            await third?.close()
            await client.close()
        }
    }

    @Test func aClientWithoutSettingsIsClosed() throws {
        let server = EmbeddedServer()
        let connection = try server.connect()
        try server.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8, on: connection)
        server.advanceTime(by: .seconds(9))
        #expect(connection.isOpen)
        server.advanceTime(by: .seconds(1))
        #expect(!connection.isOpen)
        try server.close(connection)
    }

    // MARK: HTTP/1.1

    @Test func aRequestThatNeverEndsIsClosedHoweverItDribbles() async throws {
        var options = RPCServerOptions()
        options.httpIdleTimeout = .milliseconds(100)
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            try? await connection.send("GET / HTTP/1.1\r\nx: ")
            while !connection.isClosed { try? await connection.send("y") }
        }
    }

    @Test func requestsWaitForAClientThatDoesNotReadItsAnswers() throws {
        let server = EmbeddedServer()
        let connection = try server.connect()
        connection.isWritable = false
        let request = "GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n"
        // So many that no stack would bear them if each were served from within the answer to the one before.
        try server.send(String(repeating: request, count: 20_000).utf8, on: connection)
        #expect(server.httpRequests == 0)
        connection.isWritable = true
        server.advanceTime(by: .seconds(1))
        #expect(server.httpRequests == 20_000)
        try server.close(connection)
    }
}
