import EtcdClient
import NodeKit

extension LeaseKeeper {
    /// Returns when one of the keys has changed after `revision`, or after `limit`. Throws if the lease is lost first.
    func waitForChange(of keys: [String], after revision: Int64, by client: EtcdClient, atMost limit: Duration? = nil)
        async throws
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for key in keys { group.addTask { try await client.waitForChange(of: key, after: revision) } }
            if let limit { group.addTask { try await Task.sleep(for: limit) } }
            group.addTask { throw AgentError("the lease was lost while waiting: \(try await self.waitUntilLost())") }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
