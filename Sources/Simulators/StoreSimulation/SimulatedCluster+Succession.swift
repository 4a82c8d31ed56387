/// A leader that dies takes no request with it.
extension SimulatedCluster {
    /// The leader dies while other members have writes under way. Their clients wait and do not ask again: the next leader
    /// answers them.
    func loseLeaderWithRequests() {
        guard failure == nil, oracle.clusterVersion >= .sessions else { return }
        var waiting: [ClientAddress] = []
        advance(until: now + 20_000_000) {
            waiting = writesUnderWay
            return !waiting.isEmpty
        }
        guard failure == nil, !waiting.isEmpty, let leader, keepsQuorum(without: [leader.id]) else { return }
        census.count(.leadersLostWithRequests)
        clientsWait = true
        defer { clientsWait = false }
        end(leader.place, &random)
        let elections = (swarm.isTurmoil ? 400 : 40) * swarm.electionTimeout
        advance(until: now + elections + 10_000_000) { !waiting.contains(where: isOwed) }
        guard failure == nil else { return }
        if let address = waiting.first(where: isOwed) {
            fail(
                "client \(address.client)'s write was under way when the leader died, and is never answered; \(situation)"
            )
        }
        start(leader.place)
    }

    /// Handles a request whose answer is lost, because its member got a snapshot instead of the request's entry. The client
    /// goes on without knowing the outcome.
    func loseAnswer(_ request: RequestID) {
        guard let address = ClientAddress(request) else { return }
        if address.client == Self.outsideClient { return reply(ClientReply(content: .lost), to: address) }
        guard isPending(address) else { return }
        clients[address.client].pending = nil
        agenda.schedule(.clientTimer(address), at: now + 1 + random.below(1_000))
    }

    /// Whether an answer must come: not from a member that was removed meanwhile.
    private func isOwed(_ address: ClientAddress) -> Bool {
        guard isPending(address), let life = lives[clients[address.client].member] else { return false }
        return oracle.members.contains { $0.id == life.id }
    }

    private func isPending(_ address: ClientAddress) -> Bool {
        address.client != Self.outsideClient && clients[address.client].pending != nil
            && clients[address.client].attempt == address.attempt
    }

    /// The writes that have reached a living member other than the leader.
    private var writesUnderWay: [ClientAddress] {
        guard let leader else { return [] }
        return clients.filter { client in
            guard let pending = client.pending, case .write = pending.request, pending.flaw == nil,
                client.member != leader.place, let life = lives[client.member], now - pending.sentAt > 300
            else { return false }
            return life.consensus.leadership.leader == leader.id && life.repeatsProposalsSince <= pending.sentAt
                && oracle.members.contains { $0.id == life.id }
        }.map { ClientAddress(client: $0.number, attempt: $0.attempt) }
    }

    /// Nobody may wait for a proposal that was left out and never applied.
    func checkLeftOut() {
        for proposal in oracle.takeLeftOut() {
            guard let address = ClientAddress(proposal.requestID), isPending(address),
                let life = lives[clients[address.client].member], life.id == proposal.origin,
                let pending = clients[address.client].pending, life.startedAt < pending.sentAt,
                oracle.members.contains(where: { $0.id == life.id })
            else { continue }
            fail("a write of client \(address.client) is left out as if it were repeated, and the client waits for it")
        }
    }
}
