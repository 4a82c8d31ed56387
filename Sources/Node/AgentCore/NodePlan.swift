import LaunchModel
import RunModel

/// Decides for all instances of a node: events go in, effects come out. It is deterministic and does no I/O.
package struct NodePlan: Sendable {
    private var machines: [InstanceID: InstanceMachine] = [:]
    private var isRegistered = false
    private var authority = Authority()
    private var cluster: ClusterNote?
    private var leftovers = Leftovers()
    /// From this moment on, `on-disconnect: keep` instances start even if only the files know their assignments. The
    /// delay lets the store say first whether these still exist.
    private var trustsFilesFrom: BootTime

    /// How long a new agent waits for the store before it starts instances that only its files know.
    static let patience: Duration = .seconds(30)

    package init(_ now: Now) { trustsFilesFrom = now.boot + Self.patience }

    /// Adopts the instances that were found on disk. Call it before any event.
    ///
    /// - Parameter kept: directories that were moved away.
    package mutating func adopt(
        _ found: [FoundInstance], kept: [KeptDirectory.ID: KeptDirectory] = [:], _ now: Now
    ) -> [Effect] {
        leftovers.moved = kept
        for one in found { machines[one.instance] = InstanceMachine(adopting: one, now) }
        let watches = machines.values.compactMap(\.state.run?.key).sorted().map(Effect.watch)
        return watches + settle(now)
    }

    package mutating func handle(_ events: [Event], _ now: Now) -> [Effect] {
        var effects: [Effect] = []
        for event in events { effects += apply(event, now) }
        return effects + settle(now)
    }

    /// The reports that the store should have.
    package var reports: [InstanceID: Report] { machines.compactMapValues(\.report) }

    /// Instances whose report is to be written only if the assignment of this token is there.
    package var awaitedTokens: [InstanceID: Int64] { machines.compactMapValues(\.awaitedToken) }

    /// The runs that are up and may write outputs.
    package var runsUp: [RunKey] {
        machines.values.filter { $0.state.upSince != nil }.compactMap(\.state.run?.key).sorted()
    }

    package var liveRuns: [LiveRun] { machines.values.compactMap(\.liveRun) }

    /// Whether the instance has anything here.
    func knows(_ instance: InstanceID) -> Bool { machines[instance] != nil }

    /// Directories of instances that are not assigned to this node any more.
    package var kept: [KeptDirectory.ID: KeptDirectory] {
        var kept = leftovers.moved
        for machine in machines.values { kept[machine.directory] = machine.kept ?? kept[machine.directory] }
        return kept
    }

    /// The completed deletion orders, with their revisions.
    package var carriedOut: [Deletion.Subject: Int64] {
        guard isRegistered else { return [:] }
        return leftovers.carriedOut(machines.values)
    }

    package func nextWake(after now: BootTime) -> BootTime? {
        var next = machines.values.compactMap { $0.nextWake(after: now) }.min()
        if let again = leftovers.removeAgainAt, again > now { next = min(next ?? again, again) }
        if !authority.trustsFiles, trustsFilesFrom > now { next = min(next ?? trustsFilesFrom, trustsFilesFrom) }
        return next
    }

    private mutating func apply(_ event: Event, _ now: Now) -> [Effect] {
        switch event {
        case .registered:
            isRegistered = true
        case .unregistered:
            isRegistered = false
            authority.runsUntil = nil
            for instance in machines.keys { machines[instance]?.store.registrationEnded() }
        case .worksFor(let note):
            cluster = note
            leftovers.cluster = note.id
            for instance in machines.keys { machines[instance]?.works(for: note) }
        case .storedEnds(let reports):
            for (instance, report) in reports { machine(of: instance) { $0.store.finalReport = report } }
        case .deletions(let orders): leftovers.orders = orders
        case .changedDeletions(let orders):
            for (subject, revision) in orders { leftovers.orders[subject] = revision }
        case .assignments(let wishes):
            authority.trustsFiles = true
            for instance in machines.keys where wishes[instance] == nil { machines[instance]?.store.confirm(.absent) }
            for (instance, wish) in wishes { want(wish, instance) }
        case .changed(let wishes):
            for (instance, wish) in wishes { want(wish, instance) }
        case .leaseCertain(let moment):
            guard isRegistered else { return [] }
            authority.runsUntil = max(authority.runsUntil ?? moment, moment)
            return machines.keys.sorted().compactMap { machines[$0]?.renewal(until: moment) }
        case .started(let key, let pid, let time): machines[key.instance]?.started(key, pid: pid, at: time, now)
        case .ended(let key, let outcome): machines[key.instance]?.ended(key, outcome, now)
        case .startFailed(let key, let reason): machines[key.instance]?.startFailed(key, reason, now)
        case .killFailed(let key): machines[key.instance]?.state.killFailed(key, now.boot)
        case .cleared(let instance, let succeeded): machines[instance]?.cleared(succeeded, now)
        case .measured(let instance, let bytes): machines[instance]?.measured(bytes)
        case .movedAway(let id, let directory): leftovers.moved[id] = directory
        case .removed(let id, let succeeded): leftovers.removed(id, succeeded, now)
        case .outputs(let key, let outputs): machines[key.instance]?.hasOutputs(key, outputs)
        case .reported(let tokens): for (instance, token) in tokens { machines[instance]?.store.reportedToken = token }
        case .tick: break
        }
        return []
    }

    private mutating func want(_ wish: Wish, _ instance: InstanceID) {
        machine(of: instance) { $0.store.confirm(wish) }
    }

    private mutating func machine(of instance: InstanceID, _ change: (inout InstanceMachine) -> Void) {
        var machine = machines[instance] ?? InstanceMachine(instance)
        if let cluster, machines[instance] == nil { machine.works(for: cluster) }
        change(&machine)
        machines[instance] = machine
    }

    private mutating func settle(_ now: Now) -> [Effect] {
        if trustsFilesFrom <= now.boot { authority.trustsFiles = true }
        var effects = leftovers.remove(now)
        for instance in machines.keys.sorted() {
            guard let isDoomed = machines[instance].map(leftovers.isDoomed) else { continue }
            effects += machines[instance]?.settle(now, authority, isDoomed: isDoomed) ?? []
            if machines[instance]?.isOver ?? false { machines[instance] = nil }
        }
        return effects
    }
}
