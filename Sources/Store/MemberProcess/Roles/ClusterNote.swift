import Foundation
import Proxy
import Storage

/// The contents of `cluster.json`. With it a gulpd finds its cluster when it has no usable data of a member.
struct ClusterNote: Equatable, Codable, Sendable {
    enum Role: String, Codable {
        case member, proxy
        /// The member found damage while it ran, which a start might not notice.
        case damaged
        /// The member has lost writes that it acknowledged. Its files look whole, but it must never vote again.
        case outdated
        /// The member was removed, and its data is being set aside.
        case replaced
        /// A person has removed the member, and the gulpd has stopped.
        case removed
    }

    var role: Role
    var cluster: HexID
    /// The member whose data is in the directory.
    var member: HexID?
    /// The client URLs of the other voters.
    var endpoints: [String]
    /// See ``KnownCluster`` for these three.
    var knownMembers: [HexID]?
    var removedMembers: [HexID]?
    var supersededClusters: [HexID]?
    /// The member that this proxy was, while it is not known to have been dismissed. A machine that a person has
    /// removed must not offer to vote again.
    var formerMember: HexID?
    /// The value of `--join` when this cluster last answered. A different value means that the operator wants the machine to
    /// follow the new address.
    var join: String?

    var knownCluster: KnownCluster {
        get {
            var known = KnownCluster(id: cluster.rawValue)
            known.members = knownMembers?.map(\.rawValue) ?? []
            known.removed = removedMembers?.map(\.rawValue) ?? []
            known.superseded = supersededClusters?.map(\.rawValue) ?? []
            return known
        }
        set {
            func stored(_ ids: [UInt64]) -> [HexID]? { ids.isEmpty ? nil : ids.map { HexID($0) } }
            cluster = HexID(newValue.id)
            knownMembers = stored(newValue.members)
            removedMembers = stored(newValue.removed)
            supersededClusters = stored(newValue.superseded)
        }
    }

    /// The id of the member whose data is here, if the cluster may have removed it and other voters are known that can be
    /// asked about that; otherwise nil.
    var memberInQuestion: HexID? { [.member, .damaged, .outdated].contains(role) && !endpoints.isEmpty ? member : nil }
}

extension DataDirectory {
    /// - Parameter canSearch: whether the flags lead to a running cluster, which makes a damaged note dispensable.
    func loadNote(canSearch: Bool = false) throws -> ClusterNote? {
        guard let bytes = try readNote() else { return nil }
        if let note = try? JSONDecoder().decode(ClusterNote.self, from: Data(bytes)) { return note }
        // The note is damaged. A member can do without it, because it writes a new one, and so can a proxy that can search
        // for its cluster. Any other proxy must not start: it would use `--initial-cluster`, and could found a second
        // cluster.
        if holdsMember || canSearch { return nil }
        throw ConfigurationError(
            "\(notePath) is damaged, so this proxy does not know its cluster; name a member by --join, without --initial-cluster"
        )
    }

    func save(_ note: ClusterNote) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
        try writeNote(Array(try encoder.encode(note)), isOfMember: ![.proxy, .replaced].contains(note.role))
    }
}
