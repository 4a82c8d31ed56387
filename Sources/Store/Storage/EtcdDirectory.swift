import Glibc

/// A data directory in etcd's layout, and its replacement by a member's data.
///
///     1. build   member/conversion-unfinished/member  a crash: the next start builds it again
///     2. rename  member/conversion-unfinished → conversion-finished
///     3. rename  member → set-aside/etcd/member       from here on the next start only finishes the renames
///     4. rename  conversion-finished/member → member
///     5. rename  set-aside/etcd → member/set-aside/etcd, in a plain member's directory: see ``DataDirectory``
///
/// The long first step works inside `member`, so a script that deletes `member` and restores again finds nothing left.
/// etcd's files are only read and renamed. Until step 3 etcd may run on them, so nothing that was built counts yet.
package final class EtcdDirectory {
    private static let logStageName = "conversion-log"

    package let path: String
    private let walDirectory: String?
    private let places: MemberPlaces
    private var locks: [Int32] = []

    private var unfinished: String { places.member + "/conversion-unfinished" }
    private var finished: String { path + "/conversion-finished" }

    /// Locks the directory against other conversions, and its database against etcd and etcdutl.
    /// - Returns: nil if there is nothing to convert or to finish.
    package init?(_ path: String, walDirectory: String?) throws {
        self.path = path
        self.walDirectory = walDirectory
        places = MemberPlaces(dataDirectory: path, walDirectory: walDirectory)
        guard places.holdsEtcdData || Files.exists(finished) else { return nil }
        for file in [path, databasePath].filter(Files.exists) {
            let descriptor = open(file, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw Files.error("open", file) }
            locks.append(descriptor)
            guard flock(descriptor, LOCK_EX | LOCK_NB) != 0 else { continue }
            guard errno == EWOULDBLOCK else { throw Files.error("lock", file) }
            throw StorageError(
                .locked, path,
                "the data directory \(path) is in use by etcd, etcdutl or another gulpd; stop that process, or give "
                    + "this one another --data-dir")
        }
    }

    deinit { for descriptor in locks { close(descriptor) } }

    /// False if only ``finish()`` is left to do.
    package var holdsEtcdData: Bool { places.holdsEtcdData }

    package var databasePath: String { places.member + "/snap/db" }

    /// Returns the paths of etcd's log files: for each directory that has any, in their order.
    package func logFiles() throws -> [[String]] {
        try [walDirectory, places.member + "/wal"].compactMap(\.self).filter(Files.exists).map { directory in
            try Files.list(directory).filter { $0.hasSuffix(".wal") }.map { directory + "/" + $0 }
        }.filter { !$0.isEmpty }
    }

    /// Reads the beginning of one of ``logFiles()``.
    package func readLog(_ file: String, upTo limit: Int) throws -> [UInt8] { try Files.read(file, upTo: limit) }

    /// Lets `fill` write into new storage, and moves etcd's files out of the way. ``finish()`` must follow.
    /// - Parameter fill: must flush the state and keep no reference to the storage.
    /// - Returns: the directory that keeps etcd's files.
    package func build(_ identity: MemberIdentity, fill: (MemberStorage) throws -> Void) throws -> String {
        guard !Files.exists(places.log.records) else {
            throw StorageError(
                .system, places.log.directory,
                "\(places.log.records) is the log of an earlier member; move it away, or name another --wal-dir")
        }
        let logStage = try logStage()
        try discardStages(log: logStage)
        do {
            try fill(MemberStorage.open(dataDirectory: unfinished, walDirectory: logStage, newIdentity: identity).0)
            try MemberPlaces(dataDirectory: unfinished, walDirectory: logStage).syncState()
        } catch {
            try? discardStages(log: logStage)
            throw error
        }
        try Files.move(unfinished, to: finished)
        try Files.sync(places.member)
        return try DataDirectory(path, walDirectory: nil).setMemberAside(as: "etcd")
    }

    /// Moves the finished data to its place. Calling it again finishes an interrupted call.
    package func finish() throws {
        let staged = MemberPlaces(dataDirectory: finished, walDirectory: nil)
        // An older program may have made a member here since. That one stays, and so does etcd's original.
        if Files.exists(staged.member), !Files.exists(places.member) {
            try finishLog(of: staged)
            try Files.move(staged.member, to: places.member)
        }
        try Files.remove(finished)
        // The member's data is complete, so ignore a failure here. The member's start repeats this call and reports its
        // error.
        try? DataDirectory(path, walDirectory: nil).arrangeAroundMember()
    }

    private func finishLog(of staged: MemberPlaces) throws {
        guard let walDirectory else {
            if Files.exists(staged.log.records) { return }
            throw StorageError(
                .system, path, "the conversion of \(path) was begun with --wal-dir; give that flag again to finish it")
        }
        let stage = LogFiles(walDirectory + "/" + Self.logStageName)
        if Files.exists(stage.records), !Files.exists(places.log.records) {
            try Files.move(stage.records, to: places.log.records)
        }
        guard Files.exists(stage.directory) else { return }
        try Files.remove(stage.directory)
        try Files.sync(walDirectory)
    }

    /// The log is built on its own disk. A log inside `member` is built inside the new `member`, and moves with it.
    private func logStage() throws -> String? {
        guard let walDirectory else { return nil }
        try Files.makeDirectory(walDirectory)
        let (log, member) = (try Files.absolute(walDirectory), try Files.absolute(places.member))
        guard log.hasPrefix(member + "/") else { return walDirectory + "/" + Self.logStageName }
        return unfinished + "/member" + log.dropFirst(member.count)
    }

    private func discardStages(log: String?) throws {
        // Releases up to 0.5 built it there.
        try Files.remove(path + "/conversion-unfinished")
        try Files.remove(unfinished)
        // The rename comes first, because a half-removed stage must not count as finished.
        if Files.exists(finished) { try Files.move(finished, to: unfinished) }
        try Files.remove(unfinished)
        if let log { try Files.remove(log) }
    }
}
