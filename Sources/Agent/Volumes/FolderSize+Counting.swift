import ComponentFiles
import LaunchModel

/// The counts that a drill compares. docs/contributing/decisions/trial-copies.md gives the reasons.
extension FolderSize {
    private static let logNames: Set<String> = ["pg_wal", "#innodb_redo", "ibtmp1"]

    /// Counts the files below a folder. It blocks.
    init(counting folder: ComponentFile) throws {
        let size = try folder.size(skipping: Self.isLog)
        self.init(files: size.files, bytes: size.bytes)
    }

    /// Whether a file or a folder is the log of a known database. That is large, and a consistent copy has little of it.
    static func isLog(_ name: String) -> Bool {
        if logNames.contains(name) || name.hasSuffix("-wal") || name.hasSuffix(".incr.aof") { return true }
        if name.hasPrefix("ib_logfile") || name.hasPrefix("binlog.") { return true }
        guard let dot = name.lastIndex(of: "."), name[..<dot].hasSuffix("-bin") else { return false }
        return name[dot...].dropFirst().first?.isNumber == true
    }

    /// Returns the smaller figures of two counts.
    func limited(to other: FolderSize) -> FolderSize {
        FolderSize(files: min(files, other.files), bytes: min(bytes, other.bytes))
    }

    mutating func add(_ other: FolderSize) {
        files += other.files
        bytes += other.bytes
    }
}
