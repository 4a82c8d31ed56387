import EtcdClient

/// How much a queue holds, and how far its groups have come.
public struct QueueStatus: Sendable, Codable {
    public struct Group: Hashable, Sendable, Codable {
        public var name: String
        /// Messages that were never claimed.
        public var waiting: Int64
        /// Messages that a worker has, or that wait for another try.
        public var open: Int64
        public var givenUp: Int64
    }

    public var name: String
    /// The log holds the positions `first..<next`.
    public var first: Int64
    public var next: Int64
    /// The sum of the sizes of the log's messages.
    public var bytes: Int64
    public var groups: [Group]
}

extension MessageQueue {
    /// Describes the queue. While workers are busy, a message may be counted twice, but none is missed.
    public func status() async throws -> QueueStatus {
        let state = try await state()
        var counting = GetOptions()
        counting.countOnly = true
        var groups: [QueueStatus.Group] = []
        for (name, cursor) in state.groups {
            let keys = keys.group(name)
            let read = try await client.read(
                .get(.prefix(keys.open), options: counting), .get(.prefix(keys.givenUp), options: counting))
            groups.append(
                QueueStatus.Group(
                    name: name, waiting: max(0, state.head.next - max(cursor.next, state.head.first)),
                    open: read.get(0)?.count ?? 0, givenUp: read.get(1)?.count ?? 0))
        }
        let head = state.head
        return QueueStatus(name: name, first: head.first, next: head.next, bytes: head.bytes, groups: groups)
    }
}
