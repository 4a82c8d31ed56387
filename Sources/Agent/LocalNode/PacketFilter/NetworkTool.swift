import ChildProcess
import Foundation

/// A program that reads or changes the machine's network.
package enum NetworkTool: String {
    case ip, bridge, nft, iptables, wg
    case wireguardGo = "wireguard-go"
    case firewallCommand = "firewall-cmd"
    case save = "iptables-nft-save"
    case restore = "iptables-nft-restore"
    case saveSix = "ip6tables-nft-save"
    case restoreSix = "ip6tables-nft-restore"
    case saveLegacy = "iptables-legacy-save"
    case restoreLegacy = "iptables-legacy-restore"
    case saveLegacySix = "ip6tables-legacy-save"
    case restoreLegacySix = "ip6tables-legacy-restore"

    private static let path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    /// Returns the programs that list and change the tables of one kind of iptables.
    package static func iptablesPrograms(isLegacy: Bool, isSix: Bool) -> (save: NetworkTool, restore: NetworkTool) {
        if isLegacy { return isSix ? (.saveLegacySix, .restoreLegacySix) : (.saveLegacy, .restoreLegacy) }
        return isSix ? (.saveSix, .restoreSix) : (.save, .restore)
    }

    package var isInstalled: Bool {
        Self.path.split(separator: ":").contains { access("\($0)/\(rawValue)", X_OK) == 0 }
    }

    /// An address or a route in the output of `ip --json`.
    package struct Device: Decodable { package var ifname, ifalias, dev, dst: String? }

    /// Returns the devices of the default routes, the preferred one first.
    ///
    /// - Parameter family: `-4` or `-6`.
    package static func uplinks(ofFamily family: String) async throws(AgentError) -> [String] {
        try await ip(family, "--json", "route", "show", "default").listed(as: Device.self).compactMap(\.dev)
    }

    private var debianPackage: String {
        switch self {
        case .ip, .bridge: "iproute2"
        case .nft: "nftables"
        case .wg: "wireguard-tools"
        case .wireguardGo: rawValue
        case .firewallCommand: "firewalld"
        case .iptables, .save, .restore, .saveSix, .restoreSix, .saveLegacy, .restoreLegacy, .saveLegacySix,
            .restoreLegacySix:
            "iptables"
        }
    }

    /// Returns its output.
    @discardableResult
    package func callAsFunction(_ arguments: String..., input: String = "") async throws(AgentError) -> [UInt8] {
        try await run(arguments, input: input)
    }

    /// Returns its output.
    @discardableResult
    package func run(_ arguments: [String], input: String = "") async throws(AgentError) -> [UInt8] {
        var child = ChildProcess(rawValue, arguments, environment: ["PATH": Self.path])
        child.input = Array(input.utf8)
        let outcome = await child.run()
        switch outcome.ending {
        case .exited(0): return outcome.output
        case .notStarted(ENOENT):
            throw AgentError(
                "there is no program \(rawValue); run apt install --no-install-recommends \(debianPackage) there")
        default:
            let said = String(decoding: outcome.errors, as: UTF8.self).split(separator: "\n").filter {
                $0.first?.isASCII == true
            }
            throw AgentError("\(rawValue) \(outcome.ending): \(said.prefix(2).joined(separator: "; ").prefix(200))")
        }
    }
}

extension [UInt8] {
    /// Reads a list that `ip --json` has printed.
    package func listed<Entry: Decodable>(as _: Entry.Type) -> [Entry] {
        (try? JSONDecoder().decode([Entry].self, from: Data(self))) ?? []
    }
}
