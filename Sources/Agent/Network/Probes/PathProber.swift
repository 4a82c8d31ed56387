import Containers
import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Synchronization

/// Carries probes out, and looks for the setting that stops those that fail.
final class PathProber: Sendable {
    private let context: NodeContext
    private let engine: ContainerEngine?
    /// nil for an agent that may not read the packet filter.
    private let firewall: NodeFirewall?
    private let entrances: InboundTrafficWatch
    private let hasResolved: Mutex<Bool>

    /// This file says that a resolver has once answered a container of this node.
    private static func resolverMark(in data: DataDirectory) -> String { "\(data.path)/has-resolved" }

    init(_ context: NodeContext, parts: [any AgentService], engine: ContainerEngine?) {
        self.context = context
        self.engine = engine
        firewall = parts.compactMap { $0 as? NodeFirewall }.first
        entrances = InboundTrafficWatch(context.data)
        hasResolved = Mutex(access(Self.resolverMark(in: context.data), F_OK) == 0)
    }

    /// Returns a result for each probe in their order, and the node's barriers.
    func test(_ probes: [Probe], in observation: NodeObservation) async -> ([PathResult], [PathReport.Barrier]) {
        guard !probes.isEmpty || !observation.neighbours.isEmpty else { return ([], []) }
        async let engineFailure = probes.contains { $0.method == .engine } ? askEngine() : nil
        async let storeFailure = probes.contains { $0.method == .store } ? askStore() : nil
        let outcomes = await call(probes)
        let needsFilter = probes.contains { probe in
            switch (probe.method, outcomes[probe.way]) {
            case (.filter, _), (.known(.some, _), _), (_, .failed?): true
            default: false
            }
        }
        let network = needsFilter || !observation.neighbours.isEmpty ? await inspect(observation) : nil
        let complaints: [Probe.Method: String?] = await [.engine: engineFailure, .store: storeFailure]
        if probes.contains(where: { $0.way.hop == .resolver && outcomes[$0.way] == .answered }) { await noteResolver() }
        let hasResolved = hasResolved.withLock { $0 }
        var results: [PathResult] = []
        for probe in probes {
            var (failure, detail) = (PathResult.Failure?.none, String?.none)
            switch (probe.method, outcomes[probe.way]) {
            case (.calls, .answered?): break
            case (.calls, .failed(let found)?): failure = found
            case (.calls, _):
                results.append(PathResult(probe.way, .unknown))
                continue
            case (.filter(let hosts), _):
                results.append(await judge(probe.way, listeningAt: hosts, in: network, of: observation))
                continue
            case (.known(let found, let words), _): (failure, detail) = (found, words)
            case (.engine, _), (.store, _):
                detail = complaints[probe.method] ?? nil
                if detail != nil { failure = .other }
            }
            var obstacle: PathObstacle?
            if failure != nil, let found = network?.obstacle(to: probe) { obstacle = await describe(found) }
            var result = probe.result(of: failure, obstacle: obstacle, hasResolved: hasResolved)
            result.detail = detail?.printable(limit: 300)
            results.append(result)
        }
        var barriers: [PathReport.Barrier] = []
        for (hop, obstacle) in network?.barriers(in: observation) ?? [] {
            barriers.append(PathReport.Barrier(hop, await describe(obstacle)))
        }
        return (results, barriers)
    }

    /// Makes the calls of each network on a thread of its own.
    private func call(_ probes: [Probe]) async -> [NetworkPath: ProbeCalls.Outcome] {
        var byNetwork: [Int32?: [(way: NetworkPath, call: Probe.Call)]] = [:]
        for probe in probes {
            guard case .calls(let calls) = probe.method else { continue }
            byNetwork[probe.origin?.pid, default: []] += calls.map { (probe.way, $0) }
        }
        return await withTaskGroup(of: [(NetworkPath, ProbeCalls.Outcome)].self) { group in
            for (pid, calls) in byNetwork {
                group.addTask {
                    Array(zip(calls.map(\.way), await ProbeCalls.make(calls.map(\.call), inNetworkOf: pid)))
                }
            }
            var outcomes: [NetworkPath: ProbeCalls.Outcome] = [:]
            for await some in group {
                // Any sign of life from the other end counts for the whole probe.
                outcomes.merge(some) { first, next in
                    first != .answered && (next == .answered || next == .failed(.refused)) ? next : first
                }
            }
            return outcomes
        }
    }

    private func askEngine() async -> String? {
        do { try await engine?.ping() } catch { return "\(error)" }
        return nil
    }

    private func askStore() async -> String? {
        let key = KeyRange.key(Keys.node(context.configuration.nodeName))
        do { _ = try await context.client.get(key, timeout: .seconds(5)) } catch { return "\(error)" }
        return nil
    }

    private func noteResolver() async {
        guard !hasResolved.withLock({ exchange(&$0, with: true) }) else { return }
        // Without the file, the next agent only waits for a first answer again.
        try? await DispatchQueue.global().result { [context] in try replaceFile(Self.resolverMark(in: context.data), [])
        }
    }

    // MARK: The machine

    private func inspect(_ observation: NodeObservation) async -> MachineNetwork? {
        guard let firewall, let ruleset = try? await firewall.ruleset() else { return nil }
        return try? await DispatchQueue.global().result {
            var network = MachineNetwork(
                ruleset: ruleset, own: observation.address, isTunnelled: observation.tunnel != nil)
            network.forwards = (try? readSmallFile("/proc/sys/net/ipv4/ip_forward"))?.first != UInt8(ascii: "0")
            Self.addInterfaces(to: &network)
            network.sixGates = KernelTables.publicSixGates(in: (try? readSmallFile("/proc/self/net/if_inet6")) ?? [])
            return network
        }
    }

    private func describe(_ obstacle: MachineNetwork.Obstacle) async -> PathObstacle {
        guard case .rule(let found) = obstacle else { return .forwardingOff }
        let rule = await firewall?.named(found) ?? found
        let text: String = rule.text ?? rule.handle.map { "handle \($0)" } ?? "policy drop"
        return .rule(text, in: "\(rule.table) \(rule.chain)")
    }

    /// Judges an ingress port. Connections from outside are better evidence than the firewall's rules.
    private func judge(
        _ path: NetworkPath, listeningAt hosts: [String], in network: MachineNetwork?, of observation: NodeObservation
    ) async
        -> PathResult
    {
        guard let firewall, let network, let port = path.port else { return PathResult(path, .unknown) }
        var exposures: [(gate: MachineNetwork.Gate, exposure: PortExposure)] = []
        var trusted = AddressSet()
        for gate in network.gates(to: hosts) {
            let found = try? await firewall.exposure(
                of: NetworkPort(port), at: gate.address, to: nil, through: gate.interface)
            guard var exposure = found else { return PathResult(path, .unknown) }
            if let rule = network.dropOfAnswers(from: port, at: gate) { exposure = .closed(by: rule, isCertain: true) }
            // A rule that admits an address to all ports may be for an admin, and then lets no visitor in.
            if case .limited(let rule) = exposure {
                let callers: AddressSet? = try? await firewall.trustedCallers(
                    aloneAdmittedTo: NetworkPort(port), at: gate.address, through: gate.interface)
                if let callers {
                    trusted.formUnion(callers)
                    exposure = .closed(by: rule, isCertain: true)
                }
            }
            exposures.append((gate: gate, exposure: exposure))
        }
        guard let verdict = InboundVerdict(exposures) else { return PathResult(path, .unknown) }
        switch verdict {
        case .open:
            await entrances.noteOpen(port: port)
            return PathResult(path, .ok)
        case .guarded(let rule), .closed(let rule):
            let key = InboundTrafficLedger.Key(port: port, isClosed: verdict == .closed(by: rule))
            let insiders = firewall.insiders.union(network.ownAddresses)
            let visitors = verdict.visitors(trusted: trusted, insiders: insiders)
            if await entrances.isServed(key, visitors: visitors) { return PathResult(path, .ok) }
            // No probe passes a tunnel, so behind one it is unknown whether visitors get in.
            let isBroken = key.isClosed ? await !hasLocalTunnel(in: observation, on: network) : false
            return PathResult(path, isBroken ? .broken : .unknown, obstacle: await describe(.rule(rule)))
        }
    }

    /// Whether this is an ingress node, and a tunnel on it may bring the visitors.
    func hasLocalTunnel(in observation: NodeObservation) async -> Bool {
        guard observation.door != nil, let network = await inspect(observation) else { return false }
        return await hasLocalTunnel(in: observation, on: network)
    }

    private func hasLocalTunnel(in observation: NodeObservation, on network: MachineNetwork) async -> Bool {
        if LocalTunnel.isAmong(proxies: observation.door?.layout.proxyRanges ?? [], own: network.ownAddresses) {
            return true
        }
        return (try? await DispatchQueue.global().result { LocalTunnel.isRunning() }) == true
    }

    private static func addInterfaces(to network: inout MachineNetwork) {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0, let first = list else { return }
        defer { freeifaddrs(first) }
        func bits(_ address: UnsafeMutablePointer<sockaddr>?) -> UInt32? {
            guard let address, address.pointee.sa_family == sa_family_t(AF_INET) else { return nil }
            return UInt32(bigEndian: UnsafeRawPointer(address).loadUnaligned(as: sockaddr_in.self).sin_addr.s_addr)
        }
        for entry in sequence(first: first.pointee, next: { $0.ifa_next?.pointee }) {
            // A further address of an interface may have a label such as `eth0:1`.
            let name = String(String(cString: entry.ifa_name).prefix { $0 != ":" })
            if name.hasPrefix(ContainerSubnet.overlayPrefix) { network.overlay = name }
            guard let address = bits(entry.ifa_addr), let mask = bits(entry.ifa_netmask) else { continue }
            network.links.append(.init(name: name, address: IPAddress(bits: address), prefix: mask.nonzeroBitCount))
        }
    }
}
