import NIOCore
import Testing

@testable import GRPC

@Suite struct LivenessTests {
    private func time(_ seconds: Int64) -> NIODeadline { .uptimeNanoseconds(0) + .seconds(seconds) }

    @Test func aClientWithACallMayPingAtTheInterval() {
        var allowance = PingAllowance(minimumInterval: .seconds(5))
        let admitted = (0..<20).map { allowance.admitsPing(at: time(5 * $0), hasCalls: true) }
        #expect(admitted == [Bool](repeating: true, count: 20))
    }

    @Test func twoPingsTooManyAreForgiven() {
        var allowance = PingAllowance(minimumInterval: .seconds(5))
        let admitted = (0..<4).map { allowance.admitsPing(at: time($0), hasCalls: true) }
        #expect(admitted == [true, true, true, false])
    }

    @Test func withoutACallPingsNeedHoursBetweenThem() {
        var allowance = PingAllowance(minimumInterval: .seconds(5))
        let admitted = (0..<4).map { allowance.admitsPing(at: time(3600 * $0), hasCalls: false) }
        #expect(admitted == [true, true, true, false])
    }

    /// Clients measure the bandwidth by a ping behind what they receive.
    @Test func aPingAfterAnAnswerIsFair() {
        var allowance = PingAllowance(minimumInterval: .seconds(5))
        for second in 0..<50 {
            allowance.hasAnswered = true
            let isAdmitted = allowance.admitsPing(at: time(Int64(second)), hasCalls: true)
            #expect(isAdmitted)
        }
    }

    @Test func aSilentClientIsAskedOnceInEachSilence() {
        var silence = SilenceWatch()
        let reads = [true, false, false, false, false, false, false, true, false, false, false, false]
        let asked = reads.indices.filter { silence.look(hasRead: reads[$0]) }
        #expect(asked == [4, 11])
    }

    @Test func aClientThatPingsTooOftenIsToldSoAndDisconnected() async throws {
        var options = RPCServerOptions()
        options.minimumPingInterval = .seconds(5)
        try await withServer(options) { server in
            let connection = try await RawConnection(port: server.port, group: server.group)
            let ping = Frame(type: Frame.ping, payload: [UInt8](repeating: 1, count: 8)).bytes
            try await connection.send(Frame.preface + ping + ping + ping + ping)
            try await eventually("the connection to end") { connection.isClosed }
            let goAway = try #require(connection.frames.first { $0.type == Frame.goAway })
            // ENHANCE_YOUR_CALM (RFC 9113, 7), and what grpc-go's clients look for.
            #expect(goAway.payload[7] == 11 && goAway.payload.dropFirst(8).elementsEqual("too_many_pings".utf8))
        }
    }

    @Test func aSilentClientIsPingedAndLivesOnlyIfItAnswers() async throws {
        var options = RPCServerOptions()
        options.pingInterval = .milliseconds(40)
        options.pingTimeout = .seconds(3)
        try await withServer(options) { server in
            // One of the two is a real client, whose library answers pings.
            let client = try await server.client()
            let mute = try await RawConnection(port: server.port, group: server.group)
            try await mute.send(Frame.preface)
            try await eventually("the silent client to be given up") { mute.isClosed }
            #expect(mute.frames.contains { $0.type == Frame.ping })
            let isConnected = await client.isConnected
            #expect(isConnected)
            #expect(try await client.unary(path: TestMethod.unary.path, message: [1]) == [1])
        }
    }

    @Test func callsAreCountedByMethodAndOutcome() async throws {
        try await withServer { server in
            let client = try await server.client()
            for _ in 0..<3 { _ = try await client.unary(path: TestMethod.unary.path, message: [1, 2]) }
            _ = try? await client.unary(path: TestMethod.fail.path, message: [5])
            let totals = server.server.counters.map { $0.totals(of: TestMethod.unary.rawValue) }
            #expect(totals.reduce(0) { $0 + $1.started } == 3)
            #expect(totals.reduce(0) { $0 + ($1.handled[.ok] ?? 0) } == 3)
            #expect(totals.reduce(0) { $0 + $1.received } == 3 && totals.reduce(0) { $0 + $1.sent } == 3)
            let failures = server.server.counters.map {
                $0.totals(of: TestMethod.fail.rawValue).handled[.notFound] ?? 0
            }
            #expect(failures.reduce(0, +) == 1)
            #expect(server.server.counters.reduce(0) { $0 + $1.receivedBytes } == 7)
        }
    }
}
