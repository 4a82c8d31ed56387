/// Why a queue refused an operation.
public struct QueueError: Error, Hashable, Sendable, CustomStringConvertible {
    public enum Kind: Sendable {
        case invalid, tooLarge, notFound
        /// A limit is reached until somebody acknowledges or deletes something.
        case full
        /// The claim has ended, and the message is another worker's, waits for one, or was given up.
        case claimLost
        /// A key of the queue was changed by something else.
        case damaged
    }

    public var kind: Kind
    /// Says what happened, and what to do.
    public var description: String

    public init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    init(damaged key: String) {
        self.init(.damaged, "the key \(key) is missing or is no record of a queue; repair it, or delete the queue")
    }
}
