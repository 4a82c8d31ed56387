import EtcdClient
import LocalNode

extension LeaseKeeper {
    /// Returns when one of the keys has changed after `revision`, or after `limit`. Throws if the lease is lost first.
    func waitForChange(of keys: [String], after revision: Int64, by client: EtcdClient, atMost limit: Duration? = nil)
        async throws
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await client.waitForChange(in: keys.map { .key($0) }, after: revision, atMost: limit) }
            group.addTask { throw AgentError("the lease was lost while waiting: \(try await self.waitUntilLost())") }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
