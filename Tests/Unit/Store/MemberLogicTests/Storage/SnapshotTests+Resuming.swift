import Raft
import SeededRandom
import StateMachine
import Testing

@testable import Storage

extension SnapshotTests {
    private func pass(_ count: Int, of snapshot: StateSnapshot, to receiver: SnapshotReceiver) throws {
        for _ in 0..<count { _ = try receiver.receive(#require(try snapshot.nextChunk(maxBytes: 1000))) }
    }

    /// Sends what the receiver lacks, in chunks of another size, and returns the installed state's listing.
    private func complete(_ snapshot: StateSnapshot, at receiver: SnapshotReceiver) throws -> [String] {
        #expect(snapshot.seek(to: receiver.position))
        for chunk in try chunks(of: snapshot, maxBytes: 700) { _ = try receiver.receive(chunk) }
        return try listing(StateDatabase(receiver.install()))
    }

    private func directoryWithPart(of snapshot: StateSnapshot) throws -> StateDirectory {
        let states = try StateDirectory(path: directory.file("state"))
        let receiver = try states.makeReceiver(resuming: snapshot.id)
        try pass(5, of: snapshot, to: receiver)
        receiver.suspend()
        return states
    }

    @Test func aSnapshotGoesOnAfterEveryChunkWhileItsSourceChanges() throws {
        let source = try filledState()
        let (expected, snapshot) = (try listing(source), source.makeSnapshot())
        source.remove(Revision(main: 999), tombstone: false)
        try source.commit(applied: LogIndex(501), term: mark.term, configuration: mark.configuration)
        try source.files.compact(all: true)
        let states = try StateDirectory(path: directory.file("state"))
        var receiver = try states.makeReceiver(resuming: snapshot.id)
        try pass(1, of: snapshot, to: receiver)
        while try !receiver.receive(#require(try snapshot.nextChunk(maxBytes: 8000))) {
            // The former receiver lives on, as it does behind a connection that is dead without knowing it.
            let former = receiver
            receiver = try states.makeReceiver(resuming: snapshot.id)
            try #require(receiver.position == former.position)
            let late = try #require(try snapshot.nextChunk())
            #expect(throws: StorageError.self) { try former.receive(late) }
            #expect(snapshot.seek(to: receiver.position))
        }
        #expect(try listing(StateDatabase(receiver.install())) == expected)
        #expect(try Files.list(states.path) == ["000002"])
    }

    @Test func aCrashKeepsAllBeforeTheLastCheckpoint() throws {
        let source = try filledState()
        let snapshot = source.makeSnapshot()
        let receiver = try StateDirectory(path: directory.file("state")).makeReceiver(resuming: snapshot.id)
        try pass(5, of: snapshot, to: receiver)
        try receiver.checkpoint()
        let durable = receiver.position
        try pass(3, of: snapshot, to: receiver)
        try withExtendedLifetime(receiver) { try directory.copy("state", to: "crashed") }

        let resumed = try StateDirectory(path: directory.file("crashed")).makeReceiver(resuming: snapshot.id)
        #expect(resumed.position == durable)
        #expect(try complete(snapshot, at: resumed) == listing(source))
    }

    @Test func aCrashBetweenATableAndItsPositionRepeatsThoseRecords() throws {
        let source = try filledState()
        let snapshot = source.makeSnapshot()
        let states = try StateDirectory(path: directory.file("state"))
        let part = states.path + "/incoming-1"
        let receiver = try states.makeReceiver(resuming: snapshot.id)
        try pass(5, of: snapshot, to: receiver)
        try receiver.checkpoint()
        let earlier = try #require(PositionNote.read(in: part))
        try pass(3, of: snapshot, to: receiver)
        receiver.suspend()
        try earlier.write(in: part)
        // The table got its name in the database, and has not lost its first one yet.
        let table = try #require(try Files.list(part).filter { $0.hasSuffix(".sst") }.max())
        try Files.link(part + "/" + table, to: part + "/receiving")

        let resumed = try states.makeReceiver(resuming: snapshot.id)
        #expect(resumed.position == earlier.position)
        #expect(try complete(snapshot, at: resumed) == listing(source))
    }

    @Test func twoStatesOfOneIndexAreNotMixed() throws {
        let source = try filledState()
        let first = source.makeSnapshot()
        let states = try directoryWithPart(of: first)
        source.remove(Revision(main: 1), tombstone: false)
        try source.commit(applied: mark.index, term: mark.term, configuration: mark.configuration)
        let second = source.makeSnapshot()
        let receiver = try states.makeReceiver(resuming: second.id)
        #expect(!first.seek(to: receiver.position))
        #expect(try complete(second, at: receiver) == listing(source))
        #expect(try Files.list(states.path) == ["000002"])
    }

    @Test(arguments: ["position", ".sst", "MANIFEST", "CURRENT"])
    func aDamagedPartIsReceivedAnew(name: String) throws {
        let source = try filledState()
        let snapshot = source.makeSnapshot()
        let states = try directoryWithPart(of: snapshot)
        let part = states.path + "/incoming-1/"
        let file = part + (try #require(try Files.list(part).last { $0.contains(name) }))
        try Files.truncate(file, to: Files.size(of: file) / 2)
        let receiver = try states.makeReceiver(resuming: snapshot.id)
        #expect(receiver.position.bytes == 0)
        #expect(try complete(snapshot, at: receiver) == listing(source))
    }

    @Test func aPartGoesWhenTheStateHasReachedItsIndex() throws {
        let states = try directoryWithPart(of: filledState().makeSnapshot())
        try states.removeParts(upTo: mark.index.previous)
        #expect(try Files.list(states.path) == ["000001", "incoming-1"])
        try states.removeParts(upTo: mark.index)
        #expect(try Files.list(states.path) == ["000001"])
    }

    @Test func aMutatedPositionIsRefusedOrLeadsToTheEnd() throws {
        let snapshot = try filledState().makeSnapshot()
        let valid = try directoryWithPart(of: snapshot).makeReceiver(resuming: snapshot.id).position.encoded
        var random = SplitMix64(seed: 1)
        var accepted = 0
        for round in 0..<300 {
            var bytes = valid
            let start = Int.random(in: bytes.indices, using: &random)
            for place in bytes.indices[start...].prefix(8) {
                bytes[place] = round % 3 == 0 ? 0xff : .random(in: 0...255, using: &random)
            }
            if round % 3 == 1 { bytes.removeSubrange(start...) }
            guard let position = bytes.withUnsafeBytes({ SnapshotPosition(decoding: $0) }), snapshot.seek(to: position)
            else { continue }
            accepted += 1
            #expect(position.encoded == bytes)
            #expect(try (1...3).contains(chunks(of: snapshot, maxBytes: 1 << 20).count))
        }
        #expect((1..<300).contains(accepted))
    }
}
