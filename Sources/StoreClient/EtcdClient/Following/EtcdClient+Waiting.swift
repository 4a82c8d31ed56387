import Waiting

extension EtcdClient {
    /// Returns when a key in one of the ranges has changed after `revision`, when a compaction or a restore hides whether
    /// it has, or after `limit`. The caller then reads what holds.
    package func waitForChange(
        in ranges: [KeyRange], after revision: Int64, onlyPuts: Bool = false, atMost limit: Duration? = nil
    ) async throws {
        if let limit {
            _ = try await within(limit) {
                try await self.waitForChange(in: ranges, after: revision, onlyPuts: onlyPuts)
            }
            return
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for range in ranges {
                group.addTask {
                    var options = WatchOptions()
                    options.ignoresDeletes = onlyPuts
                    for try await case .events in self.watch(range, from: revision + 1, options: options) { return }
                }
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }
}
