/// Says when a job runs. The job has an assignment only during a run.
public struct JobSchedule: Record {
    /// The rule for a due time at which the last run has not ended.
    public enum Overlap: String, Codable, Sendable, CaseIterable {
        case skip
        /// The run starts when the last one has ended.
        case wait
        /// The last run is stopped first.
        case replace
    }

    /// The rule for a run that cannot start within ``JobSchedule/lateAfterMilliseconds``.
    public enum Missed: String, Codable, Sendable, CaseIterable {
        /// It starts as soon as it can, unless a later due time has come.
        case run
        case skip
    }

    /// A ``CronExpression``.
    public var cron: String
    /// A zone of tzdata, such as `Europe/Berlin`; nil for UTC.
    public var timeZone: String?
    public var overlap = Overlap.skip
    public var missed = Missed.run
    /// A run is stopped after this time; nil for never.
    public var timeoutMilliseconds: Int64?

    /// A run counts as late this long after its due time. A change of the leading engine takes far less.
    public static let lateAfterMilliseconds: Int64 = 300_000
    /// The most scheduled jobs of one assembly, whose record holds their histories.
    public static let maximumJobs = 32

    public init(cron: String) { self.cron = cron }

    /// The expression with its zone, as in `0 3 * * * (UTC)`.
    public var timing: String { "\(cron) (\(timeZone ?? "UTC"))" }

    /// Whether a text is `UTC` or has the form `AREA/CITY`. Such a name is safe as a path below tzdata's folder.
    public static func isZoneName(_ name: String) -> Bool {
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
        // The folder `right` has zones that count leap seconds, which no clock here does.
        let hasAreas = parts.allSatisfy { $0.first?.isUppercase == true }
        return name == "UTC" || (isPlain && hasAreas && parts.count > 1 && name.utf8.count <= 64)
    }
}
