/// A member's id. Records and messages show it in hexadecimal, as `member list` does.
package struct HexID: Hashable, Sendable, Codable, CustomStringConvertible {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let value = UInt64(try container.decode(String.self), radix: 16) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "an id is a hexadecimal number")
        }
        rawValue = value
    }

    package func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }

    package var description: String { String(rawValue, radix: 16) }
}

/// A proxy that offers to become a member.
package struct Standby: Hashable, Sendable, Codable {
    package var name: String
    package var zone: String?
    package var peerURLs: [String]
    /// The member that this gulpd was until its data was damaged.
    package var damagedMember: HexID?

    package init(name: String, zone: String?, peerURLs: [String], damagedMember: HexID? = nil) {
        self.name = name
        self.zone = zone
        self.peerURLs = peerURLs
        self.damagedMember = damagedMember
    }
}

/// The replacement of one voter, as the store records it.
struct Repair: Hashable, Sendable, Codable {
    enum Reason: String, Sendable, Codable { case dead, damaged }
    enum Outcome: String, Sendable, Codable {
        case replaced
        case calledOff = "called off"
    }

    var member: HexID
    var name: String
    var reason: Reason
    /// The number of voters before the repair, and after it.
    var voters: Int
    /// The proxy that takes the member's place; nil while there is none.
    var successor: Standby?
    /// The successor's id, once it has been added.
    var successorID: HexID?
    /// The members that this repair removes. Each is recorded before its removal, so that it can find out afterwards
    /// that no person removed it.
    var dismissed: [HexID] = []
    /// The peer URLs of the successors in the last hundred failed attempts, the latest last.
    var failed: [[String]] = []
    var outcome: Outcome?
    /// A snapshot carries the record into a new cluster, whose members may have the same ids. There it is ignored.
    var cluster: HexID?
    /// Times in RFC 3339, for people. No decision depends on them.
    var began: String?
    var ended: String?
}
