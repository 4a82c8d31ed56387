import LaunchRecords

/// The nodes and the voters' places of a cluster: the part of `megam nodes -o json` that adding servers
/// needs. Release 0.4 prints it too.
package struct NodeRoster: Record {
    struct Node: Record {
        struct Identity: Record { var name, address: String }

        var record: Identity
        var up: Bool
    }

    struct Store: Record {
        var wanted: Int
        var voters: [String]
    }

    struct Security: Record { var admitted: [String: String] }

    /// The place in the store of a server that may vote.
    package enum VoterSlot: Hashable, Sendable {
        case taken
        /// A voter's place is free, and the leader has not filled it yet.
        case coming
        /// All voters' places are taken, one of them by the named voter, which is down.
        case heldBy(String)
        /// All voters' places are taken by running voters.
        case spare(seats: Int)
    }

    var nodes: [Node] = []
    var store: Store?
    var security: Security?

    /// The roster of a cluster that does not exist yet.
    package init() {}

    /// The number of voters that the store's leader keeps.
    package var wantedSlots: Int { store?.wanted ?? 0 }
    /// The number of voters that the store has.
    package var takenSlots: Int { store?.voters.count ?? 0 }
    var hasFreeVoterSlot: Bool { takenSlots < wantedSlots }
    /// The number of running nodes that may vote.
    package var liveVoters: Int { nodes.count { $0.up && mayVote($0.record.name) } }
    /// The names that a new node cannot have.
    var names: Set<String> {
        Set(nodes.map(\.record.name)).union((security?.admitted ?? [:]).keys).union(store?.voters ?? [])
    }

    func node(_ name: String) -> Node? { nodes.first { $0.record.name == name } }
    func mayVote(_ name: String) -> Bool { security?.admitted[name] == "voter" }
    package func isUp(_ name: String) -> Bool { node(name)?.up == true }
    /// False for a node that was forgotten or retired, or has never joined.
    package func knows(_ name: String) -> Bool { node(name) != nil || security?.admitted[name] != nil }

    package func seat(of name: String) -> VoterSlot {
        let voters = store?.voters ?? []
        if voters.contains(name) { return .taken }
        if hasFreeVoterSlot { return .coming }
        return voters.first { !isUp($0) }.map(VoterSlot.heldBy) ?? .spare(seats: voters.count)
    }
}

extension NodeRoster.VoterSlot {
    /// Says why the server does not vote, and what would change that; nil if it votes.
    package var warning: String? {
        switch self {
        case .taken: nil
        case .coming:
            "it does not vote in the store yet, although a voter's place is free; megam nodes says what self-repair waits for"
        case .heldBy(let other):
            "it does not vote in the store yet, because \(other) is down and keeps its place; if that one is gone for good, run megam nodes forget \(other)"
        case .spare(1):
            "it does not vote in the store, because two voters would survive no loss either. So the cluster does not survive "
                + "the loss of its one voter; megam nodes add --voter with a third server makes all three vote"
        case .spare(let seats):
            "it does not vote in the store, which keeps an odd number of at most five voters; it stands by to replace one of the \(seats) voters"
        }
    }
}
