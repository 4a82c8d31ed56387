import Certificates
import Dispatch
import LaunchModel
import NodeKit
import Waiting

/// Puts a ``NetworkState`` into the kernel and the agent's directory, and reads back how it works.
struct NetworkInstaller {
    private struct Interface: Decodable { var ifname: String? }

    private let context: NodeContext
    private let identity: PrivateKey
    private var tunnel: Tunnel
    /// The state on the disk, which says what may be in the kernel.
    private(set) var saved: NetworkState?
    private var rules: FilterRules?
    private var plan: TunnelPlan?
    private var isSaved = true
    /// The keys of the peers that answer.
    private(set) var answering: Set<String> = []

    private var statePath: String { "\(context.data.path)/network" }
    private var table: String { "gulp_net_\(context.data.identity)" }

    var publicKey: String? { tunnel.publicKey }

    init(_ context: NodeContext, identity: PrivateKey) {
        self.context = context
        self.identity = identity
        tunnel = Tunnel(identity: identity)
        saved = (try? readSmallFile("\(context.data.path)/network", limitBytes: 64 << 20))
            .flatMap { try? NetworkState(json: $0) }
    }

    /// Returns nil if no interface has the address.
    static func place(at address: NodeAddress) async -> FilterRules.Place? {
        let listed = try? await NetworkTool.ip("--json", "address", "show", "to", address.description)
        let name = listed?.listed(as: Interface.self).compactMap(\.ifname).first
        return name.flatMap { $0.contains("\"") ? nil : FilterRules.Place(address: address, uplink: $0) }
    }

    /// A full disk must not keep the rules out of the kernel, so a failure is only tried again.
    mutating func save(_ state: NetworkState) async {
        guard state != saved || !isSaved else { return }
        saved = state
        let path = statePath
        isSaved =
            (try? await DispatchQueue.global().result { try replaceFile(path, state.json, isDurable: true) }) != nil
    }

    mutating func install(_ wanted: FilterRules) async throws {
        guard wanted != rules else { return }
        let (script, path) = (wanted.script(table: table), statePath)
        rules = nil
        try await DispatchQueue.global().result { try PacketFilter.load(script, keepingAt: path) }
        rules = wanted
    }

    /// Returns the crossings, after it has installed the rules again if a reload of the machine's firewall has dropped them.
    mutating func inspectFilter() async throws -> Set<NetworkReport.Crossing> {
        guard let installed = rules else { return [] }
        func list(_ family: String) async -> [UInt8]? {
            try? await NetworkTool.nft("--json", "--numeric", "list", "table", family, table)
        }
        guard let routed = await list("inet") else {
            rules = nil
            try await install(installed)
            return []
        }
        guard installed.settings.walls != .off else { return [] }
        let bridged = installed.residents.contains(where: \.isOnBridge) ? await list("bridge") : nil
        return Crossings.read(routed, among: installed.residents)
            .union(Crossings.read(bridged ?? [], among: installed.residents))
    }

    /// - Parameter again: also if the plan is the same, to mend the tunnel and to read its counters.
    mutating func install(_ wanted: TunnelPlan, again: Bool) async throws(AgentError) {
        guard again || wanted != plan else { return }
        (plan, answering) = (nil, [])
        answering = try await tunnel.install(wanted)
        plan = wanted
    }

    mutating func removeTunnel() async throws(AgentError) {
        try await Tunnel.remove()
        (tunnel, plan, answering) = (Tunnel(identity: identity), nil, [])
    }
}
