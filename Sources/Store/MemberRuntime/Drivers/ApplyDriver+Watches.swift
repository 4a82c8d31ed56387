import Replica

/// The watches of this member's clients.
extension ApplyDriver {
    /// - Parameter isLive: true if the deliveries come from the last apply. An overloaded loop then gets them later.
    func deliver(_ deliveries: [WatchDelivery], isLive: Bool = false) {
        if deliveries.isEmpty { return }
        let isOverloaded = traffic.map { isLive && $0.isOverloaded }
        // Remember each loop's previous delivery: watches of one range are usually adjacent and share their events.
        var former = [WatchDelivery?](repeating: nil, count: outbound.count)
        for delivery in deliveries {
            guard let place = watchPlaces[delivery.watch] else { continue }
            if isOverloaded[place.loop] {
                machine.takeBack(delivery.watch)
                continue
            }
            if case .compacted = delivery.content { forget(delivery.watch) }
            outbound[place.loop].watches.append(.delivery(delivery))
            outbound[place.loop].eventBytes += delivery.byteCount(beside: former[place.loop])
            former[place.loop] = delivery
        }
    }

    /// Hands each loop what this turn has for it.
    func sendOutbound() {
        for loop in outbound.indices where outbound[loop].eventBytes > 0 {
            outbound[loop].load = traffic[loop].carry(outbound[loop].eventBytes)
        }
        outlet.flush(&outbound)
    }

    func handle(_ operation: WatchOperation) {
        switch operation {
        case .create(let place, let token, let request):
            let outcome = machine.createWatch(request)
            if case .success(let watch) = outcome {
                watchPlaces[watch] = place
                watchesByPlace[place, default: []].insert(watch)
            }
            outbound[place.loop].watches.append(
                .created(token: token, outcome: outcome, revision: machine.store.revision))
        case .cancel(let watches):
            for watch in watches {
                forget(watch)
                machine.cancelWatch(watch)
            }
            answerProgress()
        case .pause(let watches):
            for watch in watches { machine.pauseWatch(watch) }
        case .resume(let watches):
            for watch in watches { machine.resumeWatch(watch) }
        case .refuse(let place, let reason):
            outbound[place.loop].watches.append(
                .refused(stream: place.stream, reason: reason, revision: machine.store.revision))
        case .progress(let place):
            // As in etcd, a stream without watches gets no answer.
            guard let watches = watchesByPlace[place] else { break }
            progress.add(place, behind: Array(watches))
            answerProgress()
        }
    }

    func forget(_ watch: WatchID) {
        guard let place = watchPlaces.removeValue(forKey: watch) else { return }
        watchesByPlace[place]?.remove(watch)
        if watchesByPlace[place]?.isEmpty == true { watchesByPlace[place] = nil }
    }

    /// Answers the progress requests whose watches have caught up, so that each answer follows the events it covers.
    func answerProgress() {
        for place in progress.takeAnswerable(machine.watches) {
            outbound[place.loop].watches.append(.progress(stream: place.stream, revision: machine.store.revision))
        }
    }

    func notifyQuietWatches() {
        for watch in machine.quietWatches() {
            guard let place = watchPlaces[watch] else { continue }
            outbound[place.loop].watches.append(.quiet(watch, revision: machine.store.revision))
        }
    }

    // MARK: Catching up

    /// Whether watches can go on catching up here and now.
    var canCatchUp: Bool { machine.watchesNeedCatchUp && !traffic.contains { $0.isCongested } }

    /// Lets watches catch up unless an event loop is congested. Watches that are slightly behind are served here. For
    /// the others a reader thread reads the history, one part at a time.
    func catchUpWatches() throws {
        guard machine.watches.needsCatchUp, !traffic.contains(where: { $0.isCongested }) else { return }
        if machine.watchesNeedCatchUp {
            deliver(try machine.catchUpWatches())
            answerProgress()
        }
        guard !isReadingHistory, let part = machine.beginCatchUp() else { return }
        isReadingHistory = true
        readers.run { [workplace, fail] in
            do { workplace.enqueue(.historyRead(try part.read(.long))) } catch { fail(error) }
        }
    }
}
