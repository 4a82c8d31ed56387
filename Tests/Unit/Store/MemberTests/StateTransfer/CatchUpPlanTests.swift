import Raft
import Testing

@testable import MemberRuntime

/// A plan for a snapshot at index 100, and a leader's view that the test changes by hand.
private final class Scene {
    var now = Instant.now
    var status: RaftStatus
    var plan: CatchUpPlan

    init() throws {
        var node = try RaftNode(
            RaftConfiguration(id: MemberID(1), randomSeed: 1),
            InitialState(configuration: ConfState(voters: [MemberID(1)], learners: [MemberID(2)])))
        try node.campaign()
        while node.status.role != .leader, node.hasReady {
            for own in node.takeReady().messagesAfterAppend where own.to == MemberID(1) { try node.step(own) }
        }
        status = node.status
        plan = CatchUpPlan(follower: MemberID(2), term: status.term, snapshotIndex: LogIndex(100), now: now)
        status.commit = LogIndex(200)
        follower.replication = .snapshot
    }

    var follower: RaftStatus.Member {
        get { status.progress[1] }
        set { status.progress[1] = newValue }
    }

    func step(after pause: Duration = .zero) throws -> CatchUpPlan.Step {
        now += pause
        return try plan.nextStep(status, spooled: status.commit, now: now)
    }

    func sendSnapshot(isDelivered: Bool) throws {
        plan.rejected(at: LogIndex(100))
        #expect(try step() == .sendSnapshot)
        plan.snapshotEnded(isDelivered: isDelivered, now: now)
    }
}

@Suite struct CatchUpPlanTests {
    private let scene: Scene
    init() throws { scene = try Scene() }

    @Test func theSnapshotLeavesOnlyWhenTheFollowerSaysThatItLacksIt() throws {
        #expect(try scene.step() == .probe(LogIndex(100)))
        scene.plan.rejected(at: LogIndex(7))
        #expect(try scene.step() == .wait)
        try scene.sendSnapshot(isDelivered: false)
        #expect(try scene.step() == .wait)
        #expect(try scene.step(after: .seconds(1)) == .probe(LogIndex(100)))
        try scene.sendSnapshot(isDelivered: true)
    }

    @Test func aRejectionDuringAnAttemptStartsNoOther() throws {
        scene.plan.rejected(at: LogIndex(100))
        #expect(try scene.step() == .sendSnapshot)
        scene.plan.rejected(at: LogIndex(100))
        #expect(try scene.step() == .wait)
        scene.plan.snapshotEnded(isDelivered: true, now: scene.now)
        #expect(try scene.step() == .wait)
    }

    @Test func entriesGoInAWindowAndAgainAfterALoss() throws {
        // Only the verdict was lost.
        try scene.sendSnapshot(isDelivered: false)
        scene.follower.match = LogIndex(100)
        for index in 100..<108 as Range<UInt64> {
            #expect(try scene.step() == .sendEntries(after: LogIndex(index)))
            scene.plan.sentEntries(through: LogIndex(index + 1))
        }
        #expect(try scene.step() == .wait)
        #expect(try scene.step(after: .seconds(1)) == .probe(LogIndex(108)))
        scene.follower.match = LogIndex(103)
        #expect(try scene.step() == .sendEntries(after: LogIndex(108)))
        scene.plan.rejected(at: LogIndex(108))
        #expect(try scene.step() == .sendEntries(after: LogIndex(103)))
    }

    @Test func aFollowerThatFallsOffTheLogAgainGetsEntriesAndNoSnapshot() throws {
        try scene.sendSnapshot(isDelivered: true)
        scene.follower.match = LogIndex(150)
        scene.follower.replication = .replicate
        #expect(try scene.step() == .wait)
        scene.follower.replication = .snapshot
        #expect(try scene.step() == .sendEntries(after: LogIndex(150)))
        scene.follower.replication = .replicate
        #expect(try scene.step() == .wait)
        // Later writes do not move the goal.
        scene.status.commit = LogIndex(210)
        scene.follower.match = LogIndex(200)
        #expect(try scene.step() == .finish)
    }

    @Test func anInstallationMayTakeAsLongAsTheFollowerLives() throws {
        try scene.sendSnapshot(isDelivered: true)
        scene.follower.isRecentlyActive = true
        #expect(try scene.step(after: CatchUpPlan.patience * 2) == .probe(LogIndex(100)))
        scene.follower.isRecentlyActive = false
        #expect(throws: TransferError.noProgress) { try scene.step(after: CatchUpPlan.patience) }
    }

    @Test func onlyNewBytesAreProgress() throws {
        for byte: UInt64 in [10, 20, 30, 30] {
            _ = try scene.step(after: CatchUpPlan.patience / 2)
            scene.plan.snapshotReached(byte: byte, now: scene.now)
        }
        #expect(throws: TransferError.noProgress) { try scene.step(after: CatchUpPlan.patience / 2) }
    }

    @Test func aLostSnapshotARemovalAndANewTermEndTheTransfer() throws {
        try scene.sendSnapshot(isDelivered: true)
        scene.plan.rejected(at: LogIndex(100))
        #expect(throws: TransferError.snapshotLost) { try scene.step() }
        scene.status.progress.removeLast()
        #expect(throws: TransferError.noFollower) { try scene.step() }
        scene.status.term = Term(9)
        #expect(throws: TransferError.cancelled) { try scene.step() }
    }
}
