/// A node's observations of one trial. It has no text, because the node's record is not sealed.
public struct TrialObservation: Record {
    /// Says why the volumes of an instance cannot be filled. Its report has the details.
    public enum RestoreFault: String, Codable, Sendable, CaseIterable {
        /// The data would fill the node's disk.
        case noSpace = "no-space"
        /// A dump or a database file in the backup is cut short.
        case truncated
        /// SQLite finds a fault in a database of the backup.
        case damaged
        /// The repository does not give the backup.
        case unreadable

        /// A later release may add cases.
        public init(from decoder: any Decoder) throws {
            self = Self(rawValue: try String(from: decoder)) ?? .unreadable
        }
    }

    /// By the instance's name; nil for none.
    public var restoreFaults: [String: RestoreFault]?
    /// The instances of which the isolation rules have refused a call, sorted; nil for none.
    public var refusedCallers: [InstanceID]?
    /// The instances whose image has a `HEALTHCHECK` that counts, sorted; nil for none.
    public var imageChecks: [InstanceID]?
    /// Another program has deleted or changed the isolation rules, and the agent had to restore them; nil for false.
    public var hasLostWalls: Bool?

    public init() {}
}
