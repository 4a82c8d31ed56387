import EtcdClient

/// # MessageQueues: durable queues in the store
///
/// ```
/// let jobs = try MessageQueues(client, assembly: "shop").queue("jobs")
/// try await jobs.publish("paint the fence")
///
/// let workers = try jobs.group()
/// if let claim = try await workers.claim(wait: .seconds(30)) {
///     work(claim.message.body)
///     try await jobs.acknowledge(claim.receipt)
/// }
/// ```
///
/// A ``MessageQueue`` is a log of messages at the positions 1, 2, 3 … Anybody can read it from a position. Each
/// ``ConsumerGroup`` gets every message at least once, and its workers compete for them.
///
/// There is no broker. Each step is one transaction that compares what it was decided on, so any number of processes may
/// use a queue and die at any point. Waiting is a watch and writes nothing. ``QueueKeys`` shows the layout.
///
/// Methods throw ``QueueError``, `EtcdError` or `CancellationError`.
public struct MessageQueues: Sendable {
    private let client: EtcdClient
    private let prefix: String
    private let limits: QueueLimits

    /// The queues below a prefix that ends with a slash.
    public init(_ client: EtcdClient, prefix: String, limits: QueueLimits = QueueLimits()) {
        self.client = client
        self.prefix = prefix
        self.limits = limits
    }

    /// The queues of an assembly's components.
    public init(_ client: EtcdClient, assembly: String) { self.init(client, prefix: "/app/\(assembly)/queues/") }

    /// Returns a queue. It appears in the store with its first message or group.
    public func queue(_ name: String) throws -> MessageQueue {
        try QueueKeys.check(name: name, of: "queue")
        return MessageQueue(name: name, client: client, keys: QueueKeys(prefix: "\(prefix)\(name)/"), limits: limits)
    }

    /// Describes all queues, in the order of their names.
    public func statuses() async throws -> [QueueStatus] {
        var statuses: [QueueStatus] = []
        for name in try await client.folders(below: prefix) {
            if let queue = try? queue(name) { statuses.append(try await queue.status()) }
        }
        return statuses
    }
}
