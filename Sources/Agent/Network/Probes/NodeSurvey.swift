import AgentCore
import Containers
import Dispatch
import EtcdClient
import HostPort
import Isolation
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Gathers a ``NodeObservation`` from the agent's other services.
final class NodeSurvey: Sendable {
    /// Each node tests the agents of the next nodes in the order of their names, so each is tested by as many.
    private static let neighbourCount = 2
    private static let ringInterval = Duration.seconds(300)
    /// The neighbours are read from the store this often while there are too few of them, as in a new cluster, or while one
    /// does not answer and may have changed its address.
    private static let shortRingInterval = Duration.seconds(30)
    private static let patience = Duration.seconds(3)

    private let context: NodeContext
    private let door: IngressNode?
    private let names: NodeNames?
    private let engine: ContainerEngine?
    private let tunnel: @Sendable () -> NetworkReport?
    /// The facts from a run's files, which stay for as long as it lives.
    private let knownRuns = Mutex<[RunKey: NodeObservation.Run]>([:])
    private let ring = Mutex<(neighbours: [NodeObservation.Neighbour], at: ContinuousClock.Instant?)>(([], nil))
    private let isRootless = Mutex<Bool?>(nil)

    init(
        _ context: NodeContext, parts: [any AgentService], engine: ContainerEngine?,
        tunnel: @escaping @Sendable () -> NetworkReport?
    ) {
        self.context = context
        self.engine = engine
        self.tunnel = tunnel
        door = parts.lazy.compactMap { $0 as? IngressNode }.first
        names = parts.lazy.compactMap { $0 as? NodeNames }.first
    }

    var ingressRevision: Int64 { door?.observation?.revision ?? 0 }

    /// Returns the holder of the share that a check of an assembly uses.
    func holder(ofCheckFor assembly: String?) -> String {
        Self.holder(ofCheckFor: assembly, door: door?.observation, names: names?.state)
    }

    /// The admins have one share. All assemblies that the node does not know yet have another one together.
    static func holder(ofCheckFor assembly: String?, door: IngressObservation?, names: NameState?) -> String {
        guard let assembly else { return "the admins" }
        return door?.organisations[assembly] ?? names?.records[assembly]?.organisation ?? "the unknown"
    }

    /// - Parameter doubtingRing: a neighbour does not answer.
    func observation(doubtingRing: Bool, renewingRing: Bool = false) async -> NodeObservation {
        let configuration = context.configuration
        var node = NameRules.Node(name: configuration.nodeName)
        node.closedAddresses = Set(configuration.closedAddresses.compactMap { IPAddress($0) })
        node.isOnLoopback = HostAndPort.isLoopback(configuration.advertiseHost)
        var observation = NodeObservation(node: node)
        observation.names = names?.state ?? NameState()
        observation.door = door?.observation
        observation.failingAtIngress = Set(context.routeTraffic.filter { $0.value.errors > 0 }.keys)
        observation.tunnel = tunnel().flatMap { $0.settings.privateNetwork == .on ? $0 : nil }
        observation.silentMirrors = names?.report?.silent ?? []
        observation.agentPort = configuration.listenPort
        // A trial copy's network paths are closed on purpose. An ingress node tests its path to a preview by its own layout.
        let live = context.liveRuns.filter { $0.key.instance.trial == nil }
        observation.hasEngine = engine != nil
        observation.hasContainers = engine != nil && live.contains { $0.kind == .container }
        if !node.isOnLoopback {
            observation.address = observation.names.address(ofHost: configuration.advertiseHost)
            observation.neighbours = await neighbours(of: node, isDoubted: doubtingRing, renews: renewingRing)
        }
        if !node.isOnLoopback || !observation.names.members.isEmpty {
            observation.runs =
                (try? await DispatchQueue.global().result { self.describe(live.filter(\.isReady)) }) ?? []
        }
        if observation.address != nil, observation.runs.contains(where: { $0.origin != nil }) {
            observation.reservesPorts = (try? await within(Self.patience) { try await self.isRootsPodman() }) == true
        }
        return observation
    }

    private func isRootsPodman() async throws -> Bool {
        guard let engine, engine.address.hasPrefix("unix://"), try await engine.isPodman() else { return false }
        if let known = isRootless.withLock({ $0 }) { return !known }
        let found = try await engine.isRootless()
        isRootless.withLock { $0 = found }
        return !found
    }

    // MARK: Runs

    /// It blocks.
    private func describe(_ live: [LiveRun]) -> [NodeObservation.Run] {
        let before = knownRuns.withLock { $0 }
        var known: [RunKey: NodeObservation.Run] = [:]
        for run in live { known[run.key] = before[run.key] ?? read(run.key) }
        knownRuns.withLock { [known] in $0 = known }
        let members = names?.state.members ?? [:]
        return known.sorted { $0.key < $1.key }.map { key, facts in
            var run = facts
            // This confirms each time that the pid is still the container's.
            if members[key.instance]?.isContainer == true,
                case .running(let place) = ContainerRuntime.locate(key, in: context.data), let pid = place.pid,
                let address = place.address.flatMap({ IPAddress($0) })
            {
                run.origin = Probe.Origin(pid: pid, address: address)
            }
            return run
        }
    }

    private func read(_ key: RunKey) -> NodeObservation.Run? {
        guard let record = context.data.record(at: context.data.state(of: key.instance)), record.token == key.token,
            let component = record.assignment?.component
        else { return nil }
        var run = NodeObservation.Run(instance: key.instance, token: key.token)
        for (name, number) in record.ports ?? [:] {
            if let declared = component.ports?.first(where: { $0.name == name }) {
                if declared.isUDP != true { run.ports[number] = declared.inside ?? number }
            } else if let exposed = NetworkPort(name), !exposed.isUDP {
                run.ports[number] = exposed.number
            }
        }
        guard let container = component.container else { return run }
        let options = container.options
        run.ownsNetwork =
            options?.isPrivileged == true
            || (options?.capAdd ?? []).contains { ["NET_ADMIN", "CAP_NET_ADMIN", "ALL"].contains($0.uppercased()) }
        if options?.dns == nil { run.resolvers = ContainerRuntime.resolvers(of: key, in: context.data) }
        return run
    }

    // MARK: Neighbours

    /// The last ones stay while the store does not answer.
    private func neighbours(of node: NameRules.Node, isDoubted: Bool, renews: Bool) async -> [NodeObservation.Neighbour]
    {
        let (known, readAt) = ring.withLock { $0 }
        let interval = isDoubted || known.count < Self.neighbourCount ? Self.shortRingInterval : Self.ringInterval
        if !renews, let readAt, .now - readAt < interval { return known }
        let found = (try? await readNeighbours(of: node)) ?? known
        ring.withLock { $0 = (found, .now) }
        return found
    }

    private func readNeighbours(of node: NameRules.Node) async throws -> [NodeObservation.Neighbour] {
        let (all, own) = (KeyRange.prefix(Keys.nodes), Array(Keys.node(node.name).utf8))
        var options = GetOptions()
        options.limit = Int64(Self.neighbourCount)
        let ranges = [KeyRange(key: own + [0], end: all.end), KeyRange(key: all.key, end: own)]
        let answer = try await context.client.commit(
            Transaction().then(ranges.map { .get($0, options: options) }), timeout: Self.patience)
        let stored = ranges.indices.flatMap { answer.get($0)?.kvs ?? [] }.prefix(Self.neighbourCount)
        let addresses = stored.compactMap { kv -> (name: String, address: String)? in
            guard case .node(let name) = StoreKey(key: kv.key), let record = try? NodeRecord(json: kv.value) else {
                return nil
            }
            return (name, record.agentAddress)
        }
        return try await DispatchQueue.global().result {
            addresses.compactMap { name, address in
                // A worker names its own address, which must not lead to this machine's loopback or to a cloud's metadata.
                guard let place = HostAndPort(address), !place.host.contains(":"),
                    let host = IPAddress(place.host) ?? IPAddress(resolving: place.host), node.mayCall(host)
                else { return nil }
                return NodeObservation.Neighbour(
                    name: name, agentAddress: address, target: HostAndPort(host: "\(host)", port: place.port))
            }
        }
    }
}
