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

/// Why self-repair changes the voters.
public enum RepairReason: String, Sendable, Codable, CaseIterable {
    case dead, damaged
    /// A person has retired the voter's machine.
    case retired
    /// The store has fewer voters than wanted.
    case vacancy
}

/// The change of one voter's place, as the store records it.
package struct Repair: Hashable, Sendable, Codable {
    package enum Outcome: String, Sendable, Codable, CaseIterable {
        case replaced, added, removed
        case calledOff = "called off"
    }

    /// The voter that leaves. A vacancy has the id 0, which no member has, and an empty name.
    package var member: HexID
    package var name: String
    package var reason: RepairReason
    /// Only in the stored form; see ``stored``.
    private var cause: RepairReason?
    /// The number of voters after the repair.
    package var voters: Int
    /// The member leaves without a successor.
    package var shrinks: Bool?
    /// The proxy that takes the member's place; nil while there is none.
    package var successor: Standby?
    /// The successor's id, once it has been added.
    package var successorID: HexID?
    /// The members that this repair removes. Each is recorded before its removal, so that it can find out afterwards
    /// that it is to go on as a proxy.
    package var dismissed: [HexID] = []
    /// The peer URLs of the successors in the last hundred failed attempts, the latest last.
    package var failed: [[String]] = []
    package var outcome: Outcome?
    /// A snapshot carries the record into a new cluster, whose members may have the same ids. There it is ignored.
    var cluster: HexID?
    /// Times in RFC 3339, for people. No decision depends on them.
    var began: String?
    var ended: String?

    package init(member: HexID, name: String, reason: RepairReason, voters: Int) {
        self.member = member
        self.name = name
        self.reason = reason
        self.voters = voters
    }

    /// The form of a repair under way in the store. A leader of 0.2 reads only the reasons `dead` and `damaged`. With
    /// one of those it finishes the repair or calls it off; with another it would repair nothing any more.
    var stored: Repair {
        guard reason != .dead, reason != .damaged else { return self }
        var stored = self
        stored.cause = reason
        stored.reason = .dead
        return stored
    }

    /// Undoes ``stored``.
    init(stored: Repair) {
        self = stored
        reason = stored.cause ?? stored.reason
        cause = nil
    }
}
