import TextParsing

/// The history that the cluster compacts automatically, by etcd's two rules.
public enum AutoCompaction: Hashable, Sendable {
    case off
    /// Compacts the history that is older than this.
    case periodic(nanoseconds: Int64)
    /// All but so many of the newest revisions.
    case revision(count: Int64)

    /// Keeps an hour of history. It applies if compaction is not configured and agents are registered, because agents write
    /// all the time.
    public static let ofPlatform = periodic(nanoseconds: 3_600_000_000_000)

    /// - Parameters:
    ///   - mode: `periodic` or `revision`.
    ///   - retention: a number of hours, or of revisions; or a duration such as `30m` for `periodic`.
    init(mode: String, retention: String) throws(ConfigurationError) {
        let number = try? GoSyntax.uint64(retention)
        switch mode {
        case "periodic":
            let hours = number.flatMap { Int64(exactly: $0) }?.multipliedReportingOverflow(by: 3_600_000_000_000)
            let nanoseconds =
                hours.flatMap { $0.overflow ? nil : $0.partialValue } ?? (try? GoDuration.nanoseconds(retention))
            guard let nanoseconds, nanoseconds >= 0 else {
                throw ConfigurationError(
                    "error parsing --auto-compaction-retention \"\(retention)\": give hours, or a duration like 30m")
            }
            self = nanoseconds == 0 ? .off : .periodic(nanoseconds: nanoseconds)
        case "revision":
            guard let count = number.flatMap({ Int64(exactly: $0) }) else {
                throw ConfigurationError(
                    "error parsing --auto-compaction-retention \"\(retention)\": with --auto-compaction-mode=revision "
                        + "it is how many revisions are kept")
            }
            self = count == 0 ? .off : .revision(count: count)
        default:
            throw ConfigurationError("unknown --auto-compaction-mode \"\(mode)\"; use periodic or revision")
        }
    }
}
