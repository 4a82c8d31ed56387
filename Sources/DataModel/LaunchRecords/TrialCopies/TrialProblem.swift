/// Says why a trial has not ended as checked. Code reads the kind, and people read the text.
public struct TrialProblem: Record, Error {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        // No copy was made.
        case notCopyable = "not-copyable"
        case noBackup = "no-backup"
        case tooLarge = "too-large"
        case upgradeNeeded = "upgrade-needed"

        // The capacity was lacking.
        case noRoom = "no-room"
        case gaveWay = "gave-way"

        // The data was restored, and not checked.
        case noCheck = "no-check"
        case emptyBackup = "empty-backup"
        /// Each instance that has failed had a call refused by the isolation rules.
        case isolation

        // The trial has failed.
        case restoreFailed = "restore-failed"
        case truncated
        /// Far fewer files or bytes were restored than the volume had.
        case incomplete
        /// Nearly all of the instance's data is outside its backup.
        case wrongFolder = "wrong-folder"
        case unhealthy
        case commandFailed = "command-failed"
        case updateFailed = "update-failed"
        case timedOut = "timed-out"

        // The trial was called off.
        case cancelled
        /// An assembly was changed or destroyed before it was copied.
        case changed
        case other

        /// A later release may add kinds.
        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    public var kind: Kind
    /// The finding and the next step, with the names of the originals.
    public var text: String
    public var component: String?
    /// The last lines of the failed run or command; at most 20.
    public var lastLines: [String]?

    public init(_ kind: Kind, _ text: String, component: String? = nil) {
        self.kind = kind
        self.text = text
        self.component = component
    }
}
