import Replica
import Testing

/// The order of the log stage's steps, written as words.
@Suite struct LogMachineTests {
    private var machine = LogMachine<Int>(id: MemberID(1), hardState: HardState())

    private mutating func append(
        _ indexes: ClosedRange<UInt64>, term: UInt64, snapshotAt: UInt64? = nil, bytes: Int = 0
    ) {
        var append = LogAppend<Int>()
        append.entries = indexes.map {
            Entry(term: Term(term), index: LogIndex($0), payload: [UInt8](repeating: 0, count: bytes))
        }
        append.mustSync = true
        append.messages = [Message(kind: .appendResponse, to: MemberID(2))]
        if let index = snapshotAt.map({ LogIndex($0) }) {
            append.snapshot = (SnapshotMetadata(index: index, term: Term(term), configuration: ConfState()), 0)
            append.hardState = HardState(term: Term(term), commit: index)
        }
        machine.enqueue(append)
    }

    private mutating func commit(_ index: UInt64) {
        var append = LogAppend<Int>()
        append.hardState = HardState(term: Term(1), commit: LogIndex(index))
        machine.enqueue(append)
    }

    /// The steps that touch the disk or the network. An entry reads `INDEX/TERM`.
    private mutating func steps() -> [String] {
        func record(_ hardState: HardState?, _ entries: [Entry]) -> String {
            (hardState.map { " commit \($0.commit.rawValue)" } ?? "")
                + entries.map { " \($0.index.rawValue)/\($0.term.rawValue)" }.joined()
        }
        var words: [String] = []
        while let step = machine.nextStep() {
            switch step {
            case .write(let hardState, let entries): words.append("write" + record(hardState, entries))
            case .installState: words.append("install")
            case .reset(_, let hardState, let entries): words.append("reset" + record(hardState, entries))
            case .send(let messages): words.append("send \(messages.count)")
            default: break
            }
        }
        return words
    }

    @Test mutating func waitingAppendsShareOneWriteAndANewLeaderReplacesTheTail() {
        append(1...3, term: 1)
        append(2...2, term: 2)
        #expect(steps() == ["write 1/1 2/2", "send 2"])
    }

    @Test mutating func largeAppendsAreWrittenAndAcknowledgedInParts() {
        for index: UInt64 in 1...3 { append(index...index, term: 1, bytes: LogMachine<Int>.groupBytes / 2) }
        append(3...3, term: 2, bytes: 1)
        #expect(steps() == ["write 1/1 2/1", "send 2", "write 3/2", "send 2"])
    }

    @Test mutating func anAppendDuringASyncIsNotAcknowledgedByThatSync() {
        append(1...1, term: 1)
        _ = machine.nextStep()
        append(2...2, term: 1)
        #expect(steps() == ["send 1", "write 2/1", "send 1"])
    }

    @Test mutating func aCommitIndexWaitsForTheNextWriteOrForRest() {
        commit(1)
        #expect(steps() == [])
        append(2...2, term: 1)
        #expect(steps() == ["write commit 1 2/1", "send 1"])
        commit(2)
        // Resting now would put the older hard state behind the newer one.
        machine.comeToRest()
        #expect(steps() == [])
        machine.comeToRest()
        #expect(steps() == ["write commit 2"])
        #expect(machine.isAtRest)
    }

    @Test mutating func noWriteCrossesASnapshot() {
        append(1...1, term: 1)
        append(10...10, term: 2, snapshotAt: 9)
        append(11...11, term: 2)
        #expect(
            steps() == [
                "write 1/1", "send 1", "write commit 0", "install", "reset commit 9 10/2", "send 1", "write 11/2",
                "send 1",
            ])
    }
}
