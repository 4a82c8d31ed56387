import Raft

/// The paths of a member's files, and the errors for a directory that lacks one of them or holds another member's.
struct MemberPlaces {
    let dataDirectory: String
    let log: LogFiles

    init(dataDirectory: String, walDirectory: String?) {
        self.dataDirectory = dataDirectory
        log = LogFiles(walDirectory ?? dataDirectory + "/member/log", witness: dataDirectory + "/member/witness")
    }

    var member: String { dataDirectory + "/member" }
    var identity: String { member + "/identity" }
    var lock: String { member + "/lock" }
    /// While this file exists, an opening erases the log's applied entries.
    var eraseOrder: String { member + "/erase-log" }
    var states: String { member + "/state" }

    /// Whether the directory holds etcd's files. etcd also uses a folder `member`, and gulpd's `--wal-dir` may be
    /// `member/wal`, so only `member/snap` or a `.wal` file proves it.
    var holdsEtcdData: Bool {
        Files.exists(member + "/snap") || ((try? Files.list(member + "/wal")) ?? []).contains { $0.hasSuffix(".wal") }
    }

    /// Makes the files of a closed state durable.
    func syncState() throws {
        let state = try StateDirectory.live(in: states)
        for name in try Files.list(state) { try Files.sync(state + "/" + name) }
        try Files.sync(state)
    }

    func refuseForeignData() throws {
        guard holdsEtcdData else { return }
        throw StorageError(
            .unknownFormat, dataDirectory,
            "the data directory \(dataDirectory) holds the data of an etcd member, which this program does not read; "
                + "name another --data-dir, and bring the keys over by gulpctl snapshot import")
    }

    /// Refuses to make a directory for a new member whose log holds somebody's data.
    func refuseForeignLogOfNewMember() throws {
        guard !Files.exists(member), Files.exists(log.records) else { return }
        let found = try LogReading(log).recovered
        guard found.last == (.zero, .zero), found.hardState == HardState() else { throw missingIdentity() }
    }

    /// Refuses a member that has an identity but whose log or state is not there at all.
    func refuseIfMissing(
        log reading: LogReading, _ witness: LogFiles.Witness, state: DatabaseInspection, _ statePath: String
    ) throws {
        if reading.isNew {
            // If the log's folder exists and its witness note saw records, the log was lost. Otherwise it may only be under
            // another `--wal-dir`, so the error suggests that.
            if Files.exists(log.records) { try log.refuseIfMissed(witness) }
            throw StorageError(
                .missingEntries, log.directory,
                "the log of the member in \(dataDirectory) is missing, there is nothing in \(log.records); give the --wal-dir that it was made with. "
                    + "If it is lost, \(StorageError.adviceAfterLoss)", mayBeMisplaced: true
            )
        }
        if state.isNew { throw missingState(statePath) }
    }

    func refuseForeignLog(_ recovered: RecoveredLog, of stored: MemberIdentity) throws {
        guard recovered.metadata != stored.encoded else { return }
        throw StorageError(
            .missingEntries, log.directory,
            "the log in \(log.directory) is not that of the member in \(dataDirectory); give the --wal-dir that it was made with",
            mayBeMisplaced: true
        )
    }

    func missingState(_ path: String) -> StorageError {
        StorageError(
            .missingEntries, path,
            "the state of the member in \(dataDirectory) is not in \(path), where it was; \(StorageError.adviceAfterLoss)"
        )
    }

    func missingIdentity() -> StorageError {
        StorageError(
            .unknownFormat, dataDirectory,
            "the data directory \(dataDirectory) has no identity file, but its log (\(log.directory)) or its state holds data; "
                + "restore \(identity), or name another --data-dir (and --wal-dir)")
    }
}
