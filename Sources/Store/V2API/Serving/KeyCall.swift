import EtcdClient

/// Performs one request for `/v2/keys`.
struct KeyCall {
    /// A change that other changes have kept from its commit for this long is given up.
    private static let patience = Duration.seconds(10)

    let request: KeyRequest
    let tree: Tree
    let caller: Caller
    let turns: Turns

    func read() async throws -> Reply {
        do {
            return try await readAtOneRevision()
        } catch let error as EtcdError where error.reason == .compacted {
            return try await readAtOneRevision()
        }
    }

    private func readAtOneRevision() async throws -> Reply {
        let place = try await locate()
        var listing = Listing(of: try place.existingNode(), in: tree, isRecursive: request.isRecursive)
        // The member has reached the lookup's revision, so the pages need no further word from the leader.
        var options = GetOptions()
        options.isSerializable = true
        options.revision = place.header.revision
        while let range = listing.unread {
            options.limit = listing.pageKeys
            let page = try await caller.get(range, options)
            try listing.add(page.kvs, hasMore: page.hasMore)
        }
        let body = listing.json(nowMilliseconds: wallMilliseconds()).line
        return Reply(status: 200, headers: Reply.headers(of: place.header), body: body)
    }

    func change() async throws -> Reply {
        let deadline = ContinuousClock.now + Self.patience
        let key = tree.key(of: request.path)
        // The lookup comes first, so that a caller without rights never has a turn.
        let place = try await locate()
        if await !turns.isContended(key), case .done(let reply) = try await attempt(from: place) { return reply }
        await turns.begin(key)
        defer { Task { [turns] in await turns.end(key) } }
        var outcome = Outcome.conflict(try await locate())
        while true {
            switch outcome {
            case .done(let reply): return reply
            case .conflict(let place):
                guard ContinuousClock.now < deadline else {
                    throw KeyError(.storeFailed, "other changes of this key kept coming first; nothing was changed")
                }
                outcome = try await attempt(from: place)
            }
        }
    }

    private enum Outcome {
        case done(Reply)
        /// Nothing was changed, because the state is now another.
        case conflict(Place)
    }

    private func attempt(from place: Place) async throws -> Outcome {
        let now = wallMilliseconds()
        let change = try Change(place, nowMilliseconds: now)
        let result: TransactionResult
        do {
            result = try await caller.commit(change.transaction)
        } catch let error as EtcdError where error.reason == .noSpace && request.action == .compareAndDelete {
            result = try await caller.commit(Change(place, nowMilliseconds: now, marksRemoval: false).transaction)
        }
        guard result.succeeded else {
            // If the store has not changed since the lookup, a retry would fail again. The lookup has seen everything that
            // is compared except the name that a POST generates, so a key with that name exists.
            if result.header.revision == place.header.revision { throw place.refusal(.keyExists, change.node.path) }
            return .conflict(place.lookup.place(in: result))
        }
        let event = change.event(of: result)
        let body = event.json(nowMilliseconds: wallMilliseconds(), omitsNodes: request.omitsNodes).line
        return .done(Reply(status: event.status, headers: Reply.headers(of: result.header), body: body))
    }

    /// Looks up the path with all its ancestors. If the caller may not read them all, it climbs as far as it needs and may.
    private func locate() async throws -> Place {
        func look(levels: Int) async throws -> Place? {
            let lookup = Lookup(request, in: tree, levels: levels)
            do {
                return lookup.place(in: try await caller.commit(Transaction().then(lookup.operations)))
            } catch let error as EtcdError where error.reason == .permissionDenied {
                return nil
            }
        }
        if let place = try await look(levels: .max) { return place }
        guard var place = try await look(levels: 1) else { throw KeyError.unauthorized }
        while place.nearest == nil, let wider = try await look(levels: place.missing.count + 1) { place = wider }
        return place
    }
}
