/// How a leader sends its state to followers that are far behind.
public struct CatchUpSettings: Hashable, Sendable {
    /// The limit for all followers together; nil for none. The default is about a quarter of a gigabit link.
    public var bytesPerSecond: Int? = 32 << 20
    /// Whether the limit was given. The default limit holds only while clients keep the leader busy.
    public var isFixed = false

    public init() {}

    private static let name = "catch-up-bytes-per-second"
    /// At a lower rate, the pause before a large record could look like a stalled connection.
    private static let lowestRate = 1 << 20

    static let flags = [
        Flag(
            name, .unsigned, "33554432",
            "How fast a leader sends its state to followers that are far behind: at least 1048576, or 0 for no limit. "
                + "Without this flag, the default holds only while clients keep the leader busy.")
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        let rate = try settings.integer(Self.name)
        guard rate == 0 || rate >= Self.lowestRate else {
            throw ConfigurationError(
                "--\(Self.name) is \(rate); give at least \(Self.lowestRate) (1 MiB a second), or 0 for no limit")
        }
        bytesPerSecond = rate == 0 ? nil : rate
        isFixed = settings[Self.name] != nil
    }
}
