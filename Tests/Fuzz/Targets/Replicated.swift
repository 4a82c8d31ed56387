import EtcdAPI

@testable import Replica
@testable import StateMachine

/// Fuzzes the contents of the log and the state.
extension FuzzTarget {
    static let replicated = [records, commands, authCommands, entries]

    /// A stored record reads as swift-protobuf reads it.
    private static let records = FuzzTarget(name: "records") { bytes in
        let record = try? KeyValueRecord(decoding: bytes)
        let expected = (try? Mvccpb_KeyValue(serializedBytes: bytes)).map {
            KeyValueRecord(
                key: Array($0.key), createRevision: $0.createRevision, modRevision: $0.modRevision,
                version: $0.version, value: Array($0.value), lease: $0.lease)
        }
        // A record that only one of them takes is damaged, or of a form that was never written.
        if let record, let expected { try expect(record == expected, "\(record) is \(expected)") }
        if let record { try expect(try KeyValueRecord(decoding: record.encoded()) == record, "a record comes back") }
    }

    /// Every command that decodes can be applied, one after the other.
    private static let commands = FuzzTarget(name: "commands") { bytes in
        var pieces = Pieces(bytes)
        var store = try Store(history: MemoryHistory(), cacheBytes: 100)
        store.leases.promote(now: 1_000_000_000, extend: 0)
        while !pieces.isEmpty {
            let piece = pieces.piece()
            guard let command = try? StoreCommand(decoding: piece[...]) else { continue }
            try expect(try StoreCommand(decoding: command.encoded()[...]) == command, "\(command) comes back")
            _ = command.validate(maxTxnOps: 128)
            _ = try store.apply(command)
            _ = store.takeEvents()
            _ = store.leases.expired(now: .max, limit: 10)
            if piece.count.isMultiple(of: 2) { _ = store.compactStep(budget: 3) }
        }
        store.history.commit()
        _ = try store.range(RangeQuery(key: [0], rangeEnd: [0])).get()
        _ = try store.hashKV().get()
        store = try Store(history: store.history)
    }

    /// Every auth command that decodes can be applied, and its notes give the same state. The last piece is also
    /// read as a note.
    private static let authCommands = FuzzTarget(name: "auth-commands") { bytes in
        var pieces = Pieces(bytes)
        var store = try Store(history: MemoryHistory())
        var piece: [UInt8] = []
        while !pieces.isEmpty {
            piece = pieces.piece()
            guard let command = try? piece.withUnsafeBytes({ try AuthCommand(decoding: $0) }) else { continue }
            var encoded: [UInt8] = []
            command.encode(into: &encoded)
            let read = try encoded.withUnsafeBytes { try AuthCommand(decoding: $0) }
            try expect(read == command, "\(command) comes back")
            _ = store.apply(auth: command)
        }
        try expect(try Store(history: store.history).auth == store.auth, "the users and roles come back")
        if let user = try? AuthNote.user(piece) {
            try expect(try AuthNote.user(AuthNote.value(user)) == user, "a user comes back")
        }
        if let role = try? AuthNote.role(piece) {
            try expect(try AuthNote.role(AuthNote.value(role)) == role, "a role comes back")
        }
    }

    /// No entry that a leader accepts can stop a member. The first byte of a piece is the entry's kind.
    private static let entries = FuzzTarget(name: "entries") { bytes in
        var pieces = Pieces(bytes)
        let members = [1, 2, 3].map {
            MemberAttributes(id: MemberID($0), name: "m\($0)", peerURLs: ["http://m\($0)"], clientURLs: [])
        }
        var machine = try ApplyMachine(
            id: MemberID(1), history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
        machine.bootstrap(members)
        while !pieces.isEmpty {
            let piece = pieces.piece()
            guard let kind = piece.first.flatMap(Entry.Kind.init) else { continue }
            var entry = Entry(
                term: Term(1), index: machine.applied.next, kind: kind, payload: Array(piece.dropFirst()))
            if let request = MembershipRequest(entry) {
                entry.kind = .confChangeV2
                entry.payload = request.judged(refusal: nil).encoded()
                try expect(entry.isApplicable, "a verdict can be applied")
            }
            if entry.isApplicable { _ = try machine.apply([entry]) }
        }
    }
}
