import LaunchModel
import RunModel

extension InstanceMachine {
    /// Compares the desired state with the actual one, and returns the effects to perform now, in order.
    mutating func settle(_ now: Now, _ authority: Authority, _ volumes: Volumes, _ fate: Fate) -> [Effect] {
        if state.run == nil { record?.portHolders = nil }
        var effects = advance(now, authority, volumes, fate)
        effects += settleChecks(now) + settleRole()
        // In a secure cluster every start sets `isOpenRun` to false. So a live run for which it is nil began while the
        // cluster was open.
        let isOpenRun = record?.isOpenRun ?? true
        record?.isOpenRun = authority.isolates && state.run != nil ? isOpenRun : nil
        // Do not save into a directory that is being deleted: a later agent would start the instance from that record.
        if let record, disk != .directory(saved: record), !state.hasBegunClearing {
            disk = .directory(saved: record)
            // The record is saved first, so that the next agent knows of every step that may have begun.
            effects.insert(.save(instance, record), at: 0)
        }
        return effects
    }

    /// The token of the assignment that must exist when the next report is written, because a run waits for that
    /// report.
    var awaitedToken: Int64? {
        guard state.run == nil, store.isConfirmed, case .assigned(let token, let assignment) = store.wish,
            assignment.run,
            store.reportedToken != token, let record, record.token == token,
            assignment.component.onDisconnect == .stop || record.attempt == 0
        else { return nil }
        return token
    }

    /// Extends the deadline of a run whose assignment was seen under the present registration.
    mutating func renewal(until moment: BootTime) -> Effect? {
        guard store.isConfirmed, case .assigned(let token, _) = store.wish, state.run?.key.token == token else {
            return nil
        }
        return state.renew(until: moment)
    }

    /// When the present run counts as running, if it does not yet and has no health check.
    var readyAt: BootTime? {
        guard let record, record.state != .running, let assignment = record.assignment,
            dueCheck == nil || doubtsCheck, !record.awaitsRunner, notes.endDueAt == nil
        else { return nil }
        return state.upSince.map { $0 + .milliseconds(assignment.component.readyAfterMilliseconds) }
    }

    func isWanted(token: Int64) -> Bool {
        guard !isForeign else { return false }
        return switch store.wish {
        case .unknown: true
        case .absent: false
        // An unreadable assignment is not an order to stop.
        case .unreadable(let wished, _): wished == token
        case .assigned(let wished, let assignment): wished == token && assignment.run
        }
    }

    /// Makes the transition that is due in the current state, if there is one.
    private mutating func advance(_ now: Now, _ authority: Authority, _ volumes: Volumes, _ fate: Fate) -> [Effect] {
        switch state {
        case .idle, .waiting: return settleWithoutRun(now, authority, volumes, fate)
        case .preparing(let preparation):
            guard isWanted(preparation) else { return state.dropPreparation() }
            updateRecord(now)
            return []
        case .cancelling: return []
        case .prepared(let preparation):
            let effects = isWanted(preparation) ? [] : state.dropPreparation()
            return effects + settleWithoutRun(now, authority, volumes, fate)
        case .starting(let run), .up(let run, _):
            updateRecord(now)
            guard isWanted(token: run.key.token), authority.standing != .duplicate else { return state.stop(now.boot) }
            if let reason = replacementReason {
                record?.enter(.starting, now, reason: reason)
                return state.stop(now.boot)
            }
            // The assignment may now spell out a default that it had left unset.
            if let assignment = record?.assignment { record?.revision = assignment.revision }
            if let readyAt, readyAt <= now.boot { record?.enter(.running, now) }
            if let due = notes.endDueAt, due <= now.boot, record?.state == .running {
                record?.enter(.starting, now, reason: "has ended; the container engine has not said how yet")
            }
            confirmProbation(now)
            return rebind(run.key, now)
        case .stopping:
            updateRecord(now)
            // A stop cannot be taken back. If the instance is wanted again, it restarts after this run has ended.
            return state.stop(now.boot)
        case .clearing: return []
        case .clearFailed(let retryAt):
            guard retryAt <= now.boot else { return [] }
            state.endPause()
            return settleWithoutRun(now, authority, volumes, fate)
        }
    }

    private mutating func settleWithoutRun(_ now: Now, _ authority: Authority, _ volumes: Volumes, _ fate: Fate)
        -> [Effect]
    {
        switch store.wish {
        case .unknown: return []
        case .absent: return hasDirectory ? leave(now, fate) : []
        case .unreadable(let token, _), .assigned(let token, _):
            guard hasDirectory, isForeign || record?.token != token else { break }
            if fate == .doomed { return [state.clear(instance)] }
            // An instance that returns to this node gets its old directory back. A directory of another launch or
            // cluster is moved away.
            guard !isForeign, case .assigned(_, let assignment) = store.wish,
                record?.assignment?.launch == assignment.launch
            else {
                return moveAway(now)
            }
            let (wasUsed, ports) = (record?.isUsed, record?.ports)
            let stays = wasUsed == true && fate == .kept && record?.kept?.until == nil
            record = nil
            updateRecord(now)
            record?.wasUsed = wasUsed
            record?.ports = ports
            record?.staysForGood = stays ? true : nil
        }
        updateRecord(now)
        acceptChanges(now)
        guard let record else { return [] }
        switch store.wish {
        case .unreadable(_, let reason):
            // Another attempt would not make the assignment readable.
            self.record?.enter(.failed, now, reason: reason)
            self.record?.assignment = nil
            return []
        case .assigned(_, let assignment) where !assignment.run:
            state.endPause()
            // A completed instance stays completed when the assembly is stopped.
            if let reported = record.state, reported != .stopped, reported != .completed {
                self.record?.enter(.stopped, now)
            }
            return []
        case .assigned(let token, let assignment):
            if record.state == .completed || record.state == .failed { return [] }
            if record.state == .waiting, case .waiting(let until) = state, until > now.boot { return [] }
            return start(token: token, assignment, now, authority, volumes)
        case .unknown, .absent: return []
        }
    }

    /// Updates the record to the current assignment.
    private mutating func updateRecord(_ now: Now) {
        guard !isForeign, let token = store.wish.token else { return }
        var assignment: Assignment?
        if case .assigned(_, let wished) = store.wish { assignment = wished }
        if record == nil {
            if let assignment, let end = store.finalReport, end.token == token {
                record = InstanceRecord(ended: end, assignment)
            } else {
                record = InstanceRecord(token: token, assignment: assignment, since: now.wall)
            }
            record?.cluster = store.cluster
        }
        guard record?.token == token, let assignment else { return }
        // The record was rebuilt without its assignment, so take the revision and the restart counter from the final report
        // in the store. Otherwise a completed job would seem to have changed, and would run again.
        if record?.assignment == nil, let end = store.finalReport, end.token == token {
            record?.revision = end.revision
            record?.restart = end.restart
        }
        let wasUnreadable = record?.assignment == nil && state.run == nil
        record?.assignment = assignment
        record?.kept = nil
        followRestoredStore(assignment)
        guard let generation = record?.generation, generation < assignment.generation || wasUnreadable else { return }
        record?.generation = assignment.generation
        // `megam start` retries failed instances, but not completed ones.
        if state.run == nil, record?.state == .completed { return }
        record?.failuresInRow = 0
        record?.failedPreparations = nil
        record?.starts = state.run == nil ? 0 : 1
        if state.run == nil, let reported = record?.state, reported != .stopped {
            // Do not enter `starting`: the next agent would conclude that the last run's end is still to be handled.
            record?.enter(.waiting, now)
            state.endPause()
        }
    }

    /// Sets the record's counters back to the assignment's. They go back only in a restored store, whose engine ignores
    /// reports of other generations and counts its orders to restart from there.
    private mutating func followRestoredStore(_ assignment: Assignment) {
        guard let known = record else { return }
        if known.generation > assignment.generation { record?.generation = assignment.generation }
        if known.restart ?? 0 > assignment.restart ?? 0 { record?.restart = assignment.restart }
    }

    /// Keeps or deletes the directory of an instance that is no longer assigned to this node and has no run.
    private mutating func leave(_ now: Now, _ fate: Fate) -> [Effect] {
        // If no run ever started, the directory holds no user data.
        if fate == .doomed || record?.isUsed == false { return [state.clear(instance)] }
        if record?.kept == nil { keep(now) }
        if fate == .renamed { return moveAway(now) }
        if case .retired(let until) = fate, record?.kept?.until == nil { record?.kept?.until = until }
        guard record?.kept?.bytes == nil, !isMeasuring else { return [] }
        isMeasuring = true
        return [.measure(instance)]
    }

    private mutating func keep(_ now: Now) {
        var left = record ?? InstanceRecord(token: 0, assignment: nil, since: now.wall)
        left.kept = KeptDirectory(since: now.wall, cluster: left.cluster)
        // An instance that is only kept has no report.
        left.state = nil
        left.retryAt = nil
        state.endPause()
        record = left
    }

    /// Frees the directory's name for another launch. A used directory is moved away, an unused one is deleted.
    private mutating func moveAway(_ now: Now) -> [Effect] {
        if record?.kept == nil { keep(now) }
        guard let record else { return [] }
        return [state.clear(instance, keeping: record.isUsed ? record : nil)]
    }

    private mutating func start(
        token: Int64, _ assignment: Assignment, _ now: Now, _ authority: Authority, _ volumes: Volumes
    ) -> [Effect] {
        guard authority.standing == .sole else { return state.dropPreparation() }
        if assignment.scheduled?.isFromSnapshot == true {
            record?.enter(.failed, now, reason: "does not start, because it may have run before the store was restored")
            record?.hasFailedForGood = true
            return state.dropPreparation()
        }
        let refusals = authority.isolates ? refusals(of: assignment) : []
        if let first = refusals.first {
            record?.enter(.waiting, now, reason: first.sentence)
            record?.refusals = Array(refusals.prefix(Self.mostRefusals))
            return state.dropPreparation()
        }
        let component = assignment.component
        var deadline: BootTime?
        switch component.onDisconnect {
        case .stop:
            guard store.isConfirmed, let until = authority.runsUntil, now.boot + Self.shortestLife <= until else {
                // The wait may be long, and a run must get the secrets of the time of its start.
                return state.dropPreparation()
            }
            deadline = until
        case .keep:
            guard store.isConfirmed || authority.trustsFiles else { return [] }
        }
        // Report first, then start. An engine that removes the assignment then sees the report, and waits for it to go
        // before it moves or destroys the instance. A run without a deadline waits only if it is the first attempt and
        // the node is registered.
        if store.reportedToken != token, deadline != nil || (store.isConfirmed && record?.attempt == 0) {
            if record?.state == nil { record?.enter(.starting, now) }
            return []
        }
        guard var record else { return [] }
        let key = RunKey(instance, token: token, attempt: record.attempt + 1)
        if case .prepared(let preparation) = state {
            guard hasPinned(preparation, volumes) else { return [] }
        } else if component.needsPreparation || authority.isolates {
            return prepare(key, component, volumes, now)
        } else {
            (record.ports, record.address, record.image) = (nil, nil, nil)
        }
        record.attempt = key.attempt
        record.isPreparing = nil
        record.volumes = component.volumeIDs(of: instance).map(label)
        record.wasUsed = true
        record.isOpenRun = authority.isolates ? false : nil
        record.starts += 1
        record.pid = nil
        record.startedAt = nil
        record.outputs = [:]
        record.enter(.starting, now)
        self.record = record
        notes = RunNotes()
        var assignment = assignment
        assignment.bound = record.bound
        return [state.start(key, assignment, deadline: deadline)]
    }
}
