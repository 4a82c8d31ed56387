import ByteCoding
import Raft
import StateMachine
import Testing

@testable import Storage

extension SnapshotTests {
    /// Keys that are overwritten and deleted, and that move between two leases and none.
    private func busyStore() throws -> Store<StateDatabase> {
        var store = try Store(history: StateDatabase(StateFiles(path: directory.file("source"))))
        for id: Int64 in 1...2 { _ = try store.apply(.leaseGrant(LeaseGrantCommand(id: id, ttl: 60))).get() }
        for step: Int64 in 0..<300 {
            let put = PutCommand(key: bytes("k\(step % 71)"), value: [1], lease: step % 3)
            let delete = DeleteRangeCommand(key: bytes("k\(step % 7)"), rangeEnd: bytes("k\(step % 7)5"))
            _ = try store.apply(step.isMultiple(of: 13) ? .deleteRange(delete) : .put(put)).get()
        }
        try store.history.commit(applied: mark.index, term: mark.term, configuration: mark.configuration)
        return store
    }

    @Test(arguments: [false, true]) func aReceivedStateMakesTheSameStore(isResumed: Bool) throws {
        let source = try busyStore()
        let snapshot = source.history.makeSnapshot()
        let states = try StateDirectory(path: directory.file("state"))
        var receiver = try states.makeReceiver(resuming: snapshot.id)
        for (place, chunk) in try chunks(of: snapshot).enumerated() {
            if isResumed, place == 4 { receiver = try states.makeReceiver(resuming: snapshot.id) }
            _ = try receiver.receive(chunk)
        }
        let (files, index) = (try receiver.install(), receiver.takeIndex())
        #expect(try Store(history: StateDatabase(files, earlyIndex: index)).digest() == source.digest())
        // Empty files show what the index knows by itself.
        let blank = try StateDatabase(StateFiles(path: directory.file("blank")), earlyIndex: index)
        #expect(try Store(history: blank).keyCount == (isResumed ? 0 : source.keyCount))
    }

    /// The limits end the index at each of the first records, and so also within a deletion of several keys.
    @Test func aScanGoesOnWhereTheEarlyIndexReachedItsLimit() throws {
        let source = try busyStore()
        let (files, digest) = (source.history.files, try source.digest())
        let blank = try StateFiles(path: directory.file("blank"))
        for limit in stride(from: 0, to: 8_000, by: 100) {
            var index = EarlyIndex(limit: limit)
            try files.scan(from: Revision(main: 0), through: Revision(main: .max)) { key, record in
                index.offer(record, at: key)
                return true
            }
            #expect(try Store(history: StateDatabase(blank, earlyIndex: index)).revision < source.revision)
            let store = try Store(history: StateDatabase(files, earlyIndex: index))
            #expect(try store.digest() == digest && store.storedBytes == source.storedBytes)
        }
    }

    @Test func aMalformedRecordOfASnapshotIsNotPassedOver() throws {
        let source = try busyStore().history
        source.append(Revision(main: 1_000), tombstone: false, record: [0x0a, 0x7f])
        try source.commit(applied: mark.index, term: mark.term, configuration: mark.configuration)
        let receiver = try StateDirectory(path: directory.file("state")).makeReceiver()
        for chunk in try chunks(of: source.makeSnapshot()) { _ = try receiver.receive(chunk) }
        let installed = try StateDatabase(receiver.install(), earlyIndex: receiver.takeIndex())
        #expect(throws: CodecError.self) { try installed.makeIndex() }
    }
}
