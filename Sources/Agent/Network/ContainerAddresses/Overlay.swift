import Dispatch
import Glibc
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Keeps the VXLAN interface as its ``OverlayPlan`` wants it, and probes the peers.
final class Overlay: Sendable {
    private struct Shared {
        /// The plan whose rules the kernel has.
        var plan: OverlayPlan?
        var isKnown = false
        var isDown = false
        var isPortClosed = false
        var silent: [String] = []
        var problem: String?
    }

    /// Somebody may have deleted the interface or its routes, so they are installed again this often.
    private static let checkInterval = Duration.seconds(30)

    private let context: NodeContext
    private let name: String
    private let otherNetworks: [IPRange]
    private let shared = Mutex(Shared())
    private let changes = Wakeup()

    /// Returns nil if the node cannot take part.
    init?(_ context: NodeContext) async {
        let host = context.configuration.advertiseHost
        guard NodeNames.isPossible, host != "localhost", !host.contains(":"), IPAddress(host)?.isLoopback != true,
            let routes = try? await NetworkTool.ip("-4", "--json", "route", "show", "table", "all", "type", "unicast")
        else { return nil }
        self.context = context
        name = ContainerSubnet.overlayPrefix + context.data.identity.prefix(6)
        otherNetworks = Self.networks(of: routes.listed(as: NetworkTool.Device.self))
        // Close the VXLAN port here, before any run can start. If this fails, `keepPortClosed` retries and reports a lasting
        // failure.
        try? await closePort()
    }

    /// Leaves out our own routes, and those that stand for the default route, as a VPN's two halves do.
    static func networks(of routes: [NetworkTool.Device]) -> [IPRange] {
        let foreign = routes.filter { route in
            ![ContainerSubnet.overlayPrefix, ContainerSubnet.bridgePrefix].contains { route.dev?.hasPrefix($0) == true }
        }
        return Set(foreign.compactMap { $0.dst.flatMap { IPRange($0) } }).filter { $0.prefix >= 8 }
            .sorted { ($0.prefix, $0.first) < ($1.prefix, $1.first) }
    }

    /// nil until the agent knows its cluster.
    var interface: OverlayPlan.Interface? {
        (try? context.data.readCluster()).map {
            .init(
                name: name, identifier: "overlay \($0.id)".stableHash % 0xFF_FFFF + 1, otherNetworks: otherNetworks,
                isDown: shared.withLock { $0.isDown })
        }
    }

    /// - Parameter bridgeProblem: the reason why containers get no address here. It matters only beside other nodes.
    func report(bridgeProblem: String?) -> AddressReport {
        let known = shared.withLock { $0 }
        var report = AddressReport(networks: otherNetworks.prefix(AddressReport.longestList).map(\.description))
        report.silent = known.silent.isEmpty ? nil : Array(known.silent.prefix(AddressReport.longestList))
        let overlap = known.plan?.hidden.min().map {
            "a network of its own overlaps the containers' subnet \($0); name other ranges in MEGAMD_CONTAINER_RANGES"
        }
        report.problem = overlap ?? known.problem ?? (known.plan?.peers.isEmpty == false ? bridgeProblem : nil)
        return report
    }

    /// Takes the plan whose rules have been loaded. The interface must never be there without them.
    func follow(_ plan: OverlayPlan?) {
        let isNews = shared.withLock { known in
            defer { (known.isKnown, known.plan) = (true, plan) }
            return !known.isKnown || known.plan != plan
        }
        if isNews { changes.signal() }
    }

    /// Works until its task is cancelled.
    ///
    /// - Parameter emit: gets the subnets to which probes get through, whenever they or the ``interface`` change.
    func run(proved: Set<ContainerSubnet>, emit: @Sendable (Set<ContainerSubnet>) -> Void) async {
        async let _: Void = keepPortClosed()
        var proofs = PathProofs(proved: proved)
        var installed: (plan: OverlayPlan, at: ContinuousClock.Instant)?
        await context.controllers.loop(.names, wakeup: changes).run(first: .atChange) {
            let plan = shared.withLock { $0.plan }.flatMap { $0.peers.isEmpty ? nil : $0 }
            let asked = Set((plan?.peers ?? [:]).values.filter(\.hasContainers).map(\.subnet))
            var (answered, problem) = (Set<ContainerSubnet>(), String?.none)
            do {
                if let plan, installed.map({ $0.plan != plan || .now - $0.at > Self.checkInterval }) ?? true {
                    installed = nil
                    try await install(plan)
                    installed = (plan, .now)
                } else if plan == nil {
                    installed = nil
                    try await remove()
                }
                answered = try await DispatchQueue.global().result { try MirrorProbe.answering(among: asked) }
            } catch {
                // The declared ports work all the same, so this opens no incident.
                try Task.checkCancellation()
                problem = "\(error)"
            }
            let before = proofs.proved
            proofs.note(asked: asked, answered: answered, at: .now)
            let isDown = plan != nil && installed == nil ? await !isUp : false
            let wasDown = shared.withLock { exchange(&$0.isDown, with: isDown) }
            if proofs.proved != before || isDown != wasDown { emit(proofs.proved) }
            if isDown { problem = problem.map { "\($0); no other program may use UDP port \(ContainerSubnet.port)" } }
            let silent = proofs.silent(at: .now)
            let isNews = shared.withLock { known in
                known.silent = (plan?.peers ?? [:]).filter { silent.contains($0.value.subnet) }.keys.sorted()
                return exchange(&known.problem, with: problem) != problem
            }
            if isNews, let problem {
                context.logger.error("cannot route to other nodes' containers", metadata: ["error": "\(problem)"])
            }
            return .after(plan == nil ? nil : proofs.pause(at: .now), gap: .milliseconds(100))
        }
    }

    private var isUp: Bool {
        get async {
            let listed = try? await NetworkTool.ip("--json", "link", "show", "dev", name, "up")
            return listed?.listed(as: NetworkTool.Device.self).contains { $0.ifname == name } == true
        }
    }

    /// The table stays when the agent ends, because the components do.
    private func keepPortClosed() async {
        await context.controllers.loop(.names).run {
            if !shared.withLock({ $0.isPortClosed }) { try await closePort() }
            return .stop
        }
    }

    private func closePort() async throws {
        let script = NameRules.replacing("gulp_vxlan_\(context.data.identity)", family: "inet", OverlayPlan.closingPort)
        try await DispatchQueue.global().result { [context] in
            try context.tables.load(script, keepingAt: "\(context.data.path)/vxlan")
        }
        shared.withLock { $0.isPortClosed = true }
    }

    private func install(_ plan: OverlayPlan) async throws(AgentError) {
        // The alias keeps the settings, so that the next agent leaves a right interface and its connections alone.
        let settings = plan.device.joined(separator: " ")
        let listed = try? await NetworkTool.ip("--json", "link", "show", "dev", name)
        if listed?.listed(as: NetworkTool.Device.self).first?.ifalias != settings {
            try await remove()
            try await NetworkTool.ip.run(["link", "add", name] + plan.device)
            try await NetworkTool.ip("link", "set", name, "alias", settings)
        }
        let routes = try await NetworkTool.ip("-4", "--json", "route", "show", "dev", name)
        let present = routes.listed(as: NetworkTool.Device.self).compactMap { $0.dst.flatMap { IPRange($0) } }
        try await NetworkTool.bridge("-batch", "-", input: plan.destinations.map { $0 + "\n" }.joined())
        let lines = plan.routes(
            replacing: Set(present.filter { $0.prefix == 24 }.map { ContainerSubnet(around: $0.first) }))
        try await NetworkTool.ip("-batch", "-", input: lines.map { $0 + "\n" }.joined())
    }

    private func remove() async throws(AgentError) {
        if if_nametoindex(name) != 0 { try await NetworkTool.ip("link", "delete", name) }
    }
}
