/// A client's request to a member about its watches.
enum WatchOperation {
    case create(WatchOwner, WatchRequest)
    case cancel(WatchID)
    /// The client does not keep up.
    case pause(WatchID)
    case resume(WatchID)
    /// To be told of the revision, once the listed watches have shown all up to it.
    case progress(WatchID, behind: [WatchID])
}

struct WatchOwner {
    var client: Int
    /// The number of its connection.
    var serial: Int
}

/// The watches on the apply thread.
extension MemberLife {
    func handle(_ operation: WatchOperation) {
        switch operation {
        case .create(let owner, var request):
            request.caller = cluster.trustedCaller
            let outcome = apply.createWatch(request)
            if case .success(let watch) = outcome { watchers[watch] = owner }
            cluster.watchCreated(owner, outcome, revision: apply.store.revision, by: self)
        case .cancel(let watch):
            watchers[watch] = nil
            apply.cancelWatch(watch)
        case .pause(let watch): apply.pauseWatch(watch)
        case .resume(let watch): apply.resumeWatch(watch)
        case .progress(let watch, let others): progress.add(watch, behind: others)
        }
        answerProgress()
    }

    func catchUpWatches() throws {
        if apply.watchesNeedCatchUp {
            cluster.census.count(.watchCatchUps)
            deliver(try apply.catchUpWatches())
            answerProgress()
        }
        try readForFarWatches()
    }

    /// Another thread reads the history for watches that are far behind, and takes its time.
    private func readForFarWatches() throws {
        guard !isReadingHistory, let part = apply.beginCatchUp() else { return }
        isReadingHistory = true
        cluster.census.count(.farWatchCatchUps)
        let read = try part.read(CatchUpLimits(records: 30))
        let time = cluster.random.below(cluster.swarm.readTime)
        cluster.agenda.schedule(.historyRead(place: place, life: number, read), at: cluster.now + time)
    }

    func finishReading(_ part: WatchCatchUpPart) {
        isReadingHistory = false
        deliver(apply.finishCatchUp(part))
        answerProgress()
    }

    func deliver(_ deliveries: [WatchDelivery]) {
        for delivery in deliveries {
            guard let owner = watchers[delivery.watch] else {
                checkGuarded(delivery)
                continue
            }
            if case .compacted = delivery.content { watchers[delivery.watch] = nil }
            cluster.deliver(delivery, to: owner, from: self)
        }
    }

    private func answerProgress() {
        for watch in progress.takeAnswerable(apply.watches) { tellProgress(of: watch, isRequested: true) }
    }

    func tellQuietWatches() {
        for watch in apply.quietWatches() { tellProgress(of: watch, isRequested: false) }
    }

    private func tellProgress(of watch: WatchID, isRequested: Bool) {
        guard let owner = watchers[watch] else { return }
        cluster.tellProgress(owner, revision: apply.store.revision, isRequested: isRequested, from: self)
    }
}
