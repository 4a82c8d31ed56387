import Prometheus
import REST
import Synchronization

/// The states of the parts that the gateway depends on.
struct HealthReport: Codable {
    typealias Probe = @Sendable () async -> PartHealth

    enum Status: String, Codable, CaseIterable { case ok, degraded }

    /// Each ingress node asks with `strict` every two seconds. The analytics does not decide that answer's status, and its
    /// probe costs a TLS handshake on two machines.
    private static let strictAnalyticsAge = Duration.seconds(30)

    let status: Status
    let parts: [String: PartHealth]

    /// Asks all parts at once. A part that takes more than two seconds counts as away.
    init(_ probes: [Problem.Part: Probe]) async {
        // A task group would wait for a probe that ignores its cancellation.
        let (answers, answer) = AsyncStream.makeStream(of: (String, PartHealth).self)
        let asking = probes.map { part, probe in Task { _ = answer.yield((part.rawValue, await probe())) } }
        let timer = Task {
            try? await Task.sleep(for: .seconds(2))
            answer.finish()
        }
        defer { for task in asking + [timer] { task.cancel() } }
        var parts: [String: PartHealth] = [:]
        for part in probes.keys { parts[part.rawValue] = PartHealth(.away, detail: "it does not answer") }
        for await (name, health) in answers.prefix(probes.count) { parts[name] = health }
        self.parts = parts
        status = parts.values.contains { $0.state == .away } ? .degraded : .ok
    }

    static func route(_ probes: [Problem.Part: Probe]) -> Route {
        let strict = Parameter.flag("strict", "Answers 503 while the store or the database is unreachable.")
        var strictProbes = probes
        strictProbes[.analytics] = probes[.analytics].map { reusing($0, for: strictAnalyticsAge) }
        return .json(.get, "/v2/health", "Shows which parts answer.", access: .anyone, parameters: [strict]) {
            [strictProbes] call in
            let report = await HealthReport(call[strict] ? strictProbes : probes)
            for part in [Problem.Part.store, .database]
            where call[strict] && report.parts[part.rawValue]?.state == .away {
                throw Problem.unavailable(part, "the \(part.rawValue) does not answer")
            }
            return report
        }
    }

    /// Returns a probe that repeats the last result of `probe` until it has reached the age.
    private static func reusing(_ probe: @escaping Probe, for age: Duration) -> Probe {
        let last = Mutex<(health: PartHealth, at: ContinuousClock.Instant)?>(nil)
        return {
            if let known = last.withLock({ $0 }), known.at.duration(to: .now) < age { return known.health }
            let health = await probe()
            last.withLock { $0 = (health, .now) }
            return health
        }
    }

    func add(to page: inout MetricsPage) {
        let present = parts.filter { $0.value.state != .none }.sorted { $0.key < $1.key }
        let samples = present.map { name, health in ([("part", name)], health.state == .ok ? 1 : 0) }
        page.add("megam_gateway_part_up", .gauge, "1 while the part answers.", samples)
    }
}
