import SeededRandom
import Testing

@testable import Replica

/// Checks how the replicated state handles proposals that come twice, late or from another run.
@Suite struct SessionTests {
    private let origin = MemberID(1)

    private func stamp(_ sequence: UInt64, from lowest: UInt64 = 1, session: UInt64 = 5) -> SessionStamp {
        SessionStamp(session: session, sequence: sequence, lowestAwaited: lowest)
    }

    private func machine() throws -> ApplyMachine<MemoryHistory> {
        var machine = try ApplyMachine(
            id: origin, history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
        machine.bootstrap([1, 2, 3].map { TestReplicas.attributes(MemberID($0)) })
        return machine
    }

    private func put(_ index: UInt64, by member: UInt64 = 1, _ stamp: SessionStamp?) -> Entry {
        var proposal = Proposal(
            origin: MemberID(member), requestID: RequestID(stamp?.sequence ?? index),
            command: .store(.put(PutCommand(key: [1], value: [UInt8(index)]))))
        proposal.stamp = stamp
        return Entry(term: Term(1), index: LogIndex(index), payload: proposal.encoded())
    }

    /// Against a set of all numbers that were applied.
    @Test func aRecordAdmitsEveryProposalOnceWhateverTheirOrder() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<300 {
            var record = SessionRecord(session: 1)
            var applied: Set<UInt64> = []
            var given: UInt64 = 0
            for step in UInt64(1)...200 {
                let sequence = UInt64.random(in: max(step, 12) - 11...step + 3, using: &random)
                // Nothing is given up that is to come first still.
                let lowest = UInt64.random(in: 1...max(1, sequence > 8 ? sequence - 8 : 1), using: &random)
                given = max(given, lowest - 1)
                let isNew = sequence > given && applied.insert(sequence).inserted
                let isAdmitted = record.admit(stamp(sequence, from: lowest))
                #expect(isAdmitted == isNew)
                let wrong = (1...step + 4).first { record.isSettled($0) != ($0 <= given || applied.contains($0)) }
                #expect(wrong == nil)
            }
        }
    }

    @Test func whatIsAppliedInOrderTakesOneNumber() {
        var record = SessionRecord(session: 1)
        for sequence in UInt64(1)...5_000 where sequence != 7 { _ = record.admit(stamp(sequence)) }
        #expect(record.runs == [8...5_000])
        let isAdmitted = record.admit(stamp(7))
        #expect(isAdmitted && record.runs.isEmpty && record.settled == 5_000)
    }

    @Test func whatIsMissingIsGivenUpWhenItIsTooMuch() {
        var record = SessionRecord(session: 1)
        for sequence in UInt64(1)...3_000 { _ = record.admit(stamp(2 * sequence)) }
        #expect(record.runs.count == SessionRecord.maximumRuns)
        let first = record.admit(stamp(1))
        let newest = record.admit(stamp(5_999))
        #expect(!first && newest)
    }

    @Test func aProposalThatComesTwiceChangesNothingTheSecondTimeAndIsNotAnswered() throws {
        var machine = try machine()
        let first = try machine.apply([put(1, stamp(1)), put(2, by: 2, stamp(1))])
        #expect(first.answers.map(\.requestID) == [RequestID(1)] && first.repeated == 0)
        let digest = try machine.store.digest()
        let second = try machine.apply([put(3, stamp(1)), put(4, by: 2, stamp(1))])
        #expect(second.answers.isEmpty && second.repeated == 2 && second.outdated.isEmpty)
        #expect(try machine.store.digest() == digest && machine.store.revision == 3)
        #expect(machine.applied == LogIndex(4))
    }

    @Test func whatItsOriginHasGivenUpIsNotAppliedAnyMore() throws {
        var machine = try machine()
        let batch = try machine.apply([put(1, stamp(3, from: 3)), put(2, stamp(2))])
        #expect(batch.repeated == 1 && machine.store.revision == 2)
    }

    @Test func aLaterRunEndsTheEarlierOneAndIsToldIfItIsTheEarlier() throws {
        var machine = try machine()
        let batch = try machine.apply([
            put(1, stamp(8)), put(2, stamp(1, session: 6)), put(3, stamp(9)), put(4, by: 2, stamp(1, session: 1)),
        ])
        #expect(machine.store.revision == 4)
        #expect(batch.outdated == [OutdatedProposal(requestID: RequestID(9), session: 5, laterSession: 6)])
    }

    @Test func theStateKnowsAfterARestartAndASnapshotWhatWasApplied() throws {
        var machine = try machine()
        _ = try machine.apply([put(1, stamp(1)), put(2, stamp(3)), put(3, by: 2, stamp(1))])
        var restarted = try ApplyMachine(
            id: origin, history: machine.store.history, applied: machine.applied, term: machine.appliedTerm,
            configuration: machine.configuration)
        #expect(try restarted.digest() == machine.digest())
        var late = try self.machine()
        try late.replaceState(
            machine.store.history, applied: machine.applied, term: machine.appliedTerm,
            configuration: machine.configuration)
        for repeated in [try restarted.apply([put(4, stamp(3))]), try late.apply([put(4, stamp(3))])] {
            #expect(repeated.repeated == 1)
        }
        #expect(late.session(of: origin)?.isSettled(2) == false)
        let digest = try late.digest()
        _ = try late.apply([put(5, stamp(2))])
        #expect(try late.digest() != digest)
    }

    @Test func aDamagedNoteOfASessionIsNamed() throws {
        let key = Array("session/".utf8) + [0, 0, 0, 0, 0, 0, 0, 1]
        var history = MemoryHistory()
        for bytes in [[], [1], [UInt8](repeating: 1, count: 25), [2] + [UInt8](repeating: 0, count: 16)] {
            history.setNote(key, bytes)
            #expect(throws: StateNoteError.unreadable(note: "a member's session")) { try SessionTable(history) }
        }
    }

    @Test func aRemovedMembersSessionGoesWithItAndItsLateProposalsChangeNothing() throws {
        var machine = try machine()
        let proposal = MembershipProposal(requestID: RequestID(9), changes: [.remove(MemberID(2))])
        let removal = Entry(
            term: Term(1), index: LogIndex(2), kind: .confChangeV2,
            payload: proposal.confChange(origin: origin).encoded())
        let batch = try machine.apply([
            put(1, by: 2, stamp(1)), removal, put(3, by: 2, stamp(1)), put(4, by: 2, stamp(2)),
        ])
        #expect(batch.removed == [MemberID(2)] && batch.repeated == 2 && machine.store.revision == 2)
        #expect(machine.session(of: MemberID(2)) == nil)
        #expect(try SessionTable(machine.store.history)[MemberID(2)] == nil)
    }
}
