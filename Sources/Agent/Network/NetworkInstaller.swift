import Certificates
import Dispatch
import LaunchModel
import LocalNode
import Waiting

/// Puts a ``NetworkState`` into the kernel and the agent's directory, and reads back how it works.
struct NetworkInstaller {
    private let context: NodeContext
    private let identity: PrivateKey
    private var tunnel: Tunnel
    /// The state on the disk.
    private(set) var saved: NetworkState?
    private var rules: FilterRules?
    private var plan: TunnelPlan?
    /// Whether the kernel may have them.
    private var hasTables = false
    private(set) var hasTunnel = false
    /// The keys of the peers that answer.
    private(set) var answering: Set<String> = []
    /// The next installation adds these callers to the isolation rules.
    var callers: Set<IsolatedCaller> = []

    private var statePath: String { "\(context.data.path)/network" }
    private var table: String { "gulp_net_\(context.data.identity)" }

    init(_ context: NodeContext, identity: PrivateKey) {
        self.context = context
        self.identity = identity
        tunnel = Tunnel(identity: identity)
        saved = (try? readSmallFile("\(context.data.path)/network", limitBytes: 64 << 20))
            .flatMap { try? NetworkState(json: $0) }
        hasTables = (saved?.settings ?? NetworkSettings()) != NetworkSettings()
        hasTunnel = (saved?.settings.privateNetwork ?? .off) != .off
    }

    /// Returns nil if no interface has the address.
    static func place(at address: NodeAddress) async -> FilterRules.Place? {
        let listed = try? await NetworkTool.ip("--json", "address", "show", "to", address.description)
        guard let own = listed?.listed(as: NetworkTool.Device.self).compactMap(\.ifname).first else { return nil }
        var others: Set<String> = []
        for family in ["-4", "-6"] { others.formUnion((try? await NetworkTool.uplinks(ofFamily: family)) ?? []) }
        let uplinks = [own] + others.subtracting([own]).sorted()
        return FilterRules.Place(address: address, uplinks: uplinks.filter { !$0.contains("\"") })
    }

    /// Returns the node's report, without the silent nodes.
    ///
    /// - Parameter isLook: also repairs the tunnel, and reads the counters and the blocked connections.
    mutating func install(
        _ state: NetworkState, _ residents: [InstanceID: LocalInstance], isLook: Bool, after last: NetworkReport
    )
        async -> NetworkReport
    {
        var report = NetworkReport(settings: state.settings)
        let isOn = state.settings != NetworkSettings()
        hasTables = hasTables || isOn
        hasTunnel = hasTunnel || state.settings.privateNetwork != .off
        do {
            if hasTables { try await installFilter(state, residents) }
            hasTables = isOn
            let order = { (one: NetworkReport.Crossing) in (one.port ?? 0, one.caller, one.owner) }
            if isOn, isLook { report.crossings = await readCrossings().sorted { order($0) < order($1) }.forReport }
            if state.settings.walls != .off {
                if !isLook { report.crossings = last.crossings }
                report.sendsTags = state.place == nil ? nil : true
                report.unmarked =
                    residents.filter { $0.value.isOnBridge && $0.value.macPrefix == nil }.keys.sorted().forReport
            }
        } catch { report.filterProblem = "\(error)" }
        do { if hasTunnel { try await installTunnel(state, again: isLook) } } catch {
            report.tunnelProblem = error.description
        }
        if state.settings.privateNetwork != .off {
            report.key = tunnel.publicKey ?? state.ownKey
            report.isInUserSpace = Tunnel.isInUserSpace ? true : nil
        }
        for problem in [report.filterProblem, report.tunnelProblem].compactMap(\.self)
        where problem != last.filterProblem && problem != last.tunnelProblem && !Task.isCancelled {
            context.logger.error("cannot set up the network", metadata: ["error": "\(problem)"])
        }
        // The disk must say "off" only when the kernel is clean.
        if hasTables == isOn, hasTunnel == (state.settings.privateNetwork != .off) { await save(state) }
        return report
    }

    /// Lets the owner's own traffic reach the former peers of a revoked machine. The ports of its last runs stay closed.
    consuming func leaveTunnel(_ state: NetworkState, _ residents: [InstanceID: LocalInstance]) async {
        var alone = state
        alone.keepProofs(of: [:])
        try? await installFilter(alone, residents)
        try? await Tunnel.remove()
    }

    /// A full disk must not keep the rules out of the kernel, so a failure is only tried again.
    private mutating func save(_ state: NetworkState) async {
        guard state != saved else { return }
        let path = statePath
        let written: Void? = try? await DispatchQueue.global().result {
            try replaceFile(path, state.json, isDurable: true)
        }
        if written != nil { saved = state }
    }

    private mutating func installFilter(_ state: NetworkState, _ residents: [InstanceID: LocalInstance]) async throws {
        let wanted = FilterRules(
            settings: state.settings, place: state.place, residents: residents.sorted { $0.key < $1.key }.map(\.value),
            nodes: state.addresses(), taggers: state.addresses(where: \.sendsTags),
            peers: state.proved.values.map(\.address).sorted(), callers: callers)
        guard wanted != rules else { return }
        let (script, path, tables) = (wanted.script(table: table), statePath, context.tables)
        rules = nil
        try await DispatchQueue.global().result { try tables.load(script, keepingAt: path) }
        rules = wanted
    }

    private func readCrossings() async -> Set<NetworkReport.Crossing> {
        guard let installed = rules, installed.settings.walls != .off else { return [] }
        func list(_ family: String) async -> [UInt8]? {
            try? await NetworkTool.nft("--json", "--numeric", "list", "table", family, table)
        }
        guard let routed = await list("inet") else { return [] }
        let bridged = installed.residents.contains(where: \.isOnBridge) ? await list("bridge") : nil
        return BlockedConnections.read(routed, among: installed.residents)
            .union(BlockedConnections.read(bridged ?? [], among: installed.residents))
    }

    private mutating func installTunnel(_ state: NetworkState, again: Bool) async throws(AgentError) {
        guard state.settings.privateNetwork != .off else {
            try await Tunnel.remove()
            (tunnel, plan, answering, hasTunnel) = (Tunnel(identity: identity), nil, [], false)
            return
        }
        guard let place = state.place else {
            throw AgentError(
                "other nodes cannot reach an interface of it at \(context.configuration.advertiseHost); give gulp-join --address one that it has"
            )
        }
        let wanted = TunnelPlan(
            own: place.address, peers: state.proved.values.sorted { $0.address < $1.address },
            carriesTraffic: state.settings.privateNetwork == .on)
        guard again || wanted != plan else { return }
        if wanted.carriesTraffic, let uplink = place.uplinks.first { Tunnel.loosenReversePath(of: uplink) }
        (plan, answering) = (nil, [])
        answering = try await tunnel.install(wanted)
        plan = wanted
    }
}
