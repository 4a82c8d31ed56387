import Certificates
import Foundation
import HostPort
import LaunchModel

/// An IP address in its usual spelling.
struct NodeAddress: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    let description: String

    /// Returns nil for a host name, and for loopback.
    init?(_ text: String) {
        guard let host = CertifiedHost(text), host.isAddress, !host.isLoopback else { return nil }
        description = host.text
    }

    var isSix: Bool { description.contains(":") }
    /// The word of nftables for its protocol.
    var family: String { isSix ? "ip6" : "ip" }

    static func < (a: Self, b: Self) -> Bool { a.description < b.description }
}

/// Everything that a node knows about the cluster's network. It is saved, so that an agent can restart without the store.
struct NetworkState: Record {
    /// Another node, as it describes itself.
    struct Node: Record {
        var host: String
        var agentPort: Int
        var key: String?
        /// Whether it puts the caller's tag on its connections.
        var sendsTags: Bool

        init(_ record: NodeRecord) {
            host = record.address
            agentPort = record.agentAddress.split(separator: ":").last.flatMap { UInt16($0) }.map(Int.init) ?? 0
            key = record.network?.key.flatMap { Data(base64Encoded: $0) }.flatMap {
                $0.count == 32 ? $0.base64EncodedString() : nil
            }
            sendsTags = record.network?.sendsTags == true
        }
    }

    /// A node's word that its key belongs to an address.
    struct Claim: Record {
        var address: NodeAddress
        var key: String
        /// The number of revoked machines with its name. A further one ends the claim.
        var revocations: Int
    }

    var settings = NetworkSettings()
    /// nil until an interface has had this node's address.
    var place: FilterRules.Place?
    /// This node's public key. It outlasts a failure of the tunnel, so that the peers send nothing in the clear.
    var ownKey: String?

    /// By name.
    var nodes: [String: Node] = [:]
    /// The last answer for each host name.
    var resolved: [String: NodeAddress] = [:]
    /// The claims of the nodes that have shown their identity at the address.
    private(set) var proved: [String: Claim] = [:]

    func address(ofHost host: String) -> NodeAddress? { NodeAddress(host) ?? resolved[host] }

    /// Returns the present claims of the nodes that this one could reach.
    ///
    /// - Parameter revocations: their number for each name.
    func claims(revocations: [String: Int]) -> [String: Claim] {
        guard let own = place?.address else { return [:] }
        var claims: [String: Claim] = [:]
        for (name, node) in nodes {
            guard let key = node.key, let address = address(ofHost: node.host), address.isSix == own.isSix,
                address != own
            else { continue }
            claims[name] = Claim(address: address, key: key, revocations: revocations[name, default: 0])
        }
        return claims
    }

    /// Returns the addresses of some other nodes, as far as this one could reach them.
    func addresses(where isMeant: (Node) -> Bool = { _ in true }) -> [NodeAddress] {
        nodes.values.filter(isMeant).compactMap { address(ofHost: $0.host) }
            .filter { $0.isSix == place?.address.isSix && $0 != place?.address }.sorted()
    }

    /// A cloud gives a lost machine's address to a new one, so the later proof wins.
    mutating func accept(_ claim: Claim, of name: String) {
        proved = proved.filter { $0.value.address != claim.address }
        proved[name] = claim
    }

    /// Drops the proofs that are not among the present claims.
    mutating func keepProofs(of claims: [String: Claim]) { proved = proved.filter { claims[$0.key] == $0.value } }
}
