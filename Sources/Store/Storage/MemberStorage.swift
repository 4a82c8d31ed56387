import ByteCoding
import Raft

/// The cluster and the member that a directory belongs to.
public struct MemberIdentity: Sendable, Equatable {
    public var clusterID: UInt64
    public var memberID: MemberID

    public init(clusterID: UInt64, memberID: MemberID) {
        self.clusterID = clusterID
        self.memberID = memberID
    }

    /// The version of the directory's layout that this code writes and reads.
    static let layoutVersion: UInt32 = 2

    var encoded: [UInt8] {
        var content: [UInt8] = []
        content.appendLittleEndian(Self.layoutVersion)
        content.appendLittleEndian(clusterID)
        content.appendLittleEndian(memberID.rawValue)
        return SealedNote.seal(content)
    }

    /// Reads the identity file at `path`.
    init(contentsOf path: String) throws {
        guard let content = SealedNote.open(try Files.read(path)) else {
            throw StorageError.damaged(path, "it does not match its checksum")
        }
        let values: (UInt32, UInt64, UInt64)? = content.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard let version: UInt32 = reader.littleEndian(), let cluster: UInt64 = reader.littleEndian(),
                let member: UInt64 = reader.littleEndian()
            else { return nil }
            return (version, cluster, member)
        }
        guard let values, values.0 == Self.layoutVersion else {
            throw StorageError(
                .unknownFormat, path,
                "\(path) has layout version \(values.map { "\($0.0)" } ?? "(none)"), and this program knows "
                    + "\(Self.layoutVersion); run the version that wrote it")
        }
        self.init(clusterID: values.1, memberID: MemberID(values.2))
    }
}

/// A member's recovered data, after its log and its state were checked against each other.
public struct MemberRecovery: Sendable {
    /// True in a directory that was made just now.
    public var isNew: Bool
    /// The log's content. Its hard state's commit index lies between the applied index and the log's end.
    public var log: RecoveredLog
    /// How far the state is applied. The log begins at or before the entry after it, so that what follows can be
    /// replayed.
    public var applied: AppliedMark
    /// Sentences for the operator about what was repaired.
    public var notices: [String] { log.notices }
}

/// A member's data directory, open and locked.
///
/// Creation is crash-safe: the identity file is written last, and a directory without one holds nothing yet.
public final class MemberStorage: Sendable {
    public let identity: MemberIdentity
    public let log: RaftLog
    public let states: StateDirectory
    private let lock: DirectoryLock

    private init(identity: MemberIdentity, log: RaftLog, states: StateDirectory, lock: DirectoryLock) {
        self.identity = identity
        self.log = log
        self.states = states
        self.lock = lock
    }

    /// Returns the identity in a data directory; nil when it holds no member. Changes nothing and takes no lock, so
    /// that a mismatch can be refused before anything is touched.
    public static func storedIdentity(dataDirectory: String) throws -> MemberIdentity? {
        let path = dataDirectory + "/member/identity"
        return Files.exists(path) ? try MemberIdentity(contentsOf: path) : nil
    }

    /// Opens what is stored, or makes a new member's storage under `newIdentity`. An identity that is already
    /// stored stays; whether it is the right one is the caller's question, answered by `storedIdentity` before or
    /// `identity` after. A refused open leaves the files as they were.
    ///
    /// - Parameters:
    ///   - initialConfiguration: what a new member's state begins with at index 0.
    ///   - walDirectory: where the log is, if not in the data directory.
    ///   - durability: of the log; `.unsynced` is for tests that must lose data.
    ///   - logFileSize: of each file of the log, in bytes: for tests that need many small ones.
    ///   - checks: all but in the tests of the checks.
    package static func open(
        dataDirectory: String, walDirectory: String? = nil, newIdentity: MemberIdentity,
        initialConfiguration: ConfState = ConfState(), durability: RaftLog.Durability = .synced,
        logFileSize: Int = RaftLog.segmentSize, checks: StorageChecks = .all
    ) throws -> (MemberStorage, MemberRecovery) {
        let places = MemberPlaces(dataDirectory: dataDirectory, walDirectory: walDirectory)
        try places.refuseForeignData()
        try places.refuseForeignLogOfNewMember()
        try Files.makeDirectory(places.member)
        let lock = try DirectoryLock(places.lock, of: dataDirectory)
        let stored = try storedIdentity(dataDirectory: dataDirectory)
        let witness = try places.log.witness()
        let state = try StateDirectory.live(in: places.states)
        let stateCopy = StateDirectory.copyPath(of: state)
        let reading = try LogReading(places.log, checks: checks)
        let inspection = try DatabaseOpening.inspect(state, copyPath: stateCopy, scans: checks.contains(.scan))
        if let stored {
            try places.refuseIfMissing(log: reading, witness, state: inspection, state)
            try places.refuseForeignLog(reading.recovered, of: stored)
        } else if reading.isNew {
            try places.log.refuseIfMissed(witness)
        }
        var recovered = reading.recovered
        recovered.notices = try reading.notices(comparedWith: witness)

        let log = RaftLog(places.log, reading, durability: durability, segmentSize: logFileSize)
        let opening = try DatabaseOpening(state, copyPath: stateCopy, inspection)
        let states: StateDirectory
        let applied: AppliedMark
        do {
            (states, applied) = try read(
                places, opening, log, &recovered, stored: stored, newIdentity: newIdentity,
                initialConfiguration: initialConfiguration, checks: checks)
        } catch {
            opening.takeBack()
            throw error
        }
        // From here on a failure leaves the state's copy, and the next opening begins with it.
        recovered.notices = try log.begin() + opening.finish() + recovered.notices
        try states.removeLeftovers()
        if Files.exists(places.eraseOrder) {
            recovered.entries.removeAll { $0.index <= applied.index }
            recovered.base = (applied.index, applied.term)
            try log.erase(upTo: applied.index, keeping: recovered.entries)
            try Files.remove(places.eraseOrder)
        }
        // Write the identity file last, after the log and the state are durable, because it marks the member as created.
        let identity = stored ?? newIdentity
        if stored == nil {
            for directory in [places.log.records, places.states] { try Files.syncNames(of: directory) }
            try Files.replace(places.identity, with: identity.encoded)
        }
        return (
            MemberStorage(identity: identity, log: log, states: states, lock: lock),
            MemberRecovery(isNew: stored == nil, log: recovered, applied: applied)
        )
    }

    /// Reads the state and checks it against the log. For a new member it initialises both. The log is written only after
    /// all checks have passed.
    private static func read(
        _ places: MemberPlaces, _ opening: DatabaseOpening, _ log: RaftLog, _ recovered: inout RecoveredLog,
        stored: MemberIdentity?, newIdentity: MemberIdentity, initialConfiguration: ConfState, checks: StorageChecks
    ) throws -> (StateDirectory, AppliedMark) {
        let states = try StateDirectory(opened: opening)
        if stored == nil {
            // An interrupted creation leaves an empty log and state. Data without an identity file belongs to some member,
            // so refuse to overwrite it.
            guard recovered.last == (.zero, .zero), recovered.hardState == HardState(),
                try states.files.applied().index == .zero
            else { throw places.missingIdentity() }
            let state = try StateDatabase(states.files)
            try state.commit(applied: .zero, term: .zero, configuration: initialConfiguration)
            try state.flush()
            try log.setMetadata(newIdentity.encoded)
        } else if try states.files.isBlank() {
            throw places.missingState(opening.path)
        }
        let applied = try states.files.applied()
        if checks.contains(.reconciliation) {
            if try !leads(recovered, to: states.files, applied: applied) {
                try log.reset(toSnapshot: applied.index, term: applied.term)
                recovered.base = (applied.index, applied.term)
                recovered.entries = []
            }
            recovered.settleCommitIndex(applied: applied.index)
        }
        return (states, applied)
    }

    /// Checks log and state against each other. False if the state is a snapshot that the log does not lead to: its
    /// installation was interrupted before the log was reset.
    static func leads(_ recovered: RecoveredLog, to state: StateFiles, applied: AppliedMark) throws -> Bool {
        let base = recovered.base
        guard base.index <= applied.index else {
            throw StorageError(
                .missingEntries, state.path,
                "the state in \(state.path) is too old: it is applied up to index \(applied.index.rawValue), but the log was "
                    + "trimmed up to \(base.index.rawValue), which the state once held; \(StorageError.adviceAfterLoss)"
            )
        }
        let held = recovered.term(at: applied.index)
        if held == applied.term { return true }
        // Entries are applied after they are in the log, so only a snapshot brings a state that the log does not lead
        // to.
        guard try state.installed() == applied else {
            let found =
                held.map { "has term \($0.rawValue) there" } ?? "ends at index \(recovered.last.index.rawValue)"
            throw StorageError(
                .missingEntries, state.path,
                "acknowledged entries are missing from the log: the state in \(state.path) is applied up to index "
                    + "\(applied.index.rawValue) of term \(applied.term.rawValue), but the log \(found). This member must "
                    + "not vote: \(StorageError.adviceAfterLoss)")
        }
        return false
    }
}

extension RecoveredLog {
    /// Raises the commit index to the applied index, since applied entries are committed. A commit index past the log's end
    /// falls back to the applied index: it may belong to a snapshot that was never installed, and proves nothing about the
    /// entries in this log. Raft learns the true value again.
    mutating func settleCommitIndex(applied: LogIndex) {
        hardState.commit = hardState.commit <= last.index ? max(applied, hardState.commit) : applied
    }

    /// The term of an entry, or of the base; nil for an index the log does not hold.
    package func term(at index: LogIndex) -> Term? {
        if index == base.index { return base.term }
        guard index > base.index, index <= last.index else { return nil }
        return entries[Int(index.rawValue - base.index.rawValue) - 1].term
    }
}
