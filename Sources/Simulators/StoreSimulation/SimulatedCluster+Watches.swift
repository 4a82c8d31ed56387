/// The clients' handling of their watches.
extension SimulatedCluster {
    /// Looks after a client's watch: begins it again where it is not served, and now and then does one of the things
    /// that clients do.
    func watchTimer(_ number: Int) {
        let watch = clients[number].watch
        guard now >= clients[number].watchTurnAt || watch.service == nil else { return }
        var pause = isCalm ? 500_000 : workload.timeToWatchTurn()
        defer {
            clients[number].watchTurnAt = now + pause
            agenda.schedule(.watchTimer(client: number), at: now + pause)
        }
        guard watch.service != nil else {
            pause = min(pause, 100_000 + random.below(500_000))
            return connectWatch(number)
        }
        // It may not have begun yet.
        guard let id = watch.id, let life = life(serving: watch), !isCalm || watch.isPaused else { return }
        switch workload.watchTurn(isPaused: watch.isPaused) {
        case .pause:
            census.count(.watchesPaused)
            clients[number].watch.isPaused = true
            life.post(.watch(.pause(id)))
        case .resume:
            clients[number].watch.isPaused = false
            life.post(.watch(.resume(id)))
        case .progress:
            life.post(.watch(.progress(id, behind: [id])))
        case .reconnect:
            disconnectWatch(number)
        case .replace:
            disconnectWatch(number)
            if number > 0 { newWatch(number) }
        }
    }

    private func life(serving watch: SimulatedWatch) -> MemberLife? {
        guard let service = watch.service, let life = lives[service.place], life.number == service.life else {
            return nil
        }
        return life
    }

    private func disconnectWatch(_ number: Int) {
        let watch = clients[number].watch
        if let id = watch.id { life(serving: watch)?.post(.watch(.cancel(id))) }
        clients[number].watch.disconnect()
    }

    private func newWatch(_ number: Int) {
        let situation = Workload.Situation(revision: acknowledged, compactable: 0)
        clients[number].watch = SimulatedWatch(workload.watch(situation), serial: clients[number].watch.serial)
    }

    private func connectWatch(_ number: Int) {
        let place = pickPlace()
        guard let life = lives[place] else { return }
        census.count(clients[number].watch.serial > 0 ? .watchReconnects : .watchesBegun)
        let request = clients[number].watch.connect(to: place, life: life.number)
        life.post(.watch(.create(WatchOwner(client: number, serial: clients[number].watch.serial), request)))
    }

    /// The member is gone, and with it the watches that it served.
    func loseWatches(at place: Int, _ random: inout SimulationRandom) {
        for client in clients.indices where clients[client].watch.service?.place == place {
            clients[client].watch.disconnect()
            agenda.schedule(.watchTimer(client: client), at: now + random.below(1_000_000))
        }
    }

    // MARK: What members tell

    func watchCreated(
        _ owner: WatchOwner, _ outcome: Result<WatchID, StoreError>, revision: Int64, by life: MemberLife
    ) {
        if owner.client == Self.outsideClient {
            return outside?.watchCreated(owner.serial, outcome, revision: revision) ?? ()
        }
        guard clients[owner.client].watch.serial == owner.serial, clients[owner.client].watch.service != nil else {
            // The client has gone elsewhere meanwhile.
            if case .success(let watch) = outcome { life.post(.watch(.cancel(watch))) }
            return
        }
        let range = clients[owner.client].watch.request.range
        let isEmpty = if case .before(let end) = range.end { !range.key.lexicographicallyPrecedes(end) } else { false }
        switch outcome {
        case .success(let watch) where !isEmpty:
            clients[owner.client].watch.began(as: watch, revision: revision, oracle)
        case .failure(.emptyWatchRange) where isEmpty:
            census.count(.invalidRequests)
            clients[owner.client].watch.disconnect()
            newWatch(owner.client)
        default:
            fail("member \(life.id) answers a request to watch \(range) with \(outcome)")
        }
    }

    func deliver(_ delivery: WatchDelivery, to owner: WatchOwner, from life: MemberLife) {
        let number = owner.client
        if number == Self.outsideClient { return outside?.deliver(delivery, to: owner.serial) ?? () }
        guard clients[number].watch.serial == owner.serial, clients[number].watch.service != nil else { return }
        trace.add(UInt64(delivery.revision), UInt64(number), UInt64(life.place))
        do {
            switch delivery.content {
            case .events(let events):
                census[.watchEvents] += events.count
                let shown = try clients[number].watch.receive(events, oracle)
                if clients[number].watch.showsEverything {
                    try history.watched(oracle.events[shown], by: number, at: now)
                }
            case .compacted(let revision):
                census.count(.watchesCompacted)
                try clients[number].watch.compacted(to: revision, oracle)
                agenda.schedule(.watchTimer(client: number), at: now + random.below(500_000))
            }
        } catch {
            fail("client \(number)'s \(error)")
        }
    }

    func tellProgress(_ owner: WatchOwner, revision: Int64, isRequested: Bool, from life: MemberLife) {
        let number = owner.client
        if number == Self.outsideClient {
            return outside?.tellProgress(to: owner.serial, revision: revision, isRequested: isRequested) ?? ()
        }
        guard clients[number].watch.serial == owner.serial, clients[number].watch.service != nil else { return }
        census.count(.watchProgress)
        trace.add(UInt64(revision), UInt64(number), UInt64(life.place) | 1 << 32)
        do {
            try clients[number].watch.progressed(to: revision, oracle)
        } catch {
            fail("client \(number)'s \(error)")
        }
    }
}
