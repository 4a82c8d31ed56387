/// Says when and where the volumes of a component's instances are backed up. A change of it restarts nothing.
public struct BackupSpecification: Record {
    /// A volume that is backed up.
    public struct Volume: Record {
        public var name: String
        /// The volume into which ``BackupSpecification/before`` writes a consistent copy, which is read in its place.
        public var copy: String?

        public init(name: String, copy: String? = nil) {
            self.name = name
            self.copy = copy
        }
    }

    /// The units of ``keep``, as restic's `forget` has them.
    public static let periods = ["last", "hourly", "daily", "weekly", "monthly", "yearly"]

    /// The value of ``to`` for the cluster's own bucket, which needs neither a password nor keys.
    public static let offsite = "offsite"

    package static let mostFormerComponents = 4

    /// A ``CronExpression``.
    public var schedule: String
    /// A zone of tzdata; nil for UTC.
    public var timeZone: String?
    /// `node:NAME`, `s3:URL` or ``offsite``. Each instance has a repository of its own there.
    public var to: String
    /// The names of stored secrets: the repository's password, and the keys for S3.
    public var password: String
    public var accessKey: String?
    public var secretKey: String?
    public var region: String?
    /// A command that runs in the instance first, and must end with 0.
    public var before: [String]?
    /// The limit of each step: the command, the upload, the pruning and the check.
    public var timeoutMilliseconds: Int64 = 6 * 3_600_000
    /// For each of the ``periods``, how many of them keep their newest backup.
    public var keep = ["last": 3, "daily": 7, "weekly": 4, "monthly": 6]
    /// The percentage of the repository's data that is read back after each backup.
    public var verify = 10
    /// nil for all volumes.
    public var volumes: [Volume]?
    /// No file has it: the cluster has added it, because it backs up without being asked; nil for false.
    public var isAutomatic: Bool?
    /// `to: auto`. It is left out if the cluster has no bucket, and no revision has this mark.
    public var isOptional: Bool?
    /// The components that have backed these volumes up before a renaming, the latest first. Their repositories are only read.
    public var formerComponents: [String]?

    public init(schedule: String, to: String, password: String) {
        self.schedule = schedule
        self.to = to
        self.password = password
    }

    /// The node that holds the repositories; nil for S3.
    public var holder: String? { Self.holder(of: to) }

    /// Whether a voter passes the repository's files on to the cluster's bucket.
    public var isOffsite: Bool { to == Self.offsite }
    /// Whether restic itself calls a bucket.
    public var callsOut: Bool { holder == nil && !isOffsite }

    /// Returns the node that a value of ``to`` names; nil for S3.
    package static func holder(of place: String) -> String? {
        place.hasPrefix("node:") ? String(place.dropFirst("node:".count)) : nil
    }

    /// Whether a text is `s3:http://HOST/BUCKET` or the same with https, perhaps with a prefix, and has no credentials.
    public static func isBucket(_ text: String) -> Bool {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count >= 4, parts[0] == "s3:http:" || parts[0] == "s3:https:", parts[1].isEmpty else {
            return false
        }
        return text.utf8.count <= 512 && String(parts[2]).consists(ofLettersDigitsAnd: ".-:[]")
            && parts[3...].allSatisfy { String($0).consists(ofLettersDigitsAnd: "._-") && !$0.hasPrefix(".") }
    }
}
