import Glibc
import Snapshots
import Storage

/// The backups of one member in a folder, which may hold any other files.
struct BackupFolder {
    /// The space that a backup leaves on the member's own disk, because a full disk stops the member.
    private static let reservedBytes = 256 << 20

    let path: String
    /// The member ends if the disk of one of these fills up.
    let memberDirectories: [String]
    /// The beginning of the names of this member's files.
    let prefix: String

    func path(of backup: Backup) -> String { path + "/" + prefix + backup.name }

    func list() throws -> [Backup] {
        try Files.makeDirectory(path)
        return try Files.list(path).filter { $0.hasPrefix(prefix) }
            .compactMap { Backup(name: $0.dropFirst(prefix.count)) }
    }

    /// Writes a backup and reads it back with all checks of a restore.
    ///
    /// - Parameter checked: gets the figures of the file.
    func write(
        _ source: SnapshotSource<StateReader>, time: Int, checked: (SnapshotSummary) -> Void = { _ in },
        checkCancellation: @escaping () throws -> Void
    ) throws -> Backup {
        let backup = Backup(time: time, revision: source.revision)
        let file = try PartialSnapshot(at: path + "/" + prefix + "next.part", for: path(of: backup))
        try source.write(checkCancellation: checkCancellation) { part, remainingBytes in
            if file.writtenBytes == 0 { try checkRoom(for: part.count + remainingBytes) }
            try file.append(part)
        }
        try file.publish { path in
            let written = try SnapshotFile(path, checkCancellation: checkCancellation)
            let summary = try written.check()
            guard written.hasChecksum, max(1, summary.revision) == source.revision else {
                throw SnapshotError("\(path) does not hold what was written; check its disk")
            }
            checked(summary)
        }
        return backup
    }

    func delete(_ backup: Backup) throws {
        let file = path(of: backup)
        guard unlink(file) == 0 || errno == ENOENT else { throw Files.error("delete the old backup", file) }
    }

    private func checkRoom(for bytes: Int) throws {
        var (folder, data, disk) = (stat(), stat(), statvfs())
        guard stat(path, &folder) == 0,
            memberDirectories.contains(where: { stat($0, &data) == 0 && data.st_dev == folder.st_dev }),
            statvfs(path, &disk) == 0, disk.f_blocks > 0
        else { return }
        let free = Int(clamping: disk.f_bavail &* disk.f_frsize)
        guard free < bytes + Self.reservedBytes else { return }
        throw SnapshotError(
            "the member's own disk has \(free) bytes free, the backup takes \(bytes), and \(Self.reservedBytes) must "
                + "stay for the member; free some space, or put --backup-dir on another disk")
    }
}
