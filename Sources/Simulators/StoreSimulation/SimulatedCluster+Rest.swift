/// The end of a run. The faults stop: now there must be a leader soon, every client must be served, and all members must come to
/// the same state.
extension SimulatedCluster {
    func comeToRest() {
        isCalm = true
        network.calm()
        ambushes = []
        for place in ids.indices {
            disks[place].fullUntil = 0
            disks[place].stalledUntil = 0
            disks[place].crawl = (0, 0)
            disks[place].surface.failsNextRead = false
        }
        if isRuined { return standStill() }
        if swarm.endsWithQuorum, options.members > 2 { restOnQuorum() }
        guard failure == nil else { return }
        census.count(.restsOfAll)
        isBareQuorum = false
        network.calm()
        for place in ids.indices where !disks[place].isDamaged && !oracle.removedMembers.contains(ids[place]) {
            staysDown[place] = false
            start(place)
        }
        serveAll()
        survivesSickness()
        loseLeaderWithRequests()
        agree()
    }

    /// No more than a majority is healed. The others are dead, or alive and cut off.
    private func restOnQuorum() {
        var lost = votersToBeSetUp
        guard keepsQuorum(without: lost) else { return }
        for place in shuffled(ids.indices.filter { ids[$0] != .none }) where keepsQuorum(without: lost + [ids[place]]) {
            lost.append(ids[place])
        }
        census.count(.restsOfQuorum)
        isBareQuorum = true
        let places = lost.compactMap(place)
        for place in places where random.chance(perMille: 500) {
            end(place, &random)
            staysDown[place] = true
        }
        network.cut(links { places.contains($0) || places.contains($1) })
        for place in ids.indices { start(place) }
        serveAll()
    }

    private func shuffled(_ places: [Int]) -> [Int] {
        var rest = places
        return places.map { _ in rest.remove(at: random.below(rest.count)) }
    }

    /// Until a leader is there, and then until every client was answered several times.
    private func serveAll() {
        // Wait for late messages, and for members that are still down or wait for their disk.
        let leftovers = swarm.straggleDelay + swarm.longestDown + 2 * swarm.slowSyncTime + 2_000_000
        // Allow many election timeouts. Without pre-vote, the only member whose log can win may have a slow clock, and
        // seldom campaigns first.
        let elections = (swarm.isTurmoil ? 400 : 20) * swarm.electionTimeout
        advance(until: now + leftovers + elections) { leader != nil }
        guard failure == nil else { return }
        guard leader != nil else { return fail("faults stopped and nobody is elected; \(situation)") }
        for client in clients.indices { clients[client].servedInCalm = 0 }
        let patience = elections + leftovers + 6 * swarm.patience * Int64(ids.count) + 20_000_000
        advance(until: now + patience) { clients.allSatisfy { $0.servedInCalm >= 3 } }
        guard failure == nil else { return }
        guard clients.allSatisfy({ $0.servedInCalm >= 3 }) else {
            return fail("faults stopped \(patience / 1_000_000) s ago and a client is still not served; \(situation)")
        }
    }

    private func agree() {
        guard failure == nil else { return }
        clientsBeginAnew = false
        // A leader with space for few uncommitted bytes revokes few leases at a time, and tries the others again later.
        let hasLittleRoom = swarm.maxUncommittedBytes < 1_000
        let revocations = hasLittleRoom ? Int64(oracle.leases.count) * LeaseTable.reportAgainAfter / 1_000 : 0
        let end = now + 20 * swarm.electionTimeout + 6 * swarm.patience + 60_000_000 + revocations
        while failure == nil {
            advance(until: end) { isAtRest }
            guard failure == nil else { return }
            guard isAtRest else { return fail("the members do not come to the same state; \(situation)") }
            // A digest reads every record, and so meets damage that nobody has met before.
            if compareStates() { return judgeHistory() }
        }
    }

    /// - Returns: whether all could be read.
    private func compareStates() -> Bool {
        for place in ids.indices {
            guard let life = lives[place], !oracle.removedMembers.contains(life.id) else { continue }
            checkMembers(life.consensus.status.configuration, of: life.id, at: oracle.lastApplied)
            guard failure == nil else { return true }
            do {
                try oracle.compareDigest(life.apply, of: life.id, &census)
                trace.add(try life.apply.store.digest())
            } catch let reason as MemberStop {
                stopped(place, reason)
                return false
            } catch {
                fail(String(describing: error))
            }
        }
        return true
    }

    private var isAtRest: Bool {
        let last = oracle.lastApplied
        return operatorIsDone
            && oracle.members.allSatisfy { member in
                // The consensus thread may not have heard yet what was applied.
                guard let life = place(of: member.id).flatMap({ lives[$0] }), life.consensusMail.isEmpty else {
                    return false
                }
                return life.apply.applied == last && life.readGate.isEmpty
            }
            && clients.allSatisfy { $0.pending == nil && $0.watch.hasSeenAll(oracle) }
            // Nobody renews them any more, so their time has come.
            && oracle.leases.isEmpty
    }

    /// Checks that a cluster with a damaged majority commits no writes. The remaining members cannot know which committed
    /// entries were lost.
    private func standStill() {
        for place in ids.indices { start(place) }
        // Entries that the others had committed may still become known.
        advance(until: now + swarm.straggleDelay + swarm.longestDown + 5 * swarm.electionTimeout) { false }
        let last = oracle.lastApplied
        advance(until: now + 10 * swarm.electionTimeout) { false }
        if oracle.lastApplied > last { fail("a majority is damaged, and writes are served nevertheless; \(situation)") }
    }
}
