import ByteCoding
import Digests
import Replica
import Storage

import struct MemberIdentity.ClusterID

/// Makes the data directory of one founder of a new cluster from a snapshot.
package struct Restoration {
    /// The applied index and term that a restored state starts with. The log has no entries up to this index, so a leader
    /// must send its state to a member that joins later. All founders must use the same position.
    private static let start = (index: LogIndex(1000), term: Term(1))
    private static let batchBytes = 1 << 20

    /// The restored member's place in a secure cluster, whose peers have other URLs and so other ids.
    package struct SecurePlace {
        let member: MemberID
        let founders: [MemberAttributes]
        let install: () throws -> Void

        /// - Parameter install: writes the machine's trust. It runs before the member's data appears, which would else
        ///   start as an open cluster's.
        package init(member: MemberID, founders: [MemberAttributes], install: @escaping () throws -> Void) {
            self.member = member
            self.founders = founders
            self.install = install
        }
    }

    private var member: MemberID
    private var founders: [MemberAttributes]
    /// Is called after the checks and before any write, and returns nil for an open cluster. Without it, the snapshot of a
    /// secure cluster is refused.
    package var securePlace: ((SnapshotTrust) throws -> SecurePlace?)?
    package var skipsChecksum = false
    /// Leaves the users and roles behind and switches logins off, which opens the store to everybody.
    package var dropsAuth = false
    /// If positive, it is added to the revision, and the store is compacted at the sum.
    package var revisionBump: Int64 = 0
    /// Accepts a directory that holds a stopped member, and keeps that member's files in `set-aside/`.
    package var setsMemberAside = false

    /// - Parameter founders: sorted by id; `member` is among them.
    package init(member: MemberID, founders: [MemberAttributes]) {
        self.member = member
        self.founders = founders
    }

    /// Checks the directories and the whole file, and only then writes. A failure leaves nothing behind.
    /// - Returns: the snapshot's figures, and the id and the revision of the new cluster.
    package func run(
        from file: SnapshotFile, dataDirectory: String, walDirectory: String?
    ) throws -> (summary: SnapshotSummary, clusterID: UInt64, revision: Int64) {
        let stage = try StagedMember(
            dataDirectory: dataDirectory, walDirectory: walDirectory, setsMemberAside: setsMemberAside)
        return try run(from: file, creating: stage.create)
    }

    /// Checks the whole file, and then has `create` make storage for the identity and fill it by the given function.
    func run(
        from file: SnapshotFile, creating create: (MemberIdentity, (MemberStorage) throws -> Void) throws -> Void
    ) throws -> (summary: SnapshotSummary, clusterID: UInt64, revision: Int64) {
        let summary = try check(file)
        guard let place = try securePlace?(summary.trust) else { return try write(summary, from: file, create) {} }
        var secure = self
        secure.member = place.member
        secure.founders = place.founders
        return try secure.write(summary, from: file, create, then: place.install)
    }

    private func write(
        _ summary: SnapshotSummary, from file: SnapshotFile,
        _ create: (MemberIdentity, (MemberStorage) throws -> Void) throws -> Void,
        then finish: @escaping () throws -> Void
    ) throws -> (summary: SnapshotSummary, clusterID: UInt64, revision: Int64) {
        let revision = max(1, summary.revision) + revisionBump
        let compacted = revisionBump > 0 ? revision : summary.compactedRevision
        let identity = MemberIdentity(clusterID: clusterID(summary, compacted: compacted), memberID: member)
        try create(identity) { storage in
            guard try fill(storage, from: file, compacted: compacted) == summary else {
                throw SnapshotError("\(file.path) changed while it was read; restore from a copy that nothing writes")
            }
            try finish()
        }
        return (summary, identity.clusterID, revision)
    }

    private func check(_ file: SnapshotFile) throws -> SnapshotSummary {
        let summary = try file.check(skippingChecksum: skipsChecksum)
        guard file.hasChecksum || skipsChecksum else {
            throw SnapshotError(
                "\(file.path) has no SHA-256 at its end; if it is a copy of etcd's member/snap/db, add --skip-hash-check"
            )
        }
        guard !summary.trust.isSecure || securePlace != nil else {
            throw SnapshotError(
                "\(file.path) is of a secure cluster, and would start as an open one; restore its snapshot into an empty "
                    + "directory by `gulpctl snapshot restore --sealing-key FILE`")
        }
        if let obstacle = summary.authObstacle, !dropsAuth {
            throw SnapshotError(
                "the users and roles of \(file.path) cannot be taken: \(obstacle); delete it in etcd and save another "
                    + "snapshot, or restore with `gulpctl snapshot restore --without-auth`, which opens the store to everybody"
            )
        }
        let room = Revision.highestRestored.main - max(1, summary.revision)
        guard 0...room ~= revisionBump else { throw SnapshotError("--bump-revision must be between 0 and \(room)") }
        return summary
    }

    /// The id depends on the content, so that peers refuse a founder that has another snapshot or none, and a survivor
    /// of the old cluster. Raft alone would take their different states for equal.
    private func clusterID(_ summary: SnapshotSummary, compacted: Int64) -> UInt64 {
        var bytes: [UInt8] = []
        for founder in founders { bytes.appendBigEndian(founder.id.rawValue) }
        for figure in [Int64(summary.itemsHash), summary.revision, compacted] { bytes.appendBigEndian(figure) }
        if !dropsAuth, !summary.auth.isPristine {
            var digest = FNV1a()
            summary.auth.add(to: &digest)
            bytes.appendBigEndian(digest.value)
        }
        return ClusterID(restoredWith: Digest.sha256(bytes).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }).rawValue
    }

    private func fill(_ storage: MemberStorage, from file: SnapshotFile, compacted: Int64) throws -> SnapshotSummary {
        var state = try StateDatabase(storage.states.files)
        var machine = try ApplyMachine(
            id: member, history: state, applied: .zero, term: .zero, configuration: ConfState())
        machine.bootstrap(founders)
        let (index, term) = Self.start
        var waitingBytes = 0
        let summary = try file.readItems { item in
            switch item {
            case .event(let revision, let tombstone, let record):
                state.append(revision, tombstone: tombstone, record: Array(record))
                waitingBytes += record.count
            case .lease(let lease): state.restoreLease(lease)
            }
            waitingBytes += MemoryLayout.size(ofValue: item)
            guard waitingBytes >= Self.batchBytes else { return }
            try state.commit(applied: index, term: term, configuration: machine.configuration)
            waitingBytes = 0
        }
        if compacted >= 0 { state.restoreCompaction(at: compacted) }
        if !dropsAuth { state.restoreAuth(summary.auth) }
        try state.commit(applied: index, term: term, configuration: machine.configuration)
        try state.flush()
        try storage.log.reset(toSnapshot: index, term: term)
        try storage.log.append(hardState: HardState(term: term, commit: index), entries: [])
        return summary
    }
}
