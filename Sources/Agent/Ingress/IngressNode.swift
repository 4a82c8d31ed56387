import GRPC
import Glibc
import HostPort
import IngressCore
import Isolation
import LaunchModel
import LocalNode
import Logging
import Synchronization
import Waiting

/// # IngressNode: the controller of a node's HAProxy
///
/// ```
///   store ──▶ StoreLink ── News ──▶ Controller ──commands──▶ HAProxy ◀── clients
///     ▲           │                   │   └──▶ HAProxyFiles ──────┘
///     └───────────┴◀── IngressStatus ─┤
///                       Telemetry ◀───┘ traffic
/// ```
///
/// `IngressCore` decides. HAProxy outlives gulpd, and its files always describe a whole layout, so it serves and restarts
/// while gulpd or the store is down. An ingress node reports a revision only when it serves it and has saved it. The engine
/// relies on that when it stops an old run. docs/contributing/decisions/ingress.md has the reasons.
package final class IngressNode: AgentService {
    private let context: NodeContext
    private let directory: String
    private let logs = RequestLogService.Logs()
    private let served = Mutex<IngressObservation?>(nil)

    package init(_ context: NodeContext) {
        self.context = context
        directory = context.data.path + "/door"
    }

    /// nil until the controller's first turn.
    var observation: IngressObservation? { served.withLock { $0 } }

    /// The address for an AAAA record; nil unless the ingress node serves HTTPS by IPv6.
    package var ipv6Address: String? {
        guard let observation, observation.layout.sixPorts?.contains(observation.settings.https.port) == true,
            let listing = try? readSmallFile("/proc/net/if_inet6")
        else { return nil }
        return PublicIPv6.address(in: String(decoding: listing, as: UTF8.self))
    }

    package var methods: [RPCMethod] { [RPCMethod(path: RequestLog.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { RequestLogService(logs) }

    /// Returns at once unless this is an ingress node, or has been one.
    package func run() async {
        guard context.configuration.isDoor || access(directory, F_OK) == 0 else { return }
        let proxy = HAProxy(directory: directory, program: context.configuration.door.program)
        guard context.configuration.isDoor else { return await close(proxy) }
        let link = StoreLink(context)
        let settings = Self.settings(context.configuration)
        await withDiscardingTaskGroup { group in
            group.addTask { await link.follow() }
            group.addTask { await link.report() }
            group.addTask {
                for await _ in Ticks(every: .seconds(1)) { link.ring() }
            }
            var controller = Controller(context, settings: settings, proxy: proxy, logs: logs)
            link.ring()
            var observation = IngressObservation(settings: settings)
            for await _ in link.bell {
                let news = link.news
                link.publish(await controller.turn(towards: news))
                observation.follow(news, to: controller.layout)
                served.withLock { [observation] in $0 = observation }
            }
        }
    }

    /// The directory has only copies of what the store has, and among them private keys.
    private func close(_ proxy: HAProxy) async {
        do {
            try await proxy.stop()
            try removeIfPresent(directory)
            context.logger.info("this node is not an ingress node any more, so its HAProxy was stopped")
        } catch {
            context.logger.error("cannot close the former ingress", metadata: ["error": "\(error)"])
        }
    }

    private static func settings(_ configuration: AgentConfiguration) -> IngressSettings {
        let (own, isLocal) = (configuration.door, HostAndPort.isLoopback(configuration.advertiseHost))
        let host = isLocal ? "127.0.0.1" : "0.0.0.0"
        var settings = IngressSettings(
            http: own.http ?? HostAndPort(host: host, port: 80), https: own.https ?? HostAndPort(host: host, port: 443),
            tcpPorts: own.tcpPorts)
        settings.mayAddIPv6 = !isLocal && own.http == nil && own.https == nil
        if geteuid() == 0, getpwnam("haproxy") != nil { settings.user = "haproxy" }
        let closed = ["169.254.0.0/16", "fe80::/10", "0.0.0.0", "::"] + (isLocal ? [] : ["127.0.0.0/8", "::1"])
        settings.closedNetworks = (closed + configuration.closedAddresses).compactMap { IPNetwork($0) }
        return settings
    }
}
