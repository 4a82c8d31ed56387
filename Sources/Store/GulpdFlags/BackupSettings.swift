/// The schedule by which a member writes snapshots into a folder.
public struct BackupSettings: Hashable, Sendable {
    /// The folder, which is made if it is missing.
    public var directory: String
    /// The time from the start of one backup to the start of the next.
    public var intervalSeconds: Int
    /// The number of backups that stay; 0 keeps all.
    public var keptCount: Int
    /// `s3:URL`, to which the agent copies the backups; nil for nowhere.
    public var bucket: String?

    static let flags: [Flag] = [
        Flag("backup-dir", .text, "", "Write a snapshot into this folder at intervals. Default: no backups."),
        Flag("backup-interval", .duration, "1h", "Time between two backups."),
        Flag("backup-keep", .unsigned, "24", "How many of its own backups the member keeps; 0 keeps all."),
        Flag("backup-to", .text, "", "Also copy them to s3:https://HOST/BUCKET by restic. It needs --agent."),
    ]

    /// Returns nil if no backups are asked for.
    init?(_ settings: Settings, runsMember: Bool) throws(ConfigurationError) {
        directory = settings.text("backup-dir")
        intervalSeconds = Int(settings.duration("backup-interval") / 1_000_000_000)
        keptCount = try settings.integer("backup-keep")
        bucket = settings.text("backup-to").isEmpty ? nil : settings.text("backup-to")
        guard !directory.isEmpty else {
            for flag in Self.flags where !flag.isDefault(settings.text(flag.name)) {
                throw ConfigurationError("--\(flag.name) makes no backups without --backup-dir; name a folder")
            }
            return nil
        }
        guard runsMember else {
            throw ConfigurationError("--backup-dir needs a member, and --agent-endpoints runs none; set it on a member")
        }
        guard intervalSeconds >= 1 else {
            throw ConfigurationError(
                "--backup-interval must be at least 1s (set to \(settings.text("backup-interval")))")
        }
    }
}
