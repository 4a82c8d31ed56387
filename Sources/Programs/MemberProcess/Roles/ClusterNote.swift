import Autopilot
import Foundation
import Storage

/// The contents of `cluster.json`. With it a gulpd finds its cluster when it has no usable data of a member.
struct ClusterNote: Equatable, Codable, Sendable {
    enum Role: String, Codable {
        case member, proxy
        /// The member found damage while it ran, which a start might not notice.
        case damaged
        /// The member has lost writes that it acknowledged. Its files look whole, but it must never vote again.
        case outdated
        /// Self-repair has removed the member, and its data is being set aside.
        case replaced
        /// A person has removed the member.
        case removed
    }

    var role: Role
    var cluster: HexID
    /// The member whose data lies in the directory.
    var member: HexID?
    /// The client URLs of the other voters.
    var endpoints: [String]

    /// The member, if its fate is open and there is a cluster to ask about it.
    var memberInQuestion: HexID? { [.member, .damaged, .outdated].contains(role) && !endpoints.isEmpty ? member : nil }
}

extension DataDirectory {
    func loadNote() throws -> ClusterNote? {
        guard let bytes = try readNote() else { return nil }
        if let note = try? JSONDecoder().decode(ClusterNote.self, from: Data(bytes)) { return note }
        // A member writes its note anew. A proxy that went by its flags instead could found a second cluster.
        if holdsMember { return nil }
        throw ConfigurationError("\(notePath) is damaged; delete it, and this gulpd finds its cluster by its flags")
    }

    func save(_ note: ClusterNote) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
        try writeNote(Array(try encoder.encode(note)))
    }
}
