import Controllers
import EtcdClient
import Foundation
import IngressModel
import LaunchModel
import Logging
import Waiting

/// Reserves the gateway's host names for the admins. A browser would send its session to a route of such a name.
///
/// Each name is stored like a former name of the web UI, with `unusedSince` renewed daily. So the reservation outlasts the
/// gateway by the length of a session.
struct OwnHosts {
    private static let renewalMilliseconds: Int64 = 86_400_000

    private let hosts: Set<String>
    private let client: EtcdClient
    private let logger: Logger

    /// Returns nil if it has no name to reserve. A gateway behind ingress nodes reserves none, because they keep its names free.
    init?(_ settings: Settings, client: EtcdClient, logger: Logger) {
        let named = [settings.server.publicURL.flatMap { URL(string: $0)?.host }].compactMap(\.self)
        hosts = Set((named + settings.certifiedHosts.map { "\($0)" }).map { $0.lowercased() })
            .filter { RouteSpecification.complaint(aboutHost: $0) == nil }
        guard !hosts.isEmpty, !settings.isBehindIngress else { return nil }
        self.client = client
        self.logger = logger
    }

    /// Renews the reservations until the task is cancelled.
    func keep(on controllers: ControllerBoard) async {
        var reported: Set<String> = []
        await controllers.loop(.gatewayHosts, retries: .seconds(2) ... .seconds(5)).run {
            var pause = Duration.seconds(3_600)
            for host in hosts where try await !reserve(host) {
                pause = .seconds(5)
                guard reported.insert(host).inserted else { continue }
                logger.warning(
                    "an organisation has the gateway's host name, and its routes get the sessions of the page's visitors",
                    metadata: ["host": "\(host)"])
            }
            return .after(pause)
        }
    }

    /// Returns false while an organisation has the name.
    private func reserve(_ host: String) async throws -> Bool {
        let key = HostKeys.name(host)
        let stored = try await client.get(.key(key)).first
        var record = HostRecord(organisation: PageGateway.owner)
        if let known = stored.flatMap({ try? HostRecord(json: $0.value) }), known.isReleased != true {
            guard known.organisation == PageGateway.owner else { return false }
            let age = known.unusedSince.map { Timestamp.now.milliseconds &- $0.milliseconds } ?? 0
            guard age > Self.renewalMilliseconds else { return true }
            record = known
        }
        record.unusedSince = .now
        let write = Transaction.if(.modRevision(.key(key), .equal, stored?.modRevision ?? 0)).then(
            .put(key, record.json))
        return try await client.commit(write).succeeded
    }
}
