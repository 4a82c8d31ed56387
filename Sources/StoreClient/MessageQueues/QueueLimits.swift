/// The limits of one queue. They keep a runaway publisher from filling the store.
public struct QueueLimits: Sendable {
    /// The size of a message.
    public var messageBytes = 256 << 10
    /// The number of messages, including given-up ones.
    public var messages: Int64 = 100_000
    /// The sum of their sizes.
    public var bytes: Int64 = 64 << 20
    /// This many of the newest messages stay for readers after all groups have acknowledged them, if there is space.
    public var retained: Int64 = 1_000

    public init() {}

    static let groups = 32
    static let idBytes = 200
    static let reasonBytes = 1_000
    /// The most messages in one transaction, which has at most 128 operations, or in one answer.
    static let batch: Int64 = 100
}
