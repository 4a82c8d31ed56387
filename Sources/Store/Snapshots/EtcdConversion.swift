import Replica
import Storage

/// Turns a directory that `etcdutl snapshot restore` has made into a member's, and keeps etcd's files.
package enum EtcdConversion {
    /// The figures of a conversion.
    package struct Outcome: Sendable {
        package let clusterID: UInt64
        package let member: MemberID
        package let revision: Int64
        package let alarms: Int
        /// The directory that keeps etcd's files.
        package var original: String
    }

    /// Converts the directory if it is etcd's, or finishes an interrupted conversion. A refusal changes nothing.
    /// - Parameters:
    ///   - onBegin: is called before the work that takes as long as the database is large.
    ///   - checkCancellation: may throw to end that work.
    /// - Returns: nil if there was no database to read.
    package static func run(
        dataDirectory: String, walDirectory: String?, onBegin: () -> Void = {},
        checkCancellation: @escaping () throws -> Void = {}
    ) throws -> Outcome? {
        guard let directory = try EtcdDirectory(dataDirectory, walDirectory: walDirectory) else { return nil }
        var outcome: Outcome?
        if directory.holdsEtcdData {
            let log = try readLog(of: directory)
            onBegin()
            var restoration = Restoration(member: log.member, founders: log.founders)
            // etcdutl has checked the SHA-256 and cut it off.
            restoration.skipsChecksum = true
            var original = ""
            let file = try SnapshotFile(directory.databasePath, checkCancellation: checkCancellation)
            let (summary, cluster, revision) = try restoration.run(from: file) { identity, fill in
                original = try directory.build(identity, fill: fill)
            }
            outcome = Outcome(
                clusterID: cluster, member: log.member, revision: revision, alarms: summary.alarms, original: original)
        }
        try directory.finish()
        if let original = outcome?.original {
            outcome?.original = DataDirectory(dataDirectory, walDirectory: nil).presentPlace(ofSetAside: original)
        }
        return outcome
    }

    /// etcd may have run with or without `--wal-dir`, so the logs in both places must be untouched.
    private static func readLog(of directory: EtcdDirectory) throws -> RestoredLog {
        let logs = try directory.logFiles().map { files in
            guard files.count == 1, files[0].hasSuffix("/0000000000000000-0000000000000000.wal") else {
                throw error(.etcdHasRun, in: directory.path)
            }
            let bytes = try directory.readLog(files[0], upTo: RestoredLog.mostBytes)
            do { return try bytes.withUnsafeBytes { try RestoredLog($0) } } catch let refusal as RestoredLog.Refusal {
                throw error(refusal, in: directory.path)
            }
        }
        guard let log = logs.first else {
            throw SnapshotError(
                "the data directory \(directory.path) is etcd's, but its log is missing; give the --wal-dir that it was made "
                    + "with, or run the restore again into an empty directory")
        }
        return log
    }

    private static func error(_ refusal: RestoredLog.Refusal, in path: String) -> SnapshotError {
        let moving =
            "start etcd on it, stop the clients, run `etcdctl snapshot save`, restore that file into a new directory "
            + "(`etcdutl snapshot restore` or `gulpctl snapshot import`), and start gulpd there; see snapshots.md"
        let reason =
            switch refusal {
            case .etcdHasRun:
                "etcd has run on it, and its log may hold writes that its database lacks. To move, \(moving)"
            case .unfinished:
                "its restore did not finish, or etcd never had a leader there. Restore into an empty directory"
            case .damaged: "etcd's log is damaged. Restore the snapshot again into an empty directory"
            }
        return SnapshotError("the data directory \(path) is etcd's and was left as it is: \(reason)")
    }
}
