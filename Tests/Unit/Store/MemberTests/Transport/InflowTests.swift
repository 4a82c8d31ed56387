import Raft
import Testing

@testable import Transport

/// A member, 2, that takes no messages, and another, 3, whose heartbeats show that it is served all the same.
@Suite struct InflowTests {
    /// Some 40 MiB: far more than may wait and what is read at once.
    private static let floodCount: UInt64 = 600

    private let idle: TestMember
    private let other: TestMember

    init() async throws {
        var options = TestMember.patient()
        options.maxWaitingBytes = 1 << 20
        idle = try await TestMember(2, options: options)
        idle.recorder.notes.withLockedValue { $0.loads = [] }
        other = try await TestMember(3)
        other.transport.setPeers([idle.id: [idle.address]])
    }

    private func appends(from first: UInt64) -> [UInt64] {
        idle.recorder.raftMessages.filter { $0.kind == .append && $0.index.rawValue >= first }.map(\.index.rawValue)
    }

    private func releaseLoads() { idle.recorder.notes.withLockedValue { $0.loads = nil } }

    /// Sends appends, and returns when there has been time to read far too many of them.
    private func flood(by sender: TestMember, from first: UInt64) async throws {
        sender.transport.setPeers([idle.id: [idle.address]])
        for index in first..<first + Self.floodCount { sender.send(append(index, bytes: 64 << 10), to: idle) }
        try await eventually("the connection") { sender.recorder.connected == [idle.id] }
        for index in first..<first + 100 {
            let beat = heartbeat(index, from: 3)
            other.send(beat, to: idle)
            try await eventually("a heartbeat of the other") { idle.recorder.messages.last { $0.isUrgent } == beat }
        }
    }

    @Test func aSenderWhoseMessagesAreNotTakenWaitsAlone() async throws {
        let sender = try await TestMember(1)
        try await withMembers(sender, idle, other) {
            try await flood(by: sender, from: 0)
            #expect(appends(from: 0).count < 300)
            releaseLoads()
            try await eventually("the rest") { appends(from: 0).count == Self.floodCount }
            #expect(appends(from: 0) == Array(0..<Self.floodCount))
            #expect(sender.recorder.unreachable == 0)
        }
    }

    @Test func aSenderThatDialsAnewGetsNoMoreRoom() async throws {
        let (sender, again) = (try await TestMember(1), try await TestMember(1))
        try await withMembers(again, idle, other) {
            try await flood(by: sender, from: 0)
            await sender.transport.shutdown()
            try await flood(by: again, from: 1000)
            #expect(appends(from: 1000).count < 300)
            releaseLoads()
            try await eventually("the rest") { appends(from: 1000).count == Self.floodCount }
        }
    }

    @Test func aMemberThatTakesNothingStillShutsDown() async throws {
        let sender = try await TestMember(1)
        try await withMembers(sender, idle, other) { try await flood(by: sender, from: 0) }
        releaseLoads()
    }
}
