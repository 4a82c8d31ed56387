import ChildProcess
import Foundation
import NodeKit

/// A program that reads or changes the machine's network.
enum NetworkTool: String {
    case ip, nft, wg
    case wireguardGo = "wireguard-go"

    /// An address or a route in the output of `ip --json`.
    struct Device: Decodable { var ifname, dev: String? }

    private var debianPackage: String {
        switch self {
        case .ip: "iproute2"
        case .nft: "nftables"
        case .wg: "wireguard-tools"
        case .wireguardGo: rawValue
        }
    }

    /// Returns its output.
    @discardableResult
    func callAsFunction(_ arguments: String..., input: String = "") async throws(AgentError) -> [UInt8] {
        let path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        var child = ChildProcess(rawValue, arguments, environment: ["PATH": path])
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
    func listed<Entry: Decodable>(as _: Entry.Type) -> [Entry] {
        (try? JSONDecoder().decode([Entry].self, from: Data(self))) ?? []
    }
}
