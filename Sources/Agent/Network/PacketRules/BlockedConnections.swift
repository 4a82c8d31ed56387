import Foundation
import LaunchModel
import LocalNode

/// Reads the sets in which the ``IsolationRules`` note what they cut.
enum BlockedConnections {
    /// Returns those whose owner is still on the node.
    ///
    /// - Parameter listing: the output of `nft --json --numeric list table`.
    static func read(_ listing: [UInt8], among residents: [LocalInstance]) -> Set<NetworkReport.Crossing> {
        let root = (try? JSONSerialization.jsonObject(with: Data(listing))) as? [String: Any]
        let sets = (root?["nftables"] as? [[String: Any]] ?? []).compactMap { $0["set"] as? [String: Any] }
        let users = Dictionary(residents.map { (Int($0.user), $0.tag) }) { first, _ in first }
        let ports = Dictionary(residents.flatMap { one in one.ports.map { ($0.number, one.tag) } }) { first, _ in first
        }
        let tags = Set(residents.map(\.tag))
        let withMetadata = residents.first { $0.macPrefix == .metadata }?.tag

        func container(_ value: Any) -> IsolationTag? {
            guard let prefix = (value as? String).flatMap(MACPrefix.init(of:)) else { return nil }
            return prefix == .metadata ? withMetadata : prefix.tag.flatMap { tags.contains($0) ? $0 : nil }
        }

        var found: Set<NetworkReport.Crossing> = []
        for set in sets {
            for element in set["elem"] as? [[String: Any]] ?? [] {
                let value = (element["elem"] as? [String: Any])?["val"] as? [String: Any]
                guard let pair = value?["concat"] as? [Any], pair.count == 2 else { continue }
                let (name, number) = (set["name"] as? String, pair[1] as? Int ?? 0)
                let mark = (pair[0] as? Int).map { IsolationTag(rawValue: UInt16(truncatingIfNeeded: $0)) }
                let caller = mark ?? container(pair[0]) ?? .stranger
                let owner =
                    name == IsolationRules.byPort
                    ? ports[number] : name == IsolationRules.byUser ? users[number] : container(pair[1])
                guard let owner, owner != caller else { continue }
                found.insert(.init(caller: caller, owner: owner, port: name == IsolationRules.byPort ? number : nil))
            }
        }
        return found
    }
}
