import Containers
import Dispatch
import EtcdClient
import Glibc
import LaunchModel
import NodeKit
import Synchronization

/// Carries probes out, and looks for the setting that stops those that fail.
final class WayTester: Sendable {
    private let context: NodeContext
    private let engine: ContainerEngine?
    /// The packet filter, which is listed again only after a change.
    private let filter = Mutex<(pulse: FilterPulse, ruleset: FilterListing)?>(nil)
    private let hasResolved: Mutex<Bool>

    /// This file says that a resolver has once answered a container of this node.
    private static func resolverMark(in data: DataDirectory) -> String { "\(data.path)/has-resolved" }

    init(_ context: NodeContext, engine: ContainerEngine?) {
        self.context = context
        self.engine = engine
        hasResolved = Mutex(access(Self.resolverMark(in: context.data), F_OK) == 0)
    }

    /// Returns a result for each probe in their order, and the node's barriers.
    func test(_ probes: [Probe], in sight: NodeSight) async -> ([WayResult], [WayReport.Barrier]) {
        guard !probes.isEmpty || !sight.neighbours.isEmpty else { return ([], []) }
        async let engineFailure = probes.contains { $0.method == .engine } ? askEngine() : nil
        async let storeFailure = probes.contains { $0.method == .store } ? askStore() : nil
        let outcomes = await call(probes)
        let needsFilter = probes.contains { probe in
            switch (probe.method, outcomes[probe.way]) {
            case (.filter, _), (.known(.some, _), _), (_, .failed?): true
            default: false
            }
        }
        let network = needsFilter || !sight.neighbours.isEmpty ? await inspect(sight) : nil
        let complaints: [Probe.Method: String?] = await [.engine: engineFailure, .store: storeFailure]
        if probes.contains(where: { $0.way.hop == .resolver && outcomes[$0.way] == .answered }) { await noteResolver() }
        let hasResolved = hasResolved.withLock { $0 }
        let results = probes.map { probe -> WayResult in
            func result(_ failure: WayResult.Failure?, detail: String? = nil) -> WayResult {
                let obstacle = failure == nil ? nil : network?.obstacle(to: probe)
                var result = probe.result(of: failure, obstacle: obstacle, hasResolved: hasResolved)
                result.detail = detail?.printable(limit: 300)
                return result
            }
            switch (probe.method, outcomes[probe.way]) {
            case (.calls, .answered?): return result(nil)
            case (.calls, .failed(let failure)?): return result(failure)
            case (.calls, _): return WayResult(probe.way, .unknown)
            case (.filter(let address), _):
                return network?.entrance(probe.way, listeningAt: address) ?? WayResult(probe.way, .unknown)
            case (.known(let failure, let detail), _): return result(failure, detail: detail)
            case (.engine, _), (.store, _):
                let complaint = complaints[probe.method] ?? nil
                return result(complaint == nil ? nil : .other, detail: complaint)
            }
        }
        return (results, network?.barriers(in: sight) ?? [])
    }

    /// Makes the calls of each network on a thread of its own.
    private func call(_ probes: [Probe]) async -> [Way: ProbeCalls.Outcome] {
        var byNetwork: [Int32?: [(way: Way, call: Probe.Call)]] = [:]
        for probe in probes {
            guard case .calls(let calls) = probe.method else { continue }
            byNetwork[probe.origin?.pid, default: []] += calls.map { (probe.way, $0) }
        }
        return await withTaskGroup(of: [(Way, ProbeCalls.Outcome)].self) { group in
            for (pid, calls) in byNetwork {
                group.addTask {
                    Array(zip(calls.map(\.way), await ProbeCalls.make(calls.map(\.call), inNetworkOf: pid)))
                }
            }
            var outcomes: [Way: ProbeCalls.Outcome] = [:]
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

    /// Returns nil for an agent that may not read the packet filter.
    private func inspect(_ sight: NodeSight) async -> MachineNetwork? {
        guard PacketFilter.isUsable, let ruleset = await readFilter() else { return nil }
        return try? await DispatchQueue.global().result {
            var network = MachineNetwork(ruleset: ruleset, own: sight.address, isTunnelled: sight.tunnel != nil)
            network.forwards = (try? readSmallFile("/proc/sys/net/ipv4/ip_forward"))?.first != UInt8(ascii: "0")
            network.hasUnlistedRules = FilterPulse.legacyTables(isSix: false).contains("filter")
            Self.addInterfaces(to: &network)
            return network
        }
    }

    private func readFilter() async -> FilterListing? {
        // The pulse comes first, so a change during the listing causes another one.
        let pulse = FilterPulse()
        if let known = filter.withLock({ $0 }), pulse.isReadable, known.pulse == pulse { return known.ruleset }
        guard let listing = try? await NetworkTool.nft("--stateless", "--terse", "list", "ruleset") else { return nil }
        let parsed: FilterListing? = try? await DispatchQueue.global().result {
            FilterListing(String(decoding: listing, as: UTF8.self))
        }
        guard let ruleset = parsed else { return nil }
        filter.withLock { $0 = (pulse, ruleset) }
        return ruleset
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
