import AgentCore
import Containers
import Dispatch
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// Compares the packet filter with what the node needs, and repairs it.
struct FirewallController {
    /// The facts that must be known after a restart of the agent, while the store or the container engine is down.
    private struct Note: Record {
        var nodes: [String]?
        var engineBridges: [String]?
        var docker: DockerChains?
        var engineMasquerades: Bool?
    }

    /// The inputs of a check of the packet filter. A change of any of them causes another check.
    private struct Inputs: Equatable {
        var pulse: FilterFingerprint
        var runs: RunSurvey
        var listening: HostFacts.Listening
        var nodes: [String]?
        var ownPorts: [Int]
        var requests: Int
    }

    private struct Link: Decodable {
        private enum CodingKeys: String, CodingKey {
            case ifname, operstate
            case addresses = "addr_info"
        }

        struct Address: Decodable {
            var local, scope: String?
            var prefixlen: Int?
        }

        var ifname, operstate: String?
        var addresses: [Address]?

        var ipv4: [(address: IPAddress, prefix: Int)] {
            (addresses ?? []).filter { $0.scope == "global" }.compactMap { one in
                one.local.flatMap { IPAddress($0) }.map { ($0, one.prefixlen ?? 32) }
            }
        }
    }

    private static let forwardingPath = "/proc/sys/net/ipv4/ip_forward"
    /// The store, the agents and the engines' packages, WireGuard and VXLAN.
    private static let clusterPorts = [2379...2380, 2390...ContainerSubnet.port]

    private let context: NodeContext
    /// False on a node that keeps only gulp's tables.
    private let servesOthers: Bool
    private let engine: ContainerEngine?
    private var note: Note
    private var saved: Note
    private var runs = RunSurvey()
    private var listeners: ListenerSurvey
    private var listening = HostFacts.Listening()
    private var ownPorts: [Int] = []
    /// The inputs of the last look that has found nothing to do.
    private var settled: Inputs?
    private var blind = FallbackReload<FilterFingerprint>()
    private var hasAskedEngine = false
    private var lostBridges: [HostFacts.Bridge] = []
    private var carriesPorts = false
    /// The last script of our table; nil before the first.
    private var script: String?
    private(set) var facts = HostFacts()
    private var hasFirewall = false
    private(set) var needsNodes = false

    private var notePath: String { "\(context.data.path)/firewall" }
    private var table: String { "gulp_host_\(context.data.identity)" }

    /// Whether a container may start only after a check of the packet filter that includes its ports.
    var concernsContainers: Bool { hasFirewall || carriesPorts || note.docker != nil }

    init(_ context: NodeContext, servesOthers: Bool, findProcesses: @escaping ListenerSurvey.ProcessFinder) {
        self.context = context
        listeners = ListenerSurvey(findProcesses: findProcesses)
        self.servesOthers = servesOthers
        engine = context.configuration.containerEngine.flatMap { $0.hasPrefix("unix://") ? ContainerEngine($0) : nil }
        note = (try? readSmallFile("\(context.data.path)/firewall")).flatMap { try? Note(json: $0) } ?? Note()
        saved = note
    }

    /// Makes one round.
    ///
    /// - Parameters:
    ///   - nodes: nil if the store has not named them since the agent's start.
    ///   - ownPorts: those of ingress, and of the components' queues.
    ///   - requests: a new value asks for a check of the packet filter.
    mutating func keep(admitted: [InstanceID: RunSurvey.Run], nodes: [String]?, ownPorts: [Int], requests: Int)
        async throws
    {
        note.nodes = nodes ?? note.nodes
        self.ownPorts = ownPorts
        let pulse = FilterFingerprint()
        if servesOthers {
            await runs.refresh(
                context, admitted: admitted, engine: engine, isThorough: carriesPorts || pulse != settled?.pulse)
        }
        if hasFirewall { try await surveyListeners() }
        var inputs = Inputs(
            pulse: pulse, runs: runs, listening: listening, nodes: note.nodes, ownPorts: ownPorts, requests: requests)
        var failure: AgentError?
        do { try restoreForwarding() } catch { failure = error }
        if inputs != settled || !pulse.isReadable { try await settle(&inputs) }
        if let failure { throw failure }
    }

    private mutating func surveyListeners() async throws {
        let onNode: [LiveRun] = context.liveRuns.filter { runs.runs[$0.key.instance]?.isOnBridge == false }
        listening = try await listeners.look(at: onNode)
    }

    /// A repair counts only when the next look finds nothing to do.
    private mutating func settle(_ inputs: inout Inputs) async throws {
        settled = nil
        // One repair may call for the next, and the owner's tool may be in the middle of its own changes.
        for _ in 1...4 {
            inputs.pulse = FilterFingerprint()
            guard try await repair() else {
                settled = inputs
                return
            }
        }
        throw AgentError("its rules do not stay in the packet filter; another program keeps changing that")
    }

    /// Returns whether it has repaired anything. One failure does not keep the other repairs from being made.
    private mutating func repair() async throws -> Bool {
        let (tables, stamp) = (context.tables, context.tables.stamp)
        var failure: AgentError?
        var ruleset: Ruleset?
        do { ruleset = try await Ruleset.read(isBrief: !servesOthers) } catch { failure = error }
        try Task.checkCancellation()
        // gulp's own tables are restored first, even if other people's rules cannot be read: network isolation depends on
        // them.
        var listed = ruleset
        if listed == nil, servesOthers { listed = try? await Ruleset.read(isBrief: true) }
        if listed == nil, let failure, !blind.isDue(FilterFingerprint(), at: .now) { throw failure }
        let inventory = listed?.inventory ?? [:]
        let (restored, refusal) = try await DispatchQueue.global().result {
            tables.restore(missingIn: inventory, at: stamp)
        }
        if listed == nil, refusal == nil { blind.noteLoad(FilterFingerprint(), at: .now) }
        if !restored.isEmpty, listed != nil {
            context.logger.info("restored lost rules", metadata: ["tables": "\(restored.joined(separator: ", "))"])
        }
        var hasRepaired = !restored.isEmpty
        if servesOthers, let ruleset, try await serve(beside: ruleset) { hasRepaired = true }
        if let problem = failure ?? refusal { throw problem }
        return hasRepaired
    }

    private mutating func serve(beside ruleset: Ruleset) async throws -> Bool {
        let links = try await NetworkTool.ip("--json", "address", "show").listed(as: Link.self)
        await learnEngine()
        facts = facts(with: links)
        var plan = try await makePlan(beside: ruleset)
        if plan.hasFirewall, !hasFirewall {
            // The first rules for a firewall must admit the ports that are in use already.
            try await surveyListeners()
            facts.listening = listening
            plan = try await makePlan(beside: ruleset)
        }
        if await learnMasquerading(for: plan) { plan = try await makePlan(beside: ruleset) }
        (hasFirewall, lostBridges, carriesPorts) = (plan.hasFirewall, plan.lostBridges, !plan.lostMappings.isEmpty)
        needsNodes = plan.needsNodes
        try await install(plan.chains, isPresent: ruleset.tables.contains { $0.name == table })
        let isDocker = facts.engineBridges.contains("docker0")
        note.docker = isDocker ? DockerChains(in: ruleset) ?? note.docker : nil
        // A full disk must not keep the rules out of the kernel, so a failure is only tried again.
        if note != saved, (try? replaceFile(notePath, note.json)) != nil { saved = note }
        var (hasEdited, failure) = (false, AgentError?.none)
        // A Docker that has yet to start makes its chains itself.
        let forDocker = hasAskedEngine ? note.docker?.restoring(in: ruleset) ?? [] : []
        for edit in forDocker + FirewallEdit.all(for: ruleset, facts) {
            do {
                try await edit.perform()
                context.logger.info(
                    "changed gulp's rules in the machine's firewall", metadata: ["change": "\(edit.summary)"])
                hasEdited = true
            } catch { if !edit.mayFail { failure = error } }
        }
        if let failure { throw failure }
        return hasEdited
    }

    private func makePlan(beside ruleset: Ruleset) async throws -> HostPlan {
        try await DispatchQueue.global().result { [facts, lostBridges] in
            HostPlan(ruleset, facts, lostBefore: lostBridges)
        }
    }

    /// Asks the container engine whether it masquerades its own bridge, and returns whether the answer has changed. The
    /// ruleset cannot show whether a missing masquerading rule was lost, or switched off by the node's owner.
    private mutating func learnMasquerading(for plan: HostPlan) async -> Bool {
        let known = lostBridges
        let doubted = facts.engineMasquerades ? plan.lostBridges.filter { !known.contains($0) } : facts.bridges
        let names = facts.engineBridges
        guard let engine, doubted.contains(where: { names.contains($0.name) }) else { return false }
        let answer: Bool? = try? await within(.seconds(2)) { try await engine.masqueradesOwnBridge() }
        guard let answer, answer != facts.engineMasquerades else { return false }
        note.engineMasquerades = answer
        facts.engineMasquerades = answer
        return true
    }

    private mutating func install(_ chains: [FilterChain], isPresent: Bool) async throws {
        let wanted = chains.isEmpty ? NameRules.removal(of: table) : NameRules.replacing(table, family: "inet", chains)
        guard chains.isEmpty ? isPresent : wanted != script else { return }
        try await DispatchQueue.global().result { [context, notePath] in
            try context.tables.load(wanted, keepingAt: notePath)
        }
        script = wanted
    }

    /// Finds the names that the container engine's own bridge may have. A rootless engine gets none, because its bridges are
    /// in another network namespace.
    private mutating func learnEngine() async {
        guard let engine else {
            note.engineBridges = nil
            return
        }
        guard !hasAskedEngine else { return }
        let names = try? await within(.seconds(note.engineBridges == nil ? 10 : 2)) { () -> [String] in
            guard try await !engine.isRootless() else { return [] }
            return try await engine.isPodman() ? ["podman0", "cni-podman0"] : ["docker0"]
        }
        hasAskedEngine = names != nil
        note.engineBridges = names ?? note.engineBridges
    }

    private func facts(with links: [Link]) -> HostFacts {
        let configuration = context.configuration
        var facts = HostFacts(engineBridges: note.engineBridges ?? [], nodes: note.nodes)
        facts.engineMasquerades = note.engineMasquerades ?? true
        facts.listening = listening
        var own: [IPAddress] = []
        for link in links {
            guard let name = link.ifname else { continue }
            if link.addresses?.contains(where: { $0.local == configuration.advertiseHost }) == true {
                facts.uplink = name
            }
            if [ContainerSubnet.bridgePrefix, ContainerSubnet.overlayPrefix].contains(where: name.hasPrefix) {
                facts.usesSubnets = true
            }
            if !facts.bridgeNames.contains(where: { $0.covers(interface: name) }) {
                own += link.ipv4.map(\.address)
            } else if link.operstate != "DOWN" {
                facts.bridges += link.ipv4.map {
                    .init(name: name, subnet: IPRange(around: $0.address, prefix: $0.prefix))
                }
            }
        }
        facts.address = own.first { $0.description == configuration.advertiseHost } ?? own.first
        if facts.uplink.isEmpty {
            facts.uplink = links.first { $0.ipv4.contains { $0.address == facts.address } }?.ifname ?? ""
        }
        let served: [ClosedRange<Int>] = [configuration.portRange, configuration.listenPort...configuration.listenPort]
        for run in runs.runs.values {
            facts.mappings.formUnion(run.mappings)
            if let address = run.address { facts.containers.insert(address) }
            if run.isOnBridge {
                facts.published.formUnion(run.ports.union(run.mappings.map(\.port)))
            } else {
                facts.declared.formUnion(run.ports)
            }
        }
        facts.nodePorts = Self.clusterPorts + served
        facts.servicePorts = served + ownPorts.map { $0...$0 }
        return facts
    }

    /// The engine switches forwarding on only when it starts a container, and `sysctl --system` may switch it off.
    private func restoreForwarding() throws(AgentError) {
        guard runs.runs.values.contains(where: { $0.address.flatMap(facts.bridge) != nil }),
            (try? readSmallFile(Self.forwardingPath))?.first == UInt8(ascii: "0")
        else { return }
        let file = open(Self.forwardingPath, O_WRONLY | O_CLOEXEC)
        defer { close(file) }
        guard write(file, "1", 1) == 1 else { throw AgentError(cannot: "write", Self.forwardingPath) }
        context.logger.info("switched net.ipv4.ip_forward on again, because containers need it")
    }
}
