import EtcdClient
import Foundation

/// A person's order that a machine does not vote.
package struct Exclusion: Hashable, Sendable, Codable {
    /// The member that the machine was at the order.
    package var member: HexID?
    var cluster: HexID?
    /// That member's peer URLs. They let a machine be promoted although it does not offer itself.
    var peerURLs: [String]?
    /// For people. No decision depends on these.
    var since: String?
    var by: String?
}

extension Exclusion {
    /// Returns an order that is given now.
    package init(of member: HexID?, in cluster: HexID, peerURLs: [String]? = nil, by caller: String? = nil) {
        self.init(member: member, cluster: cluster, peerURLs: peerURLs, since: Date().ISO8601Format(), by: caller)
    }
}

/// The machines that self-repair must not choose, by name.
package struct Exclusions: Sendable {
    package var demoted: [String: Exclusion] = [:]
    package var retired: [String: Exclusion] = [:]

    package init() {}

    /// Whether self-repair must leave this proxy alone.
    package func bars(_ standby: Standby) -> Bool {
        if retired[standby.name] != nil { return true }
        guard let demotion = demoted[standby.name] else { return false }
        // A person has made it a member again since the demotion, so it may be rebuilt.
        return standby.damagedMember == nil || standby.damagedMember == demotion.member
    }

    /// Whether the machine was demoted before it became this member. A mark with its own id is a demotion under way.
    func hasEarlierDemotion(of member: ClusterMember) -> Bool {
        guard retired[member.name] == nil, let demotion = demoted[member.name] else { return false }
        return demotion.member != HexID(member.id)
    }

    /// Whether the leader is to remove this member from the voters.
    package func isRetired(_ member: HexID) -> Bool { retired.values.contains { $0.member == member } }
}
