import LaunchModel

/// Works through the requests of one subject in the order of their arrival.
///
/// The planner always acts on what is wanted. A request only tracks that work, so its changes travel in the
/// transactions that are written anyway, and giving it up undoes nothing.
struct RequestQueue {
    enum Verdict {
        case working(Cause?)
        /// The work has met an obstacle.
        case blocked(Cause)
        case ended(Request.State, Cause?)
        /// Where this verdict would fail the request, the instance's return to its former data begins instead.
        indirect case revocable(Verdict)
    }

    /// A request is given up when this attempt meets an obstacle too. The pauses double from one second.
    static let attempts = 6
    /// The most ended requests that the store keeps.
    static let endedKept = 1_000
    /// The most requests that one step changes.
    private static let batch = 20

    /// The election key of this engine.
    let claim: String
    let now: Timestamp
    /// A machine needs minutes to join, so a lack of nodes uses up no attempt meanwhile.
    var awaitsMachines = false

    /// Returns the edits for the requests in their order, up to the first one that stays open. A restore behind that one is
    /// advanced too, though it may not end yet: its instance returns to its former data only once the request has recorded
    /// the failure.
    func edits(
        for requests: [String: StoreEntry<Request>], _ clocks: inout Clocks, judge: (Request, _ place: Int64) -> Verdict
    )
        -> [Edit]
    {
        var edits: [Edit] = []
        let queue = requests.sorted { ($0.value.createRevision, $0.key) < ($1.value.createRevision, $1.key) }
        var isBehindAnother = false
        for (id, stored) in queue.prefix(Self.batch) {
            guard var old = stored.value, !isBehindAnother || old.seedID != nil else { continue }
            let new = advanced(old, by: judge(old, stored.createRevision))
            if isBehindAnother, new.state.isFinal { continue }
            if let retryAt = new.retryAt { clocks.wake(after: retryAt.milliseconds - now.milliseconds) }
            if new != old {
                var edit = Edit(nil)
                edit.compares = [.init(key: Keys.request(id), modRevision: stored.modRevision)]
                edit.puts = [.init(key: Keys.request(id), value: stored.rewritten(new))]
                if old.state == .queued { edit.takesUp = new }
                (old.reason, old.cause) = (new.reason, new.cause)
                edit.isMinor = old == new
                edits.append(edit)
            }
            if !new.state.isFinal { isBehindAnother = true }
        }
        return edits
    }

    private func advanced(_ request: Request, by verdict: Verdict) -> Request {
        var new = request
        (new.state, new.claim, new.retryAt) = (.working, claim, nil)
        new.attempts = min(max(1, request.attempts), Self.attempts)
        switch verdict {
        case .working(let cause): (new.reason, new.cause) = (cause?.sentence, cause)
        case .ended(let state, let cause):
            (new.state, new.claim, new.endedAt) = (state, nil, now)
            (new.reason, new.cause) = (cause?.sentence, cause)
        case .revocable(let verdict):
            let plain = advanced(request, by: verdict)
            guard plain.state == .failed, let cause = plain.cause else { return plain }
            new.attempts = 1
            let failure: Cause = cause.kind == .givenUp ? cause.causes?.first ?? cause : cause
            return advanced(new, by: .blocked(Cause.returningToData(because: failure)))
        case .blocked(let cause) where awaitsMachines && cause.isForLackOfNode:
            return advanced(request, by: .working(cause.awaitingMachine))
        case .blocked(let cause):
            (new.reason, new.cause) = (cause.sentence, cause)
            if let retryAt = request.retryAt {
                // A moment beyond every pause comes from a clock that is wrong.
                if (1...60_000).contains(retryAt.milliseconds - now.milliseconds) {
                    new.retryAt = retryAt
                    return new
                }
                new.attempts += 1
            }
            guard new.attempts < Self.attempts else {
                return advanced(new, by: .ended(.failed, Cause.givenUp(count: Self.attempts, because: cause)))
            }
            new.retryAt = Timestamp(milliseconds: now.milliseconds + 500 << Int64(new.attempts))
        }
        return new
    }

    /// Deletes the requests that ended first, many at once, when there are too many.
    static func prune(_ ended: [String: Int64]) -> Step? {
        guard ended.count > endedKept else { return nil }
        var edit = Edit(nil)
        for (id, revision) in ended.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }).prefix(
            Step.maximumOperations)
        {
            edit.delete(Keys.request(id), revision)
        }
        var step = Step(.requests)
        step.add(edit)
        return step
    }
}

extension Cause {
    /// The cause while the pools make machines. A lack of nodes then needs no advice.
    var awaitingMachine: Cause {
        isForLackOfNode && first(.waitsForMachine) == nil ? Cause.waitsForMachine(because: self) : self
    }
}
