import EtcdClient
import LaunchRecords
import Waiting

extension ControllerBoard {
    /// Keeps a gateway's failures in the store until the task is cancelled. The key and its lease exist only while there are some.
    package func publish(as host: String, to client: EtcdClient) async {
        var held: LeaseKeeper?
        var written: ControllerReport?
        defer { held?.stop() }
        await ControlLoop(to: "report the failing controllers", logger: logger, wakeup: changes).run {
            let report = ControllerReport(host: host, failures: failures)
            if report.failures.isEmpty || held?.loss != nil {
                // If this fails, the lease expires.
                try? await held?.revoke()
                held = nil
                written = nil
            }
            if report.failures.isEmpty { return .atChange }
            if held == nil { held = try await client.keepLease(timeToLive: .seconds(30)) }
            if let lease = held?.lease, report != written {
                written = nil
                _ = try await client.put(KeyKind.gatewayFailures.key("\(lease)"), report.json, lease: lease)
                written = report
            }
            return .after(.seconds(10), gap: .seconds(1))
        }
    }
}
