import EtcdClient
import LaunchModel
import Trust

/// Renews a node's lease while its gulpd restarts, so that a slow start does not make the engine replace its runs.
///
/// A longer lease is always safe. The guards of runs with `on-disconnect: stop` go by their agent's own renewals.
struct LeaseStandIn {
    private var current: (turn: Turn, task: Task<Void, Never>)?

    private static let interval = Duration.milliseconds(500)
    private static let timeout = Duration.seconds(2)
    /// The longest time for which a lease is renewed. A machine that dies during its restart counts as lost after this time
    /// plus its lease's time to live.
    private static let longest = Duration.seconds(60)

    /// Stands in for the machine that has the turn, and no longer for the one before it.
    mutating func cover(_ turn: Turn?, through reading: Surveyor.Reading) {
        guard turn != current?.turn else { return }
        stop()
        var options = EtcdClientOptions()
        options.tls = reading.members.tls
        guard let turn, let client = try? EtcdClient(endpoints: reading.members.endpoints, options: options) else {
            return
        }
        current = (turn, Task { await Self.renewLease(of: turn.machine, by: client) })
    }

    mutating func stop() { current.take()?.task.cancel() }

    private static func renewLease(of node: String, by client: EtcdClient) async {
        let end = ContinuousClock.now + longest
        while !Task.isCancelled, .now < end {
            if let lease = try? await client.get(.key(Keys.alive(node)), timeout: timeout).first?.lease {
                _ = try? await client.renewLease(lease, timeout: timeout)
            }
            try? await Task.sleep(for: interval)
        }
        await client.close()
    }
}
