import Feedback
import LaunchRecords
import Synchronization

/// Shares the newest frame of each node between the followers and the exporters of health.
public final class NewestSamples: Sendable {
    /// A node as the analytics sees it.
    public struct Node: Sendable {
        public var record: NodeRecord
        /// Timed by this machine's clock. It stays when the agent goes away.
        public var frame: Frame?
        public var isReachable = false
    }

    private let byName = Mutex<[String: Node]>([:])

    public init() {}

    /// All nodes of the store, sorted by name.
    public var nodes: [Node] { byName.withLock { $0 }.values.sorted { $0.record.name < $1.record.name } }

    /// Adds and removes nodes to fit the store's records, which are given by name.
    public func setRecords(_ records: [String: NodeRecord]) {
        byName.withLock { nodes in
            nodes = nodes.filter { records[$0.key] != nil }
            for (name, record) in records { nodes[name, default: Node(record: record)].record = record }
        }
    }

    public func setFrame(_ frame: Frame, of node: String) { byName.withLock { $0[node]?.frame = frame } }

    public func setReachable(_ isReachable: Bool, of node: String) {
        byName.withLock { $0[node]?.isReachable = isReachable }
    }
}
