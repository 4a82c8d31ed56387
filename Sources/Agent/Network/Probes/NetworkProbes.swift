import Containers
import FairShares
import GRPC
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// # NetworkProbes: a node tests the network paths that its traffic takes
///
/// ```
///   NodeSurvey ──▶ NodeObservation ──▶ Probe ──▶ ProbeCalls ──▶ PathResult ──▶ PathLedger ──▶ the node's record
///                                                                 ▲  └─▶ the answer to a `NodeCheck`
///      NodeFirewall ─────▶ Ruleset ─────────▶ MachineNetwork ─────┘ the obstacle
/// ```
///
/// `NodeObservation`, `Probe`, `PathLedger`, `InboundVerdict` and `MachineNetwork` decide without I/O. The engine combines the nodes' reports,
/// and finds the node at fault. For `megam doctor`, `NodeExamination` adds a real container and the owner's rules for ports.
///
/// **Promises.**
/// - A probe changes nothing, and resets its connection before an application can accept it.
/// - It goes only where the ingress node, the container or the agent in whose place it runs may go.
/// - A round has a bounded number of probes, and the report changes only when a path breaks or works again.
///
/// docs/contributing/decisions/monitoring.md has the reasons.
package final class NetworkProbes: AgentService {
    private static let interval = Duration.seconds(10)
    /// The pause while a path is about to change its state.
    private static let shortInterval = Duration.seconds(2)
    /// podman logs each request, so it is asked less often.
    private static let engineInterval = Duration.seconds(20)
    private static let ingressTimeout = Duration.seconds(3)

    private let context: NodeContext
    private let survey: NodeSurvey
    private let tester: PathProber
    private let examination: NodeExamination
    private let disks: @Sendable () async -> [NodeCheck.Disk]
    private let latest = Mutex(PathReport())
    private let checks = Shares(each: 8, assured: 1)

    /// Returns nil if probes are switched off.
    package init?(
        _ context: NodeContext, beside parts: [any AgentService], tunnel: @escaping @Sendable () -> NetworkReport?,
        disks: @escaping @Sendable () async -> [NodeCheck.Disk]
    ) {
        guard context.configuration.probesPaths else { return nil }
        let engine = context.configuration.containerEngine.flatMap { ContainerEngine($0) }
        self.context = context
        self.disks = disks
        survey = NodeSurvey(context, parts: parts, engine: engine, tunnel: tunnel)
        tester = PathProber(context, parts: parts, engine: engine)
        examination = NodeExamination(context, parts: parts, engine: engine)
    }

    /// The report for the node's record; nil while all is well.
    package var report: PathReport? { latest.withLock { $0 == PathReport() ? nil : $0 } }

    package var methods: [RPCMethod] { [RPCMethod(path: NodeCheck.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { CheckService(self) }

    package func run() async {
        var ledger = PathLedger()
        var engineAskedAt: ContinuousClock.Instant?
        await ControlLoop(to: "test the network paths", logger: context.logger).run(first: .after(Self.interval)) {
            let observation = await survey.observation(doubtingRing: ledger.watches(.agent))
            let probes = observation.probes(for: .upkeep)
            var chosen = ledger.choose(among: probes.map(\.way), preferring: observation.failingAtIngress)
            if let engineAskedAt, .now - engineAskedAt < Self.engineInterval, !ledger.watches(.engine) {
                chosen.remove(NetworkPath(.engine))
            } else {
                engineAskedAt = .now
            }
            let (results, barriers) = await tester.test(probes.filter { chosen.contains($0.way) }, in: observation)
            ledger.note(results, planned: Set(probes.map(\.way)))
            publish(PathReport(broken: ledger.broken, barriers: barriers))
            return .after(ledger.isUnsettled ? Self.shortInterval : Self.interval)
        }
    }

    private func publish(_ report: PathReport) {
        let before = latest.withLock { exchange(&$0, with: report) }
        let node = context.configuration.nodeName
        for result in report.broken where !before.broken.contains(result) {
            let cause = Cause.wayBroken(
                result, from: node, to: result.way.peer, faultOf: node, obstacle: result.obstacle)
            context.logger.info("\(cause.fact)")
        }
        if report.broken.isEmpty, !before.broken.isEmpty { context.logger.info("all network probes pass again") }
    }

    /// Tests the paths now. The report stays as it is, so a caller cannot make the node write.
    ///
    /// - Returns: nil if the organisation has too many checks under way, or the ingress node has yet to learn of the routes
    ///   in question.
    func check(_ query: NodeCheck.Query) async -> NodeCheck? {
        guard let slot = checks.take(for: survey.holder(ofCheckFor: query.assembly)) else { return nil }
        defer { slot.hold() }
        var check = NodeCheck(at: .now)
        var isBehind = false
        if let revision = query.routesRevision, context.configuration.isDoor {
            _ = try? await poll(every: .milliseconds(20), atMost: Self.ingressTimeout) {
                survey.ingressRevision >= revision
            }
            isBehind = survey.ingressRevision < revision
        }
        async let container = query.assembly == nil ? examination.testContainer() : nil
        async let bucket = query.assembly == nil ? examination.testBucket() : nil
        async let ports = examination.judge(query.ports ?? [])
        let observation = await survey.observation(doubtingRing: false, renewingRing: query.assembly == nil)
        let probes = observation.probes(for: query.assembly.map(NodeObservation.Purpose.visitors) ?? .everything)
        (check.ways, check.barriers) = await tester.test(Array(probes.prefix(NodeCheck.mostPaths)), in: observation)
        // An ingress node without the routes has not tested them, so its answer must not pass for a success.
        if isBehind, check.report.broken.isEmpty { return nil }
        check.omitted = probes.count - check.ways.count
        if query.assembly == nil {
            check.disks = await disks()
            check.hasLocalTunnel = await tester.hasLocalTunnel(in: observation) ? true : nil
        }
        check.bucket = await bucket
        check.container = await container
        check.ports = await ports
        check.answeredAt = .now
        return check
    }
}
