import AgentCore
import Controllers
import Dispatch
import EtcdClient
import Glibc
import HostPort
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// The agent's service for the packet filter: see ``Firewall``.
package final class NodeFirewall: AgentService {
    private struct Shared {
        var admitted: [InstanceID: RunSurvey.Run] = [:]
        /// The addresses of the other nodes, by name; nil until the store has answered.
        var nodes: [String: String]?
        /// The number of checks that have been requested, and the highest request that a finished round has served.
        var requests = 0, served = 0
        var concernsContainers = true
        var facts = HostFacts()
    }

    /// The packet filter at one fingerprint, and the rules whose text has been looked up.
    private struct Listing {
        var pulse: FilterFingerprint
        var ruleset: Ruleset
        var named: [FirewallRule: FirewallRule] = [:]
    }

    private static let pulseInterval = Duration.seconds(2)

    private let context: NodeContext
    private let servesOthers: Bool
    private let door: IngressNode?
    private let messaging: NodeMessaging?
    private let findProcesses: ListenerSurvey.ProcessFinder
    private let shared = Mutex(Shared())
    private let listing = Mutex<Listing?>(nil)
    private let roundEnds = StateChanges()

    /// Returns nil unless gulpd is root, and may change the network.
    package init?(
        _ context: NodeContext, beside parts: [any AgentService],
        findProcesses: @escaping @Sendable (RunKey) async -> RunProcesses?
    ) {
        guard geteuid() == 0, PacketFilter.isUsable else { return nil }
        self.context = context
        self.findProcesses = findProcesses
        door = parts.compactMap { $0 as? IngressNode }.first
        messaging = parts.compactMap { $0 as? NodeMessaging }.first
        servesOthers = !HostAndPort.isLoopback(context.configuration.advertiseHost)
    }

    /// Judges by the owner's rules whether the outside reaches a port of this machine. A cloud's firewall is not among them.
    ///
    /// - Parameters:
    ///   - address: the machine's IPv4 or IPv6 address that is called; nil for the IPv4 address of the node.
    ///   - caller: an IP address of the same family; nil for anybody but the cluster's nodes and containers.
    package func exposure(of port: NetworkPort, at address: String? = nil, to caller: String? = nil) async throws
        -> PortExposure
    {
        let facts = shared.withLock { $0.facts }
        let isSix = (address ?? caller)?.contains(":") == true
        let called = address ?? (isSix ? nil : facts.address?.description)
        guard [called, caller].allSatisfy({ $0.map(IPNetwork.isAddress) ?? true }) else {
            throw AgentError("the firewall can be asked only about IP addresses")
        }
        let interface = try await self.interface(with: called, isSix: isSix)
        let exposure = try await self.exposure(of: port, at: called, to: caller, through: interface)
        guard let rule = exposure.rule else { return exposure }
        return exposure.naming(await named(rule))
    }

    /// The same for a known interface, without the rule's text. It starts no program while the filter stays as it is.
    func exposure(of port: NetworkPort, at address: String?, to caller: String?, through interface: String)
        async throws -> PortExposure
    {
        let facts = shared.withLock { $0.facts }
        let packet = self.packet(for: port, at: address, from: caller, through: interface)
        let ruleset = try await self.ruleset()
        return try await DispatchQueue.global().result { OutsideAccess(ruleset, facts).exposure(to: packet) }
    }

    /// Returns the strangers that the owner admits to all ports, if no others reach this one.
    func trustedCallers(aloneAdmittedTo port: NetworkPort, at address: String, through interface: String)
        async throws -> AddressSet?
    {
        let facts = shared.withLock { $0.facts }
        let packet = self.packet(for: port, at: address, from: nil, through: interface)
        let ruleset = try await self.ruleset()
        return try await DispatchQueue.global().result { () -> AddressSet? in
            OutsideAccess(ruleset, facts).trustedCallers(aloneAdmittedTo: packet)
        }
    }

    private func packet(for port: NetworkPort, at address: String?, from caller: String?, through interface: String)
        -> TracedPacket
    {
        let isSix = (address ?? caller)?.contains(":") == true
        let strangers = AddressSet.everybody(isSix: isSix).subtracting(insiders)
        return TracedPacket(
            sources: caller.map { AddressSet(of: $0) } ?? strangers,
            destination: address.map { AddressSet(of: $0) } ?? AddressSet(), port: port, isSix: isSix,
            arrivesAt: interface)
    }

    /// Returns the packet filter, which is listed again only after a change.
    func ruleset() async throws -> Ruleset {
        // Take the fingerprint first, so that a change during the listing causes another listing.
        let pulse = FilterFingerprint()
        if let known = listing.withLock({ $0 }), pulse.isReadable, known.pulse == pulse { return known.ruleset }
        let ruleset = try await Ruleset.read()
        listing.withLock { $0 = Listing(pulse: pulse, ruleset: ruleset) }
        return ruleset
    }

    /// The callers that ``exposure(of:at:to:)`` does not take for visitors.
    var insiders: AddressSet { shared.withLock { $0.facts }.insiders }

    /// Returns the rule with its text.
    func named(_ rule: FirewallRule) async -> FirewallRule {
        if let known = listing.withLock({ $0?.named[rule] }) { return known }
        let found = await rule.withText()
        if found.text != nil { listing.withLock { $0?.named[rule] = found } }
        return found
    }

    /// Behind NAT, no interface has the address.
    private func interface(with address: String?, isSix: Bool) async throws -> String {
        if let address {
            let listed = try await NetworkTool.ip("--json", "address", "show", "to", address)
            if let name = listed.listed(as: NetworkTool.Device.self).compactMap(\.ifname).first { return name }
        }
        return try await NetworkTool.uplinks(ofFamily: isSix ? "-6" : "-4").first ?? ""
    }

    /// Puts a container's ports behind the owner's rules before it starts. It must come after all that gives the run a port.
    package func admit(_ run: PreparedRun) async throws {
        guard servesOthers else { return }
        let known = RunSurvey.Run(run.component, token: run.key.token, numbers: run.ports)
        let request = shared.withLock { shared -> Int? in
            shared.admitted[run.key.instance] = known
            guard known.isOnBridge, shared.concernsContainers else { return nil }
            shared.requests += 1
            return shared.requests
        }
        guard let request else { return }
        context.tables.changes.signal()
        // A failure opens an incident. The container may well work, so it starts all the same.
        try await roundEnds.wait(atMost: .seconds(15)) { self.shared.withLock { $0.served >= request } }
    }

    private var ownPorts: [Int] { (door?.observation?.ports ?? []) + (messaging?.ports ?? []) }

    package func run() async {
        var keeper = FirewallController(context, servesOthers: servesOthers, findProcesses: findProcesses)
        var following: Task<Void, Never>?
        let loop = context.controllers.loop(
            .firewall, wakeup: context.tables.changes, retries: .seconds(1) ... .seconds(4))
        await loop.run {
            guard servesOthers || !context.tables.isEmpty else { return .atChange }
            let (admitted, nodes, requests) = shared.withLock {
                (exchange(&$0.admitted, with: [:]), $0.nodes.map { Set($0.values).sorted() }, $0.requests)
            }
            defer {
                shared.withLock { [keeper] in
                    ($0.served, $0.concernsContainers, $0.facts) = (requests, keeper.concernsContainers, keeper.facts)
                }
                roundEnds.signal()
                // Without a firewall the node's work must not grow with the fleet.
                if keeper.needsNodes, following == nil { following = Task { await self.followNodes() } }
            }
            try await keeper.keep(admitted: admitted, nodes: nodes, ownPorts: ownPorts, requests: requests)
            return .after(Self.pulseInterval, gap: .milliseconds(250))
        }
        following?.cancel()
        await following?.value
    }

    private func followNodes() async {
        try? await StoreFollower(context.client, of: "the nodes", logger: context.logger).run { read in
            await note(try await read.keys(in: .prefix(Keys.nodes)), areAll: true)
            return [.prefix(Keys.nodes)]
        } events: { events in
            await note(events.map(\.kv), areAll: false)
        }
    }

    /// A deleted key has no value. A host name that cannot be looked up keeps its last address.
    private func note(_ stored: [KeyValue], areAll: Bool) async {
        let before = shared.withLock { $0.nodes }
        var nodes = areAll ? [:] : before ?? [:]
        for one in stored {
            guard case .node(let name) = StoreKey(key: one.key), name != context.configuration.nodeName else {
                continue
            }
            guard let host = (try? NodeRecord(json: one.value))?.address else {
                nodes[name] = nil
                continue
            }
            let found =
                IPNetwork.isAddress(host) ? host : try? await DispatchQueue.global().result { Network.resolve(host) }
            nodes[name] = found.flatMap { IPNetwork.isAddress($0) ? $0 : nil } ?? before?[name]
        }
        guard nodes != before else { return }
        shared.withLock { [nodes] in $0.nodes = nodes }
        context.tables.changes.signal()
    }
}
