import AgentCore
import ComponentFiles
import Glibc
import Isolation
import LaunchModel
import LocalNode

/// The checks before and after a restore. They block.
enum RestoreChecks {
    private static let mostDumps = 100
    private static let mostFolders = 2
    /// An older file was not written for this backup, and may be anybody's upload.
    private static let freshSeconds: Int64 = 60

    /// Throws if so many more bytes would make a disk count as filling. A drill must not take production's space.
    static func requireSpace(for needed: Int64, at path: String) throws {
        guard try !leaves(.filling, after: needed, at: path) else { return }
        throw CopyRestoreFailure(
            fault: .noSpace,
            description: "the data needs \(needed >> 20) MiB, which would fill the disk; free space on this node")
    }

    /// Whether a disk keeps a reserve after so many more bytes.
    static func leaves(_ reserve: DiskSpace.Reserve, after needed: Int64, at path: String) throws -> Bool {
        var disk = statvfs()
        guard statvfs(path, &disk) == 0 else { throw AgentError(cannot: "measure", path) }
        func bytes(_ blocks: UInt) -> Int64 { Int64(clamping: UInt128(blocks) * UInt128(disk.f_frsize)) }
        let free = bytes(disk.f_bavail)
        let rest: Int64 = free - max(0, needed)
        let after = DiskSpace(path: path, bytes: (rest, bytes(disk.f_blocks)), inodes: (0, 0))
        return DiskSpace.fullDisk(among: [after], after: nil, below: reserve) == nil
    }

    /// Counts a restored volume, and throws if a fresh dump in it is cut short.
    ///
    /// - Parameter stage: it has the folder `data`, and no run can reach it yet.
    static func inspect(_ stage: String, of volume: String, savedAt time: Timestamp) throws -> FolderSize {
        let data = try ComponentFile(stage, "data")
        let since = Int(time.milliseconds / 1_000 - freshSeconds)
        for path in try data.largestFiles(mostDumps, modifiedSince: since, withinFolders: mostFolders) {
            guard let complaint = complaint(about: "data/\(path)", in: stage) else { continue }
            throw CopyRestoreFailure(
                fault: .truncated,
                description: "the file \(path.printable(limit: 200)) in the backup of \(volume) is cut short: it "
                    + "\(complaint); let `before` fail when its dump does, and back up again")
        }
        return try FolderSize(counting: data)
    }

    /// Has SQLite read each restored database, and throws for a damaged one. Returns why one could not be read.
    ///
    /// Unlike the other checks it does not block.
    static func openDatabases(in stage: String, of volume: String, under limits: ToolLimits) async throws -> String? {
        let paths: [String] = try await blocking { try ComponentFile(stage, "data").databases() }
        let sqlite = SQLiteTool(folder: "\(stage)/data", limits: limits, timeout: .seconds(3_600))
        var unchecked: String?
        for path in paths {
            let subject = "the database \(path.printable(limit: 200)) in the backup of \(volume)"
            let verdict = await sqlite.check(path)
            try Task.checkCancellation()
            switch verdict {
            case .whole: continue
            case .unopened(let reason): unchecked = "\(subject) could not be opened: \(reason.printable(limit: 200))"
            case .damaged(let reason):
                throw CopyRestoreFailure(
                    fault: .damaged,
                    description: "\(subject) is damaged (\(reason.printable(limit: 200))); check the one in use, and "
                        + "back up again")
            }
        }
        return unchecked
    }

    private static func complaint(about path: String, in stage: String) -> String? {
        guard let file = try? ComponentFile(stage, path), let ends = file.ends(DumpCheck.edgeBytes) else { return nil }
        if DumpCheck.isEmptyDump(named: path, tail: ends.tail, length: Int64(file.status.st_size)) { return "is empty" }
        let hasJournal = DumpCheck.journalSuffixes.contains { (try? ComponentFile(stage, path + $0)) != nil }
        return DumpCheck.complaint(
            head: ends.head, tail: ends.tail, length: Int64(file.status.st_size), hasJournal: hasJournal)
    }
}
