import Certificates
import Foundation
import LaunchModel
import LocalNode

/// Puts a ``TunnelPlan`` into the kernel. Each call restores whatever is missing.
struct Tunnel {
    private struct Rule: Decodable { var priority: Int }

    private static let name = NetworkSettings.interface

    private let privateKey: String
    /// nil until the interface has been up.
    private(set) var publicKey: String?
    private var configuration: String?
    private var handshakes = Handshakes()

    init(identity: PrivateKey) { privateKey = Data(identity.derived(for: "wireguard").bytes).base64EncodedString() }

    private static var exists: Bool { if_nametoindex(name) != 0 }
    static var isInUserSpace: Bool { access("/var/run/wireguard/\(name).sock", F_OK) == 0 }

    /// Returns the keys of the peers that answer.
    mutating func install(_ plan: TunnelPlan) async throws(AgentError) -> Set<String> {
        do { try await configure(plan) } catch {
            try await Self.route(plan, hasInterface: false)
            throw error
        }
        try await Self.route(plan, hasInterface: true)
        try await Self.checkPath(plan)
        let dump = try await NetworkTool.wg("show", Self.name, "dump")
        return handshakes.answering(in: String(decoding: dump, as: UTF8.self), at: .now)
    }

    static func remove() async throws(AgentError) {
        for family in ["-4", "-6"] {
            try await setRules([], family)
            _ = try? await NetworkTool.ip(family, "route", "flush", "table", "\(TunnelPlan.table)")
        }
        // `wireguard-go` ends with its interface.
        if exists { try await NetworkTool.ip("link", "delete", name) }
    }

    private mutating func configure(_ plan: TunnelPlan) async throws(AgentError) {
        if !Self.exists {
            configuration = nil
            let isInKernel = (try? await NetworkTool.ip("link", "add", Self.name, "type", "wireguard")) != nil
            if !isInKernel { try await NetworkTool.wireguardGo(Self.name) }
        }
        let wanted = plan.configuration(privateKey: privateKey)
        if wanted != configuration { try await NetworkTool.wg("syncconf", Self.name, "/dev/stdin", input: wanted) }
        try await NetworkTool.ip("link", "set", Self.name, "mtu", "\(TunnelPlan.mtu)", "up")
        if publicKey == nil {
            publicKey = String(
                decoding: try await NetworkTool.wg("pubkey", input: privateKey).prefix(44), as: UTF8.self)
        }
        configuration = wanted
    }

    private static func route(_ plan: TunnelPlan, hasInterface: Bool) async throws(AgentError) {
        let family = plan.own.isSix ? "-6" : "-4"
        // A table without routes does not exist.
        let present =
            (try? await NetworkTool.ip(family, "--json", "route", "show", "table", "\(TunnelPlan.table)")) ?? []
        let changes = plan.changes(to: present.listed(as: TunnelPlan.Route.self), hasInterface: hasInterface)
        try await perform(changes, family)
        try await setRules(plan.rules, family)
    }

    private static func checkPath(_ plan: TunnelPlan) async throws(AgentError) {
        guard plan.carriesTraffic, let peer = plan.peers.first?.address else { return }
        let way = try await NetworkTool.ip("--json", "route", "get", "\(peer)", "from", "\(plan.own)")
        guard way.listed(as: NetworkTool.Device.self).first?.dev != name else { return }
        throw AgentError(
            "another routing rule leads past the tunnel; give it a priority above \(TunnelPlan.priorities.upperBound) (ip rule lists them)"
        )
    }

    /// A strict check of the reverse path would refuse the peers' ARP requests, since the route back leads through the
    /// tunnel.
    static func loosenReversePath(of interface: String) {
        func path(_ name: String) -> String { "/proc/sys/net/ipv4/conf/\(name)/rp_filter" }
        let modes = ["all", interface].compactMap { try? readSmallFile(path($0))?.first }
        guard modes.max() == UInt8(ascii: "1") else { return }
        try? "2".write(toFile: path(interface), atomically: false, encoding: .utf8)
    }

    private static func setRules(_ wanted: [String], _ family: String) async throws(AgentError) {
        let present = ((try? await NetworkTool.ip(family, "--json", "rule", "show")) ?? []).listed(as: Rule.self)
            .map(\.priority).filter(TunnelPlan.priorities.contains)
        guard present.count != wanted.count else { return }
        // The rule that leads into the tunnel must not outlast its exceptions.
        try await perform(present.reversed().map { "rule del priority \($0)" } + wanted, family)
    }

    private static func perform(_ lines: [String], _ family: String) async throws(AgentError) {
        guard !lines.isEmpty else { return }
        try await NetworkTool.ip(family, "-batch", "-", input: lines.joined(separator: "\n") + "\n")
    }
}
