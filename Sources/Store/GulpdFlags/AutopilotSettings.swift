/// The settings of self-repair: see docs/store/self-repair.md.
public struct AutopilotSettings: Hashable, Sendable {
    /// Whether this gulpd repairs as a leader, offers itself as a proxy, and lets itself be rebuilt.
    public var isOn = true
    /// The silence after which a voter is replaced.
    public var deadAfter = Duration.seconds(600)
    /// The zone of this machine, if it has one.
    public var zone: String?

    /// The defaults of the flags.
    public init() {}

    static let flags: [Flag] = [
        Flag(
            "autopilot", .boolean, "true",
            "Replace dead voters with proxies, and rebuild damaged members. On by default."),
        Flag(
            "autopilot-dead-after", .duration, "10m",
            "How long a voter may be silent before it is replaced; at least 3s."),
        Flag("autopilot-zone", .text, "", "The zone of this machine, to spread the voters. Default: --agent-zone."),
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        isOn = settings.isOn("autopilot")
        deadAfter = .nanoseconds(settings.duration("autopilot-dead-after"))
        zone = ["autopilot-zone", "agent-zone"].map(settings.text).first { !$0.isEmpty }
        if deadAfter < .seconds(3), let value = settings["autopilot-dead-after"] {
            throw Settings.invalid(
                "autopilot-dead-after", value.text, value.source,
                "write 3s or more; --autopilot=false switches self-repair off")
        }
    }
}
