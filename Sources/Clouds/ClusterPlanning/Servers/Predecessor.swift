/// The former node of a server that was installed anew. The server takes its name and its place,
/// once a person has given that node up by its name: its machine may only be switched off, while its address has moved.
///
/// A host name proves nothing, since providers give all servers the same one. An address alone does not either:
/// a server can give itself any, and a voter's place comes with the cluster's keys. So the person's SSH must lead there too.
package struct Predecessor: Hashable, Sendable {
    package var name: String
    package var address: String
    /// Whether it has left a voter's place, which the server takes without being told to.
    package var leavesVotersPlace: Bool

    /// Returns nil for a server that is new to the cluster.
    ///
    /// - Parameters:
    ///   - facts: those of a server without a mark and without data.
    ///   - replaced: the node that a person has named by `--replace`.
    init?(of facts: ServerFacts, in record: ClusterRecord, _ roster: NodeRoster, replacing replaced: String?) {
        func isDialled(_ address: String) -> Bool {
            guard !ServerFacts.isPrivate(address), let own = facts.own(address) else { return false }
            return facts.dialled.flatMap(facts.own) == own
        }
        let recorded = record.servers?.last { server in
            // Another computer may have given the name to another server since.
            if let node = roster.node(server.name), node.record.address != server.address { return false }
            let isSameDestination = server.destination == facts.destination
            let isGivenUp = server.name == replaced || !roster.knows(server.name)
            guard facts.own(server.address) != nil else { return isSameDestination && isGivenUp }
            return isSameDestination || isDialled(server.address)
                || (facts.dialled != nil && facts.dialled == server.publicAddress)
        }
        let unrecorded = roster.nodes.map(\.record).first { isDialled($0.address) }
        if let recorded {
            name = recorded.name
            address = recorded.address
        } else if let unrecorded, ClusterOrder.isName(unrecorded.name) {
            name = unrecorded.name
            address = unrecorded.address
        } else {
            return nil
        }
        let hasVoted = recorded?.isVoter == true && recorded?.hasJoined == true
        // In release 0.4 a forgotten voter keeps its place in the store.
        let hasVoterSlot = roster.hasFreeVoterSlot || roster.seat(of: name) == .taken
        // An interrupted command may have replaced the former node's entry with the new server's. `inheritsVote` then
        // records that the former node was a voter.
        let hasInherited = recorded?.inheritsVote == true && recorded?.hasJoined == false
        leavesVotersPlace = roster.mayVote(name) || hasInherited || (hasVoted && hasVoterSlot)
    }

    /// Tells a person how to put a server in the place of a node that the cluster still has.
    static func requestToReplace(_ name: String, by destination: String) -> String {
        "If that machine was installed anew or is gone for good, run megam nodes add \(destination) --replace \(name) "
            + "with your other flags. Like megam nodes forget \(name), that cannot be undone"
    }
}
