import Glibc

/// Makes a member's data beside its place and then moves it there, so that it appears whole or not at all.
///
/// The work is done inside the data directory and the log's directory, because each may be a file system of its own.
package struct StagedMember {
    private static let stageName = "unfinished-restore"
    /// A file system's own directory, and what outlasts a member: see ``DataDirectory``. Components outlive a restore.
    private static let toleratedNames = ["lost+found", "agent", "credentials", "trust"] + DataDirectory.partNames
    /// A member's entries in the data directory and in the log's directory.
    private static let memberNames = ["member", "records"]

    private let target: MemberPlaces
    private let stage: String
    private let logStage: String?
    private let directory: DataDirectory
    private let setsMemberAside: Bool
    /// Keeps the member that gives way from starting meanwhile.
    private let lock: DirectoryLock?

    /// Refuses directories that are in use. It writes nothing.
    /// - Parameter setsMemberAside: accepts a stopped member, whose files move to `set-aside/` at the last moment.
    package init(dataDirectory: String, walDirectory: String?, setsMemberAside: Bool = false) throws {
        let tolerated = Self.toleratedNames + (setsMemberAside ? Self.memberNames : [])
        directory = DataDirectory(dataDirectory, walDirectory: walDirectory)
        let vacant = directory.isMemberFolderVacant ? ["member"] : []
        try Self.refuseUsed(dataDirectory, flag: "data-dir", except: tolerated + vacant)
        if let walDirectory { try Self.refuseUsed(walDirectory, flag: "wal-dir", except: tolerated) }
        target = MemberPlaces(dataDirectory: dataDirectory, walDirectory: walDirectory)
        self.setsMemberAside = setsMemberAside
        let needsLock = setsMemberAside && Files.exists(target.lock)
        lock = needsLock ? try DirectoryLock(existing: target.lock, of: dataDirectory) : nil
        stage = dataDirectory + "/" + Self.stageName
        logStage = walDirectory.map { $0 + "/" + Self.stageName + "-log" }
    }

    private static func refuseUsed(_ directory: String, flag: String, except tolerated: [String]) throws {
        guard Files.exists(directory),
            let name = try Files.list(directory).first(where: { !tolerated.contains($0) })
        else { return }
        let advice =
            if name.hasPrefix(stageName) {
                "delete that unless a restore is still running"
            } else if memberNames.contains(name) {
                "stop that member and add --set-aside, which keeps its files in set-aside/, or name another --\(flag)"
            } else {
                "name another --\(flag)"
            }
        throw StorageError(.system, directory, "\(flag) \"\(directory)\" not empty: it holds \(name); \(advice)")
    }

    /// Lets `fill` write into new storage, and installs that. A failure removes all that was made.
    /// - Parameter fill: must flush the state and keep no reference to the storage.
    package func create(_ identity: MemberIdentity, fill: (MemberStorage) throws -> Void) throws {
        var newParents: [String] = []
        var temporary: [String] = []
        defer {
            for path in temporary { try? Files.remove(path) }
            // This removes only empty directories, so it does nothing after a success.
            for path in newParents { rmdir(path) }
        }
        for path in [stage, logStage].compactMap(\.self) {
            let parent = Files.parent(of: path)
            let ancestors = sequence(first: parent) { $0 == "." || $0 == "/" ? nil : Files.parent(of: $0) }
            newParents = Array(ancestors.prefix { !Files.exists($0) }) + newParents
            try Files.makeDirectory(parent)
            // This fails for the second of two restores into one directory.
            guard mkdir(path, 0o700) == 0 else { throw Files.error("make the directory", path) }
            temporary.append(path)
        }
        try fill(MemberStorage.open(dataDirectory: stage, walDirectory: logStage, newIdentity: identity).0)

        let staged = MemberPlaces(dataDirectory: stage, walDirectory: logStage)
        try staged.syncState()
        try directory.clearVacantMemberFolder()
        if setsMemberAside { _ = try directory.setMemberAside(as: "before-restore") }
        // A rename never replaces a directory that holds something. The log goes first: after a crash between the two
        // renames, a member refuses the log that has no identity.
        if logStage != nil { try Files.move(staged.log.records, to: target.log.records) }
        do {
            try Files.move(staged.member, to: target.member)
        } catch {
            if logStage != nil, Files.exists(staged.member) { temporary.append(target.log.records) }
            throw error
        }
        // The member's data is complete, so ignore a failure here. The member's start repeats this call and reports its
        // error.
        try? directory.arrangeAroundMember()
    }
}
