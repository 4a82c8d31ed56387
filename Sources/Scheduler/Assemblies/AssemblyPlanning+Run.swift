import LaunchModel

/// Goes through the components in the order of their prerequisites, and brings each instance a step closer to the goal.
extension AssemblyPlanning {
    /// How long a component waits for the health of a prerequisite that need only have started. The wait is limited, because
    /// the prerequisite's health check may need the waiting component.
    private static let longestHealthWaitMilliseconds: Int64 = 30_000

    mutating func reconcile() {
        let isAwaitedOnlyToStart = Set(goal.specification.components.flatMap { $0.awaitsStartOf ?? [] })
        let isAwaitedForHealth = Set(goal.specification.components.flatMap(\.dependenciesOnHealth))
        dropFormerSchedules()
        keepJobsCompleted()
        markJobs()
        placeMissing()
        for component in goal.startOrder {
            let instances = component.instances(of: name)
            for instance in instances { passOnOrders(to: instance) }
            var turn = beginTurn(of: component, instances)
            if let provider = missingProvider(of: component, instances) {
                turn.missing = turn.missing ?? provider
                turn.awaited = turn.awaited ?? provider
            }
            for instance in primaryLast(instances, of: component) {
                retry(instance, turn)
                advance(instance, &turn)
                followBindings(of: instance, &turn)
                replaceOpenRun(of: instance, &turn)
                start(instance, turn)
            }
            directory.refresh(component.name, from: roster, adding: instances)
            if instances.allSatisfy({ roster[$0].contains(where: \.isSatisfied) }), !lacksPrimary(component) {
                progress.running.insert(component.name)
                if isAwaitedForHealth.contains(component.name), awaitsDockersProbe(of: component, instances) {
                    progress.unprobed.insert(component.name)
                }
            }
            if isAwaitedOnlyToStart.contains(component.name), component.isJob != true,
                !progress.running.contains(component.name),
                instances.allSatisfy({ roster[$0].contains { $0.report?.startedAt != nil } }),
                draft.clocks.hasHeld(.started(component.name), for: Self.longestHealthWaitMilliseconds)
            {
                progress.started.insert(component.name)
            }
            if component.prerequisites.allSatisfy(progress.updated.contains), instances.allSatisfy(isUpdated) {
                progress.updated.insert(component.name)
            }
        }
        followSchedules()
        removeSurplus()
    }

    /// Whether Docker would not yet have seen a healthy service of Compose pass its check.
    ///
    /// A database's image first runs a server for its own setup, which passes the usual check. Docker's first probe comes later.
    private mutating func awaitsDockersProbe(of component: ComponentSpecification, _ instances: [InstanceID]) -> Bool {
        guard component.followsCompose else { return false }
        var awaits = false
        for assigned in instances.flatMap({ roster[$0] }) where assigned.isSatisfied && !assigned.isCompleted {
            guard let report = assigned.report, let start = report.startedAt?.milliseconds else { continue }
            let age: Int64 = max(0, report.since.milliseconds - start)
            // Only the node knows the check of an image.
            guard let probe = component.health?.dockersProbe(from: age) ?? report.imageProbeAgeMilliseconds, probe > age
            else { continue }
            let due: Int64 = age + min(probe - age, HealthCheck.longestAwaitedIntervalMilliseconds)
            // The engine's own clock ends the wait also if the node's is ahead.
            let passing = Clocks.Condition.passing(assigned.instance, token: assigned.token, since: report.since)
            if draft.now.milliseconds - start < due, !draft.clocks.hasHeld(passing, for: due - age) { awaits = true }
        }
        return awaits
    }

    /// Whether the update has nothing more to do or to await for an instance.
    func isUpdated(_ instance: InstanceID) -> Bool {
        let held = roster[instance]
        if held.isEmpty { return goal.isExtra(instance) && progress.refusals[instance] != nil }
        return held.allSatisfy {
            !goal.isOutdated($0) && (!goal.isOnProbation($0) || ($0.isSatisfied && !isUnproven($0)))
        }
    }

    /// Passes on a new generation, a person's wish to run a job again, and a policy's order to restart.
    private mutating func passOnOrders(to instance: InstanceID) {
        let generation = goal.wanted.generation
        for assigned in roster[instance] {
            if assigned.isCompleted, assigned.assignment.generation < goal.wanted.again?[instance.component] ?? .min {
                // The next step places it again, because a completed instance has no capacity reserved.
                remove(assigned, because: Cause.runAgain)
                continue
            }
            passOnBackup(to: assigned)
            noteRestoreServing(assigned)
            if assigned.notes.standsIn == true, goal.wants(instance) {
                roster.change(assigned) { $0.notes.standsIn = nil }
            }
            if assigned.assignment.generation < generation, !awaitsRetry(assigned) {
                roster.change(assigned) { $0.assignment.generation = generation }
            }
            guard let restart = remedy(for: assigned)?.restart, restart > assigned.assignment.restart ?? 0 else {
                continue
            }
            roster.change(assigned) { $0.assignment.restart = restart }
        }
    }

    /// Whether `megam start` has asked for a failed instance again that has prerequisites. Its agent starts it at the new generation.
    func awaitsRetry(_ assigned: AssignedInstance) -> Bool {
        assigned.assignment.generation < goal.wanted.generation && assigned.runReport?.state == .failed
            && !assigned.component.prerequisites.isEmpty && !assigned.isScheduled && !goal.isUpdating
    }

    /// Passes the new generation on to such an instance once its prerequisites run, as for a first start.
    private mutating func retry(_ instance: InstanceID, _ turn: Turn) {
        let generation = goal.wanted.generation
        for assigned in roster[instance] where awaitsRetry(assigned) {
            if let other = turn.missing {
                progress.waits[instance] = Cause.waitsForComponent(instance: instance, component: other)
            } else {
                roster.change(assigned) { $0.assignment.generation = generation }
            }
        }
    }

    func remedy(for assigned: AssignedInstance) -> Steering.Remedy? {
        guard !goal.remedies.isEmpty, let remedy = goal.remedies["\(assigned.instance)"] else { return nil }
        return remedy.token == assigned.token ? remedy : nil
    }

    /// Finds the busy instances and checks their deadlines. It also takes all withdrawals back: the round renews those
    /// that still have a reason.
    mutating func beginTurn(of component: ComponentSpecification, _ instances: [InstanceID]) -> Turn {
        var turn = Turn(
            component: component, rule: goal.rule(for: component), smallestBatch: configuration.smallestBatch)
        let heir = heirToPorts(of: instances, component)
        let needed = component.prerequisites.filter {
            $0 != heir && (!progress.started.contains($0) || component.awaitsStartOf?.contains($0) != true)
        }
        turn.missing = needed.first {
            !progress.running.contains($0)
                || (progress.unprobed.contains($0) && component.dependenciesOnHealth.contains($0))
        }
        turn.awaited = turn.missing ?? needed.first { !progress.updated.contains($0) }
        if heir == nil { awaitNetworkOwner(of: instances, &turn) }
        for instance in instances {
            timeProbation(of: instance)
            let held = roster[instance]
            for assigned in held where assigned.wasWithdrawn {
                turn.busy.insert(instance)
                roster.change(assigned) { $0.notes.isWithdrawn = nil }
            }
            for assigned in held where assigned.wasHandingOver {
                turn.busy.insert(instance)
                roster.change(assigned) { $0.assignment.handsOver = nil }
            }
            if held.count == 1, held[0].isUp, !isUnproven(held[0]) { continue }
            if held.isEmpty, isUpdated(instance) { continue }
            turn.busy.insert(instance)
            if held.last.map({ isStuck($0, turn) }) ?? true { turn.stuck.insert(instance) }
        }
        if goal.triesNewRuns { allowExtraProbations(among: instances, &turn) }
        return turn
    }

    /// Judges the newest run of a busy instance. If the update brought that run, its failure is the update's.
    private mutating func isStuck(_ assigned: AssignedInstance, _ turn: Turn) -> Bool {
        guard nodes.alive.contains(assigned.node) || assigned.hasEnded else { return true }
        guard assigned.assignment.run else { return turn.awaited != nil }
        let limit = deadlineMilliseconds(of: assigned, turn)
        // The new run's time begins when the old one has ended, or should have.
        let isEarly =
            assigned.awaitsOldRun
            && !draft.clocks.hasHeld(
                .ending(assigned.instance, token: assigned.token), for: turn.component.stopGraceMilliseconds)
        let isLate =
            !isEarly
            && draft.clocks.hasHeld(
                .unready(
                    assigned.instance, token: assigned.token, introduced: assigned.notes.introduced,
                    generation: assigned.assignment.generation), for: limit)
        if decidesUpdate(assigned) { progress.isTimed = true }
        let hasFailed = assigned.report?.state == .failed || isHopeless(assigned, turn)
        guard !assigned.isUp, isLate || hasFailed else { return assigned.fault != nil }
        // Quote `lastEnd` only if the report counts a failure. Otherwise it describes the exit of the old run that this one
        // replaced.
        let detail = assigned.report.flatMap {
            $0.unhealthy ?? $0.reason ?? ($0.failures ?? 0 > 0 ? $0.lastEnd?.text : nil)
        }
        let late =
            assigned.isJob
            ? Cause.jobNotDoneInTime(
                of: assigned, milliseconds: limit, detail: detail, because: assigned.jobPresumption)
            : Cause.notHealthyInTime(
                of: assigned, milliseconds: limit, detail: detail, because: assigned.jobPresumption)
        let cause = hasFailed ? assigned.fault ?? late : late
        progress.overdue.insert(assigned.instance)
        if roster[assigned.instance].count > 1 { progress.blockers[assigned.instance] = cause }
        if decidesUpdate(assigned), progress.failure == nil { progress.failure = cause }
        return true
    }

    private mutating func advance(_ instance: InstanceID, _ turn: inout Turn) {
        let held = roster[instance]
        guard let newest = held.last else {
            if let refusal = progress.refusals[instance], !goal.isExtra(instance) {
                countAsUnplaced(instance, refusal, turn)
            }
            return
        }
        guard newest.token != 0 else { return }
        if held.count > 1 {
            resolve(old: held[0], new: newest, turn)
        } else if let reason = reasonToRejoin(newest) {
            return remove(newest, because: reason)
        } else if let home = homeToReturnTo(newest) {
            return remove(newest, because: volumesStay(of: instance, on: home))
        } else if !depart(newest, &turn), goal.isOutdated(newest) {
            update(newest, &turn)
        }
        if roster[instance].map(\.node) == held.map(\.node) { rescue(held, turn) }
    }

    /// Starts an instance whose prerequisites run. It is not stopped when they fail later, because it may work without
    /// them.
    private mutating func start(_ instance: InstanceID, _ turn: Turn) {
        for assigned in roster[instance]
        where !assigned.assignment.run && !assigned.isExcused && !goal.isOutdated(assigned) {
            if awaitsReplay(assigned) { continue }
            if let other = goal.isOnProbation(assigned) ? turn.awaited : turn.missing {
                if !assigned.isCompleted {
                    progress.waits[instance] = Cause.waitsForComponent(instance: instance, component: other)
                }
            } else if let reason = formerRun(of: instance, assigned.component, on: assigned.node)
                ?? formerRun(beforeReplayIn: assigned)
            {
                progress.waits[instance] = reason
            } else if !assigned.isCompleted, let other = user(inTheWayOf: assigned, running: assigned.component) {
                progress.waits[instance] = Cause.waitsForVolume(instance: instance, holder: other)
            } else if !assigned.isCompleted, let missing = allowance.missingPermission(of: assigned.component) {
                progress.refusals[instance] = missing
            } else {
                roster.change(assigned) { $0.assignment.run = true }
            }
        }
    }

    // MARK: Instances that are no longer wanted

    var surplus: [InstanceID] {
        roster.assignedInstances.filter { !goal.wants($0.key) && !$0.value.contains(where: \.isScheduled) }.keys
            .sorted()
    }

    /// Removes the surplus instances last in an update, because old runs may still use them and a rollback may need them.
    private mutating func removeSurplus() {
        let surplus = surplus
        guard !surplus.isEmpty else { return }
        let isTime = !goal.isUpdating || progress.updated.count == goal.components.count || progress.needsRoomOfSurplus
        let needed = view.neededComponents(alive: nodes.alive) { (goal.components[$0]?.count ?? 0) == 0 }
        for (name, instances) in Dictionary(grouping: surplus, by: \.component).inOrder {
            guard let component = instances.first.flatMap({ roster[$0].last?.component }) else { continue }
            var turn = beginTurn(of: component, instances)
            for instance in instances {
                let isIdle = roster[instance].allSatisfy { !$0.isUp && (!$0.assignment.run || goal.isOnProbation($0)) }
                // Withdrawing the address restarts the components that bind this one. Those restarts must not call the
                // removal off again.
                let hasBegun = roster[instance].contains {
                    ($0.wasWithdrawn || $0.wasHandingOver) && $0.notes.dismissedBy == goal.number
                }
                let isStandingIn = roster[instance].contains {
                    $0.notes.standsIn == true && $0.isUnreported && nodes.alive.contains($0.node) && !isTime
                }
                if progress.standIns.contains(instance) || isStandingIn { continue }
                // A primary could otherwise hand over to an instance that is ending too.
                let goesLater =
                    component.primary != nil && roster[instance].contains(where: \.claimsPrimary)
                    && hasOtherSurplus(beside: instance)
                let isDue = isTime && !needed.contains(name) && !goesLater
                if isIdle || hasBegun || progress.inTheWay.contains(instance) || isDue {
                    dismiss(instance)
                } else {
                    followBindings(of: instance, &turn)
                }
            }
            directory.refresh(name, from: roster)
        }
    }

    /// Ends an instance that is no longer wanted.
    mutating func dismiss(_ instance: InstanceID) {
        let held = roster[instance]
        let reason =
            (held.last?.notes.standsIn == true ? Cause.standInEnded : nil)
            ?? goal.components[instance.component].map { Cause.scaledDown(component: $0.name, count: $0.count) }
            ?? Cause.componentRemoved(component: instance.component, revision: goal.number)
        for assigned in held {
            roster.change(assigned) { $0.notes.dismissedBy = goal.number }
            guard letGo(assigned) else { continue }
            remove(assigned, retiring: held.count == 1, because: reason)
            if directory.completion(of: assigned) != nil {
                roster.attach(to: instance) { $0.amendments.append(.removedJob(instance, isRemoved: true)) }
            }
        }
    }
}
