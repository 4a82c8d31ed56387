/// A watch that exists only to be judged: its caller is drawn, and no client reads its events.
struct GuardedWatch {
    var id: WatchID
    var key: [UInt8]
    var end: [UInt8]
    var caller: Caller
    var isPaused = false
    /// The store's revision when the caller lost its right; nil while it has it.
    var lostAt: Int64?
}

/// A member's part in a run with logins: it proposes auth commands, and its verdicts are compared with the model's.
extension MemberLife {
    private static let guardedWatchCount = 6

    private var model: AccessModel { cluster.oracle.access.model(at: apply.applied) }

    /// The caller with which a client's write enters the log. As in production, it is anonymous while this member
    /// knows of no logins.
    func drawCaller(rootPerMille: Int) -> Caller {
        guard cluster.options.logins, apply.store.auth.isEnabled else { return .anonymous }
        return cluster.draws.caller(apply.store.auth, rootPerMille: rootPerMille)
    }

    func tendLogins() throws {
        guard cluster.options.logins, !cluster.isCalm, cluster.now >= nextLoginTurn else { return }
        nextLoginTurn = cluster.now + 400_000
        try tendGuardedWatches()
        guard cluster.draws.random.chance(perMille: 400), apply.loginsObstacle == nil else { return }
        cluster.census.count(.authCommands)
        let command = cluster.draws.command(apply.store.auth)
        propose(.auth(command), by: drawCaller(rootPerMille: 900), inTerm: nil)
    }

    // MARK: Reads

    /// Judges a read for a drawn caller, by the state that answers it. The client gets its answer in any case.
    func checkVerdict(on question: ReadQuestion) throws {
        guard cluster.options.logins else { return }
        let leases = apply.store.leases
        func keys(of lease: Int64) -> [AccessModel.Need] { leases.keys(of: lease).map { .read($0, end: []) } }
        let (request, needs): (AccessRequest, [AccessModel.Need])
        switch question {
        case .range(let query): (request, needs) = (.range(query), [.read(query.key, end: query.rangeEnd)])
        case .transaction(let transaction):
            request = .command(.transaction(transaction))
            needs = AccessModel.needs(of: StoreCommand.transaction(transaction), leases)
        case .hashKV: (request, needs) = (.hash, [.root])
        case .leases: (request, needs) = (.leaseList, [.login] + leases.ids.flatMap(keys))
        case .renewLease(let lease):
            (request, needs) = (.leaseKeepAlive(lease), AccessModel.needs(toUse: lease, leases))
        case .timeToLive(let lease, let withKeys):
            request = .leaseTimeToLive(lease, withKeys: withKeys)
            needs = [.login] + (withKeys ? keys(of: lease) : [])
        case .alarms: return
        }
        let caller = cluster.draws.caller(apply.store.auth, rootPerMille: 0)
        let refusal = apply.refusal(of: request, by: caller)
        guard (refusal == nil) == model.permits(needs, to: caller) else {
            throw Violation(
                "member \(id) judges a read wrongly: \(request) by \(caller) gets \(refusal?.message ?? "in")")
        }
        if refusal != nil { cluster.census.count(.readsForbidden) }
    }

    // MARK: Watches

    private func tendGuardedWatches() throws {
        guardedWatches.removeAll { apply.watches.request(of: $0.id) == nil }
        if guardedWatches.count >= Self.guardedWatchCount { apply.cancelWatch(guardedWatches.removeFirst().id) }
        if let position = guardedWatches.indices.last, cluster.draws.random.chance(perMille: 300) {
            guardedWatches[position].isPaused.toggle()
            let watch = guardedWatches[position]
            if watch.isPaused { apply.pauseWatch(watch.id) } else { apply.resumeWatch(watch.id) }
        }
        let (key, end) = cluster.draws.range()
        let caller = cluster.draws.caller(apply.store.auth, rootPerMille: 0)
        // A token that was issued while logins were off does not exist.
        if case .signedToken = caller, !apply.store.auth.isEnabled { return }
        let start = cluster.draws.random.pick([0, 0, max(1, apply.store.revision - 20)])
        let outcome = apply.createWatch(WatchRequest(key: key, rangeEnd: end, startRevision: start, caller: caller))
        let isForbidden = if case .failure(.auth) = outcome { true } else { false }
        guard isForbidden != model.permits([.read(key, end: end)], to: caller) else {
            throw Violation("member \(id) judges a watch wrongly: \(key) to \(end) by \(caller) gets \(outcome)")
        }
        guard case .success(let watch) = outcome else { return }
        guardedWatches.append(GuardedWatch(id: watch, key: key, end: end, caller: caller))
    }

    /// Fails unless exactly those watches have ended whose callers lost their right in one of the states.
    func checkEnded(_ ended: [EndedWatch], by states: [(from: LogIndex, model: AccessModel)]) throws {
        var expected: Set<WatchID> = []
        for (position, watch) in guardedWatches.enumerated() where watch.lostAt == nil {
            let need = AccessModel.Need.read(watch.key, end: watch.end)
            guard let loss = states.first(where: { !$0.model.permits([need], to: watch.caller, isRunning: true) })
            else { continue }
            guardedWatches[position].lostAt = cluster.oracle.revision(at: loss.from)
            expected.insert(watch.id)
            if apply.watches.request(of: watch.id) != nil {
                throw Violation("member \(id) lets a watch of \(watch.caller) outlive its right, lost at \(loss.from)")
            }
        }
        guard Set(ended.map(\.watch)) == expected else {
            throw Violation("member \(id) ends the watches \(ended), and should end \(expected.sorted())")
        }
        cluster.census[.watchesForbidden] += ended.count
    }

    /// Fails if a delivery shows an event that was written after its watch lost its right.
    func checkGuarded(_ delivery: WatchDelivery) {
        guard let position = guardedWatches.firstIndex(where: { $0.id == delivery.watch }) else { return }
        guard case .events(let events) = delivery.content else {
            guardedWatches.remove(at: position)
            return
        }
        guard let limit = guardedWatches[position].lostAt, let last = events.last else { return }
        if (Self.revision(ofEvent: last) ?? .max) > limit {
            cluster.fail(
                "member \(id) shows a watch an event that was written after its right ended at revision \(limit)")
        }
    }

    /// An event is a type, if it is a deletion, and then the tag, the length and the bytes of its record.
    private static func revision(ofEvent event: [UInt8]) -> Int64? {
        let record = event.dropFirst(event.first == 0x08 ? 3 : 1).drop { $0 >= 0x80 }.dropFirst()
        return try? KeyValueRecord(decoding: Array(record)).modRevision
    }
}
