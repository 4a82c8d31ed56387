import Glibc

/// Makes a member's data beside its place and then moves it there, so that it appears whole or not at all.
///
/// The work is done inside the data directory and the log's directory, because each may be a file system of its own.
package struct StagedMember {
    private static let stageName = "unfinished-restore"
    /// A file system's own directory, and the directory of the agent, whose components outlive a restore.
    private static let toleratedNames = ["lost+found", "agent"]

    private let target: MemberPlaces
    private let stage: String
    private let logStage: String?

    /// Refuses directories that are in use. It writes nothing.
    package init(dataDirectory: String, walDirectory: String?) throws {
        try Self.refuseUsed(dataDirectory, flag: "data-dir")
        if let walDirectory { try Self.refuseUsed(walDirectory, flag: "wal-dir") }
        target = MemberPlaces(dataDirectory: dataDirectory, walDirectory: walDirectory)
        stage = dataDirectory + "/" + Self.stageName
        logStage = walDirectory.map { $0 + "/" + Self.stageName + "-log" }
    }

    private static func refuseUsed(_ directory: String, flag: String) throws {
        guard Files.exists(directory),
            let name = try Files.list(directory).first(where: { !toleratedNames.contains($0) })
        else { return }
        let advice =
            name.hasPrefix(stageName)
            ? "delete that unless a restore is still running" : "move that away, or name another --\(flag)"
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
        let state = try StateDirectory.live(in: staged.states)
        for name in try Files.list(state) { try Files.sync(state + "/" + name) }
        try Files.sync(state)
        // A rename never replaces a directory that holds something. The log goes first: after a crash between the two
        // renames, a member refuses the log that has no identity.
        if logStage != nil { try Files.move(staged.log.records, to: target.log.records) }
        do {
            try Files.move(staged.member, to: target.member)
        } catch {
            if logStage != nil, Files.exists(staged.member) { temporary.append(target.log.records) }
            throw error
        }
    }
}
