import HostPort
import LaunchModel

/// Everything that a node knows about its network paths at one moment.
struct NodeObservation: Sendable {
    enum Purpose: Equatable {
        /// The paths that something uses now.
        case upkeep
        /// The paths of one assembly's visitors.
        case visitors(of: String)
        /// Also the store, and the ports of an ingress node without routes.
        case everything
    }

    /// A run on this node that is ready.
    struct Run: Sendable {
        var instance: InstanceID
        var token: Int64
        /// The port inside for each TCP port at the node's address.
        var ports: [Int: Int] = [:]
        /// Set for a container with names on a bridge.
        var origin: Probe.Origin?
        /// It may change its own routes and packet filter, so its failures say nothing about the node.
        var ownsNetwork = false
        /// The resolvers that it got from the node; empty if its file names others.
        var resolvers: [String] = []
    }

    /// Another node, and the address of its agent.
    struct Neighbour: Hashable, Sendable {
        var name: String
        /// As its record has it.
        var agentAddress: String
        var target: HostAndPort
    }

    /// A name with instances on several nodes is called this often, because each call takes one of them at random.
    private static let callsToSharedName = 4
    /// The paths to this many of those nodes are tested one by one.
    private static let mostNodesOfName = 4
    /// The port for a container that declares none. Its kernel answers, which is enough.
    private static let discardPort = 9

    /// Its name, and the addresses that it must not call.
    var node: NameRules.Node
    /// nil unless the node has an IPv4 address beside loopback.
    var address: IPAddress?
    /// 0 if the system has chosen it.
    var agentPort = 0
    var door: IngressObservation?
    /// In the order of their instances.
    var runs: [Run] = []
    var names = NameState()
    var neighbours: [Neighbour] = []
    /// nil unless the private network is on.
    var tunnel: NetworkReport?
    /// The nodes whose mirrors do not answer.
    var silentMirrors: [String] = []
    var hasEngine = false
    var hasContainers = false
    /// Root's podman listens at each published port only to reserve it. A caller that ends there waits for ever.
    var reservesPorts = false
    /// The instances at which HAProxy has just counted errors.
    var failingAtIngress: Set<InstanceID> = []

    /// Returns the probes in a stable order, each path once.
    func probes(for purpose: Purpose) -> [Probe] {
        var all = ingressProbes(onlyUsed: purpose == .upkeep)
        let ofInstances = portProbes + nameProbes + routeProbes
        if case .visitors(let assembly) = purpose {
            all += ofInstances.filter { $0.way.instance?.assembly == assembly }
        } else {
            if purpose == .everything { all.append(Probe(way: NetworkPath(.store), method: .store)) }
            if hasContainers || (hasEngine && purpose == .everything) {
                all.append(Probe(way: NetworkPath(.engine), method: .engine))
            }
            all += resolverProbes + tunnelProbes(withSummary: purpose == .everything) + overlayProbes + agentProbes
            all += ofInstances
        }
        var seen: Set<NetworkPath> = []
        return all.filter { seen.insert($0.way).inserted }
    }

    // MARK: Ingress

    private func ingressProbes(onlyUsed: Bool) -> [Probe] {
        guard let door, !(onlyUsed && door.schemes.isEmpty) else { return [] }
        let (http, https) = (door.settings.http, door.settings.https)
        let host = ["0.0.0.0", "::"].contains(http.host) ? "127.0.0.1" : http.host
        let request = Probe(
            way: NetworkPath(.door, port: http.port),
            method: .calls([.init(kind: .request, target: HostAndPort(host: host, port: http.port))]))
        let web = [(NetworkPath.Scheme.https, https), (.http, http)].filter { !onlyUsed || door.schemes.contains($0.0) }
        let tcp = door.layout.tcpPorts.map { (NetworkPath.Scheme.tcp, HostAndPort(host: http.host, port: $0)) }
        let entrances = (web + tcp).filter { !HostAndPort.isLoopback($0.1.host) }.map { scheme, place -> Probe in
            let addsSix = door.layout.sixPorts?.contains(place.port) == true
            let hosts: [String] = place.host == "::" || addsSix ? ["0.0.0.0", "::"] : [place.host]
            return Probe(
                way: NetworkPath(.entrance, name: scheme.rawValue, port: place.port),
                method: .filter(listeningAt: hosts))
        }
        return [request] + entrances
    }

    /// The layout has only the addresses that HAProxy may call.
    private var routeProbes: [Probe] {
        guard let door else { return [] }
        let servers = Dictionary(door.layout.servers.values.joined().map { ($0.key, $0.value) }) { first, _ in first }
        let local = Dictionary(runs.map { ($0.instance, $0) }) { first, _ in first }
        return servers.sorted { $0.key < $1.key }.compactMap { _, server in
            guard let target = HostAndPort(server.address) else { return nil }
            var destination = IPAddress(target.host).map {
                Probe.Destination(address: $0, port: target.port, passage: .betweenNodes)
            }
            if let run = local[server.instance], run.token == server.token, let container = run.origin {
                destination = .init(
                    address: container.address, port: run.ports[target.port] ?? target.port, isTranslated: true)
            }
            return Probe(
                way: NetworkPath(.route, instance: server.instance, token: server.token, port: target.port),
                method: .calls([.init(kind: .handshake, target: target)]), destination: destination)
        }
    }

    // MARK: Containers

    private var portProbes: [Probe] {
        guard reservesPorts, let address else { return [] }
        return runs.compactMap { run in
            guard run.origin != nil, let port = run.ports.keys.min() else { return nil }
            let call = Probe.Call(kind: .forwardedHandshake, target: HostAndPort(host: "\(address)", port: port))
            return Probe(
                way: NetworkPath(.port, instance: run.instance, token: run.token, port: port), method: .calls([call]))
        }
    }

    private var callers: [Run] { runs.filter { $0.origin != nil && !$0.ownsNetwork } }

    /// One container asks for all that have the same bridge and resolvers.
    private var resolverProbes: [Probe] {
        callers.compactMap { run in
            let servers = run.resolvers.prefix(3).compactMap { IPAddress($0) }
            guard let origin = run.origin, let first = servers.first else { return nil }
            return Probe(
                way: NetworkPath(.resolver, name: "\(ContainerSubnet(around: origin.address))", address: "\(first)"),
                method: .calls(servers.map { .init(kind: .question, target: HostAndPort(host: "\($0)", port: 53)) }),
                origin: origin, destination: .init(address: first, port: 53, isUDP: true))
        }
    }

    /// One container of each assembly calls each other component that it may call.
    private var nameProbes: [Probe] {
        Dictionary(grouping: callers, by: \.instance.assembly).sorted { $0.key < $1.key }.flatMap {
            assembly, callers -> [Probe] in
            guard let record = names.records[assembly] else { return [] }
            let networks = Dictionary(record.components.map { ($0.name, $0.networks) }) { first, _ in first }
            return record.components.flatMap { component -> [Probe] in
                let caller = callers.first { run in
                    run.instance.component != component.name
                        && !record.separates(networks[run.instance.component] ?? nil, from: component)
                }
                guard let caller else { return [] }
                let own = Set((networks[caller.instance.component] ?? nil) ?? [])
                return probes(of: component, from: caller, isFriend: !own.isDisjoint(with: component.networks ?? []))
            }
        }
    }

    private func probes(of component: NameRecord.Component, from caller: Run, isFriend: Bool) -> [Probe] {
        guard let virtual = names.addresses["\(component.name).\(caller.instance.assembly)"] else { return [] }
        let declared = (component.targets.first?.ports ?? [:]).keys.compactMap { NetworkPort($0) }
        let port = declared.filter { !$0.isUDP }.min()
        var places: [String: Probe.Destination] = [:]
        for target in component.targets where places[target.node] == nil {
            places[target.node] = destination(of: target, at: port, isFriend: isFriend)
        }
        func probe(to peer: String?, at target: HostAndPort, times: Int = 1) -> Probe {
            Probe(
                way: NetworkPath(
                    .name, instance: caller.instance, token: caller.token, name: component.name, peer: peer,
                    port: port?.number),
                method: .calls(Array(repeating: .init(kind: .handshake, target: target), count: times)),
                origin: caller.origin, destination: places[peer ?? node.name])
        }
        let name = HostAndPort(host: "\(virtual)", port: port?.number ?? Self.discardPort)
        let nodes = Set(component.targets.map(\.node))
        guard nodes.count > 1 else { return places.keys.map { probe(to: $0, at: name) } }
        guard places.count == nodes.count else { return [] }
        let others = places.filter { $0.key != node.name }.sorted { $0.key < $1.key }.prefix(Self.mostNodesOfName)
        return [probe(to: nil, at: name, times: Self.callsToSharedName)]
            + others.compactMap { peer, place in
                place.address.map { probe(to: peer, at: HostAndPort(host: "\($0)", port: place.port)) }
            }
    }

    /// Returns where a name leads for one target, as ``NameService`` decides it; nil if that path is not to be tested.
    private func destination(of target: NameRecord.Target, at port: NetworkPort?, isFriend: Bool) -> Probe.Destination?
    {
        if target.node == node.name, target.isOnBridge == true {
            guard let run = runs.first(where: { $0.instance == target.instance }), !run.ownsNetwork,
                let address = run.origin?.address
            else { return nil }
            return .init(address: address, port: port?.number ?? Self.discardPort, isTranslated: true)
        }
        // The mirrors' probes test the path to the undeclared ports of other nodes.
        guard let port, let mapped = target.ports?.first(where: { NetworkPort($0.key) == port })?.value,
            (1...65_535).contains(mapped), let host = names.address(ofHost: target.host), node.mayCall(host)
        else { return nil }
        let hasOutsider = names.members.contains {
            $0.key.assembly == target.instance.assembly && $0.value.seat != nil && $0.value.seat?.address == nil
        }
        if isFriend, !hasOutsider, let subnet = names.subnets?[target.node], names.proved?.contains(subnet) == true,
            let address = target.address.flatMap({ IPAddress($0) }), subnet.containers.contains(address)
        {
            return .init(address: address, port: port.number, isTranslated: true, passage: .overlay)
        }
        return .init(address: host, port: mapped, isTranslated: true, passage: .betweenNodes)
    }

    // MARK: Other nodes

    private var agentProbes: [Probe] {
        neighbours.map { neighbour in
            let target = neighbour.target
            return Probe(
                way: NetworkPath(.agent, peer: neighbour.name, address: neighbour.agentAddress, port: target.port),
                method: .calls([.init(kind: .handshake, target: target)]),
                destination: IPAddress(target.host).map { .init(address: $0, port: target.port) })
        }
    }

    private func tunnelProbes(withSummary: Bool) -> [Probe] {
        guard let tunnel else { return [] }
        let silent = (tunnel.silent ?? []).map { peer in
            let host = neighbours.first { $0.name == peer }.flatMap { IPAddress($0.target.host) }
            return Probe(
                way: NetworkPath(.tunnel, peer: peer), method: .known(.silent),
                destination: .init(address: host, port: NetworkSettings.port, isUDP: true))
        }
        let problem = tunnel.tunnelProblem ?? tunnel.filterProblem
        guard withSummary, silent.isEmpty || problem != nil else { return silent }
        return [Probe(way: NetworkPath(.tunnel), method: .known(problem == nil ? nil : .other, detail: problem))]
            + silent
    }

    /// Only the assemblies whose names lead to all ports need the overlay.
    private var overlayProbes: [Probe] {
        var hosts: [String: String] = [:]
        for record in names.own.values where record.components.contains(where: { $0.networks != nil }) {
            hosts.merge(record.nodes ?? [:]) { first, _ in first }
        }
        return hosts.sorted { $0.key < $1.key }.compactMap { peer, host in
            let isProved = names.subnets?[peer].map { names.proved?.contains($0) == true } ?? false
            guard isProved || silentMirrors.contains(peer) else { return nil }
            return Probe(
                way: NetworkPath(.overlay, peer: peer), method: .known(isProved ? nil : .silent),
                destination: .init(
                    address: names.address(ofHost: host), port: ContainerSubnet.port, isUDP: true,
                    passage: .betweenNodes))
        }
    }
}
