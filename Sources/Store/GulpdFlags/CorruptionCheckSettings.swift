/// When members compare the hashes of their data. Unlike in etcd, all checks are on by default.
/// See docs/store/self-repair.md.
public struct CorruptionCheckSettings: Hashable, Sendable {
    /// Whether a member compares its data with its peers' when it starts.
    public var atStart = true
    /// Whether the members compare after compactions.
    public var afterCompactions = true
    /// The shortest pause between two checks after compactions.
    public var compactionInterval = Duration.seconds(60)
    /// The time between two periodic checks; nil for none.
    public var interval: Duration? = .seconds(3600)

    /// The defaults of the flags.
    public init() {}

    static let flags: [Flag] = [
        Flag("initial-corrupt-check", .boolean, "true", "Compare the data with the peers' at the start.")
            .onceExperimental,
        Flag("corrupt-check-time", .duration, "1h", "How often the members compare their data; 0 for never.")
            .onceExperimental,
        Flag("compact-hash-check-enabled", .boolean, "true", "Compare the members' data after compactions.")
            .onceExperimental,
        Flag("compact-hash-check-time", .duration, "1m", "The shortest pause between two checks after compactions.")
            .onceExperimental,
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        atStart = settings.isOn("initial-corrupt-check")
        afterCompactions = settings.isOn("compact-hash-check-enabled")
        compactionInterval = .nanoseconds(settings.duration("compact-hash-check-time"))
        guard compactionInterval > .zero else {
            throw ConfigurationError(
                "\(settings.spelling("compact-hash-check-time")) must be >0 "
                    + "(set to \(settings.text("compact-hash-check-time")))")
        }
        let nanoseconds = settings.duration("corrupt-check-time")
        guard nanoseconds >= 0 else {
            throw ConfigurationError("\(settings.spelling("corrupt-check-time")) is negative; write 0 for no checks")
        }
        interval = nanoseconds == 0 ? nil : .nanoseconds(nanoseconds)
    }
}
