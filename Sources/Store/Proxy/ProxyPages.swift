import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import NIOCore
import TLS
import Trust

/// A part of the proxy that has figures for `/metrics`.
protocol MetricsSource {
    func addMetrics(to page: inout MetricsPage)
}

/// Serves `/version`, `/metrics` and the health pages, on the client port and on `--metrics-addr`.
final class ProxyPages: RPCLoopService {
    private static let plainText = "text/plain; charset=utf-8"

    private let upstream: Upstream
    private let callers: CallerRule
    private let metrics: Metrics
    private let sources: [any MetricsSource]

    init(_ upstream: Upstream, _ metrics: Metrics, callers: CallerRule, sources: [any MetricsSource]) {
        self.callers = callers
        self.upstream = upstream
        self.metrics = metrics
        self.sources = sources
    }

    /// The server of `--metrics-addr` has no methods, so no call comes.
    func handle(_ batch: [RPCEvent]) {}

    func handleHTTP(_ exchange: HTTPExchange) {
        var path = exchange.uri.prefix { $0 != "?" }
        let query = QueryItems(exchange.uri[path.endIndex...].dropFirst())
        // etcd's proxy has its own pages under these names.
        if path == "/proxy/health" || path == "/proxy/metrics" { path = path.dropFirst("/proxy".count) }
        let probe = HealthProbe(path: path, query: query)
        guard probe != nil || path == "/version" || path == "/metrics" else {
            return exchange.respond(404, Self.plainText, "404 page not found\n")
        }
        guard exchange.method == "GET" || exchange.method == "HEAD" else {
            return exchange.respond(405, Self.plainText, "Method Not Allowed\n", [("Allow", "GET")])
        }
        if let probe {
            proceed(probe, exchange, excluded: query.all("exclude"), asksMember: !path.hasPrefix("/livez"))
        } else if !callers.showsPages(to: exchange.clientIdentity?.holder, isVersion: path == "/version") {
            exchange.respond(403, Self.plainText, "this page needs a certificate from `gulpctl credentials new`\n")
        } else if path == "/version" {
            exchange.respond(
                200, "application/json",
                #"{"etcdserver":"\#(VersionText.etcd)","etcdcluster":"\#(VersionText.cluster)"}"#)
        } else {
            var page = MetricsPage()
            for source in sources { source.addMetrics(to: &page) }
            metrics.addCalls(to: &page)
            page.addProcess()
            exchange.respond(200, MetricsPage.contentType, page.text)
        }
    }

    /// - Parameter asksMember: false for `/livez`, because restarting the proxy would not bring a member back.
    private func proceed(_ probe: HealthProbe, _ exchange: HTTPExchange, excluded: Set<String>, asksMember: Bool) {
        guard let check = probe.next else {
            return exchange.respond(probe.answer.status, Self.plainText, probe.answer.text)
        }
        let finish = { [self] (trouble: String?) in
            var probe = probe
            probe.finishCheck(trouble)
            proceed(probe, exchange, excluded: excluded, asksMember: asksMember)
        }
        guard asksMember, check != .nonLearner else { return finish(nil) }
        guard upstream.monitor.link != nil else { return finish(GRPCStatus.noMember.message) }
        if check == .dataCorruption {
            return readAlarms { finish($0.contains("CORRUPT") ? "alarm activated: CORRUPT" : nil) }
        }
        guard probe.page == .health else { return read(check) { finish($0?.message) } }
        readAlarms { [self] alarms in
            if let alarm = alarms.first(where: { !excluded.contains($0) }) { return finish("ALARM \(alarm)") }
            read(check) { finish($0.map { $0 == .noLeader ? "RAFT NO LEADER" : "RANGE ERROR:\($0.message)" }) }
        }
    }

    /// Takes the alarms from the member's status, which needs no quorum. Without a login the proxy sees none.
    private func readAlarms(_ completion: @escaping ([String]) -> Void) {
        upstream.monitor.askAsProxy(.status, ByteBuffer()).assumeIsolated().whenComplete { outcome in
            let errors = (try? decode(Etcdserverpb_StatusResponse.self, outcome.get()))?.errors ?? []
            completion(["NOSPACE", "CORRUPT"].filter { name in errors.contains { $0.contains("alarm:\(name)") } })
        }
    }

    private func read(_ check: HealthProbe.Check, _ completion: @escaping (GRPCStatus?) -> Void) {
        var request = CachedReads.revisionRequest
        request.serializable = check == .serializableRead
        // Every machine of a secure cluster may read this key.
        if callers.ownToken != nil { request.key = Data(TrustKeys.state.utf8) }
        let metadata = CallMetadata(requiresLeader: !request.serializable, token: callers.ownToken)
        upstream.ask(.range, ByteBuffer(encoding: request), metadata) {
            // A refusal for lack of a login counts as healthy, because the member judges the caller only when it is ready to
            // answer the read.
            guard case .failure(let status) = $0, EtcdError(status.code, status.message).loginReason != .userNameEmpty
            else {
                return completion(nil)
            }
            completion(status)
        }
    }
}
