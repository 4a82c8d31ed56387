import Digests
import Replica
import Storage

/// A member's state at one applied index, which can be written as a snapshot any number of times.
package struct SnapshotSource<State: StoredState> {
    /// The most bytes that `write` passes on at once. It is far below the 4 MiB that gRPC's clients accept.
    private static var partBytes: Int { 256 << 10 }
    private static var bytesPerScan: Int { 32 << 20 }

    package let revision: Int64
    private let compactedRevision: Int64
    private let auth: AuthState
    private let mark: AppliedMark
    private let state: State

    /// - Parameter state: the machine's history, which must not change any more.
    package init(_ state: State, of machine: ApplyMachine<some HistoryLog>) {
        self.state = state
        revision = machine.store.revision
        compactedRevision = machine.store.compactedRevision
        auth = machine.store.auth
        mark = AppliedMark(index: machine.applied, term: machine.appliedTerm, configuration: machine.configuration)
    }

    /// Passes the snapshot to `output` in parts. As in etcd, the SHA-256 is the last part and does not count among the
    /// remaining bytes. The state is read twice: first for the size, with which the file begins.
    /// - Parameter checkCancellation: is called every few milliseconds, and may throw to end the work.
    package func write(
        checkCancellation: () throws -> Void = {}, to output: (_ part: [UInt8], _ remainingBytes: Int) throws -> Void
    ) throws {
        let meta = try build(meta: nil) { _ in try checkCancellation() }
        var remaining = meta.fileBytes
        let hash = SHA256()
        let written = try build(meta: meta) { pages in
            hash.add(pages)
            for start in stride(from: 0, to: pages.count, by: Self.partBytes) {
                try checkCancellation()
                let part = Array(pages[start...].prefix(Self.partBytes))
                remaining -= part.count
                try output(part, remaining)
            }
        }
        precondition(written == meta && remaining == 0, "the state changed under a snapshot")
        try output(hash.finish(), 0)
    }

    private func build(meta: BoltMeta?, _ output: ([UInt8]) throws -> Void) throws -> BoltMeta {
        var builder = BoltBuilder(meta: meta)
        for bucket in EtcdBucket.allCases {
            switch bucket {
            case .key: try addHistory(to: &builder, output)
            case .lease:
                try state.scanLeases { lease in
                    builder.add(EtcdSchema.encode(number: lease.id), EtcdSchema.encode(lease))
                    if builder.outputBytes >= Self.partBytes { try output(builder.removeOutput()) }
                }
            case .meta: addMarks(to: &builder)
            // A restore founds a new cluster, so members, their alarms and their version stay behind.
            case .alarm, .cluster, .members, .removedMembers: break
            case .auth, .authRoles, .authUsers:
                for (key, value) in EtcdAuth.pairs(of: auth, in: bucket) {
                    builder.add(key, value)
                    if builder.outputBytes >= Self.partBytes { try output(builder.removeOutput()) }
                }
            }
            builder.endBucket(named: bucket.rawValue)
        }
        let meta = builder.finish()
        try output(builder.removeOutput())
        return meta
    }

    /// An open scan keeps replaced files on the disk, and a new one reads a block of many files. So a scan is renewed,
    /// but rarely.
    private func addHistory(to builder: inout BoltBuilder, _ output: ([UInt8]) throws -> Void) throws {
        var next: Revision? = Revision(main: 0)
        while let first = next.take() {
            var scannedBytes = 0
            try state.scan(from: first, through: Revision(main: revision, sub: .max)) { revision, tombstone, record in
                builder.add(EtcdSchema.encode(revision, tombstone: tombstone), record)
                if builder.outputBytes >= 4 * Self.partBytes { try output(builder.removeOutput()) }
                scannedBytes += record.count
                if scannedBytes < Self.bytesPerScan { return true }
                next = Revision(main: revision.main, sub: revision.sub + 1)
                return false
            }
        }
    }

    private func addMarks(to builder: inout BoltBuilder) {
        // With `confState` and `term` the file has the schema of etcd 3.5.
        let voters = mark.configuration.voters.map { String($0.rawValue) }.joined(separator: ",")
        builder.add(Array("confState".utf8), Array(#"{"voters":[\#(voters)],"auto_leave":false}"#.utf8))
        builder.add(Array("consistent_index".utf8), EtcdSchema.encode(number: mark.index.rawValue))
        if compactedRevision >= 0 {
            // The compaction counts as finished even while records are being removed: etcd 3.5.1 raises its revision
            // only to a finished one, and its next compaction removes the rest.
            let revision = EtcdSchema.encode(Revision(main: compactedRevision))
            builder.add(EtcdSchema.finishedCompaction, revision)
            builder.add(EtcdSchema.scheduledCompaction, revision)
        }
        builder.add(Array("term".utf8), EtcdSchema.encode(number: mark.term.rawValue))
    }
}

extension SnapshotSource: Sendable where State: Sendable {}

extension SnapshotSource<StateDatabase> {
    /// The state of a stopped member with its whole log applied, in memory. Entries past the stored commit index count
    /// too, because that index may lag behind the writes that were acknowledged.
    package init(stopped member: OfflineMember) throws {
        let (state, applied) = (try StateDatabase(member.state), member.applied)
        var machine = try ApplyMachine(
            id: member.identity.memberID, history: state, applied: applied.index, term: applied.term,
            configuration: applied.configuration)
        // A log that a leader's state has just replaced does not continue that state.
        if member.log.term(at: applied.index) == applied.term {
            _ = try machine.apply(member.log.entries.filter { $0.index > applied.index })
        }
        guard machine.applied > .zero else {
            throw SnapshotError("this member never received its cluster's state; use another member's --data-dir")
        }
        self.init(state, of: machine)
    }
}
