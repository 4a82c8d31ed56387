import LaunchModel
import RunModel

/// Decides for all instances of a node: events go in, effects come out. It is deterministic and does no I/O.
package struct NodePlan: Sendable {
    private var machines: [InstanceID: InstanceMachine] = [:]
    private var isRegistered = false
    private var authority = Authority()
    private var cluster: ClusterNote?
    private var leftovers: Leftovers
    private var volumes = Volumes()
    /// From this moment on, `on-disconnect: keep` instances start even if only the files know their assignments. The
    /// delay lets the store say first whether these still exist.
    private var trustsFilesFrom: BootTime
    /// The instances whose state may change by time or by the lease alone, in order. An idle node checks no others.
    private var restless: [InstanceID] = []
    /// The instances whose runs have deadlines, in order.
    private var timed: [InstanceID] = []
    /// False if the last events have left the reports, runs, directories, volumes and orders as they were.
    package private(set) var hasChanged = true

    /// How long a new agent waits for the store before it starts instances that only its files know.
    static let patience: Duration = .seconds(30)

    /// - Parameters:
    ///   - keep: how long a directory stays that an update or a scale-down has left.
    ///   - standing: as the last agent has saved it.
    ///   - isolates: whether runs begin as those of a secure cluster do.
    package init(_ now: Now, keep: Duration, standing: Standing = .sole, isolates: Bool = false) {
        authority.isolates = isolates
        authority.standing = standing
        trustsFilesFrom = now.boot + Self.patience
        leftovers = Leftovers(keep: keep)
    }

    /// Adopts the instances that were found on disk. Call it before any event.
    ///
    /// - Parameter kept: directories that were moved away.
    package mutating func adopt(
        _ found: [FoundInstance], kept: [KeptDirectory.ID: KeptDirectory] = [:],
        volumes: [VolumeKey: VolumeRecord] = [:], _ now: Now
    ) -> [Effect] {
        leftovers.moved = kept
        self.volumes.onDisk = volumes
        for one in found { machines[one.instance] = InstanceMachine(adopting: one, now) }
        let watches = machines.values.compactMap(\.state.run?.key).sorted().map(Effect.watch)
        return watches + settle(now, hasNews: true)
    }

    package mutating func handle(_ events: [Event], _ now: Now) -> [Effect] {
        var effects: [Effect] = []
        for event in events { effects += apply(event, now) }
        return effects + settle(now, hasNews: !events.allSatisfy(\.isPeriodic))
    }

    /// The reports that the store should have.
    package var reports: [InstanceID: Report] { machines.compactMapValues(\.report) }

    /// Instances whose report is to be written only if the assignment of this token is there.
    package var awaitedTokens: [InstanceID: Int64] { machines.compactMapValues(\.awaitedToken) }

    /// The runs that are up and may write outputs.
    package var runsUp: [RunKey] {
        machines.values.filter { $0.state.upSince != nil }.compactMap(\.state.run?.key).sorted()
    }

    /// The runs that are being started, are up or are being stopped.
    package var openRuns: [RunKey] { machines.values.compactMap(\.state.run?.key) }

    package var liveRuns: [LiveRun] { machines.values.compactMap(\.liveRun) }

    /// Whether the instance has anything here.
    func knows(_ instance: InstanceID) -> Bool { machines[instance] != nil }

    /// Directories of instances that are not assigned to this node any more.
    package var kept: [KeptDirectory.ID: KeptDirectory] {
        var kept = leftovers.moved
        for machine in machines.values { kept[machine.directory] = machine.kept ?? kept[machine.directory] }
        return kept
    }

    /// The records of volumes that the store should have.
    package var volumeRecords: [VolumeRecord.ID: VolumeRecord] { volumes.records }

    /// The completed deletion orders, with their revisions.
    package var carriedOut: [Deletion.Subject: Int64] {
        guard isRegistered else { return [:] }
        return leftovers.carriedOut(machines.values).merging(volumes.carriedOut(machines)) { one, _ in one }
    }

    package func nextWake(after now: BootTime) -> BootTime? {
        var next = restless.compactMap { machines[$0]?.nextWake(after: now) }.min()
        if let due = volumes.nextWake(after: now) { next = min(next ?? due, due) }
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
        case .standing(let standing): authority.standing = standing
        case .worksFor(let note):
            // The orders of one cluster must not reach the data of the next.
            if let cluster, cluster.id != note.id { leftovers.orders = [:] }
            cluster = note
            volumes.cluster = VolumeKey.directoryName(note.id)
            leftovers.cluster = note.id
            for instance in machines.keys { machines[instance]?.works(for: note) }
        case .storedEnds(let reports):
            for (instance, report) in reports { machine(of: instance) { $0.store.finalReport = report } }
        case .deletions(let orders): leftovers.orders = orders
        case .changedDeletions(let orders):
            for (subject, revision) in orders { leftovers.orders[subject] = revision }
        case .assignments(let wishes):
            authority.trustsFiles = true
            // Allow starts only now that the assignments are read, and not at the registration. The saved records may hold
            // assignments that were removed while another agent was this node.
            authority.standing = .sole
            for instance in machines.keys where wishes[instance] == nil { machines[instance]?.store.confirm(.absent) }
            for (instance, wish) in wishes { want(wish, instance) }
        case .changed(let wishes):
            for (instance, wish) in wishes { want(wish, instance) }
        case .leaseCertain(let moment):
            guard isRegistered else { return [] }
            authority.runsUntil = max(authority.runsUntil ?? moment, moment)
            return timed.compactMap { machines[$0]?.renewal(until: moment) }
        case .storedVolumes(let records): volumes.stored = records
        case .volumeOpened(let key, let record): volumes.onDisk[key] = record
        case .volumeMeasured(let key, let bytes): volumes.measured(key, bytes, now.boot)
        case .volumeRemoved(let key, let succeeded): volumes.removed(key, succeeded, now.boot)
        case .preparing(let key, let step): machines[key.instance]?.preparing(key, step, now)
        case .prepared(let instance, let ports, let image, let address):
            machines[instance]?.prepared(ports: ports, address: address, image, now)
        case .preparationFailed(let instance, let reason): machines[instance]?.preparationFailed(reason, now)
        case .health(let key, let health): machines[key.instance]?.healthChanged(key, to: health, now)
        case .portHolders(let key, let holders): machines[key.instance]?.portsChanged(key, to: holders)
        case .role(let key, let isPrimary): machines[key.instance]?.roleChanged(key, isPrimary: isPrimary)
        case .rebound(let key, let change, let succeeded): machines[key.instance]?.rebound(key, change, succeeded, now)
        case .lastLines(let key, let lines): machines[key.instance]?.hasLastLines(key, lines)
        case .started(let key, let pid, let time): machines[key.instance]?.started(key, pid: pid, at: time, now)
        case .dying(let key): machines[key.instance]?.dying(key, now)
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

    private mutating func want(_ wish: DesiredInstance, _ instance: InstanceID) {
        machine(of: instance) { $0.store.confirm(wish) }
    }

    private mutating func machine(of instance: InstanceID, _ change: (inout InstanceMachine) -> Void) {
        var machine = machines[instance] ?? InstanceMachine(instance)
        if let cluster, machines[instance] == nil { machine.works(for: cluster) }
        change(&machine)
        machines[instance] = machine
    }

    private mutating func settle(_ now: Now, hasNews: Bool) -> [Effect] {
        if trustsFilesFrom <= now.boot { authority.trustsFiles = true }
        volumes.orders = leftovers.orders
        var effects = leftovers.retire(now) + leftovers.remove(now)
        let due = hasNews ? machines.keys.sorted() : restless
        restless = []
        for instance in due {
            guard let fate = machines[instance].map({ leftovers.fate(of: $0, now) }) else { continue }
            let own = machines[instance]?.settle(now, authority, volumes, fate) ?? []
            effects += own
            if !own.isEmpty || machines[instance]?.isAtRest(now.boot) == false { restless.append(instance) }
            if machines[instance]?.isOver ?? false { machines[instance] = nil }
        }
        effects += volumes.settle(machines, now.boot)
        // Every change of a record causes a `save`, so a periodic event without effects has changed nothing.
        hasChanged = hasNews || !effects.isEmpty
        if hasChanged {
            timed = machines.values.compactMap { $0.state.run?.deadline == nil ? nil : $0.instance }.sorted()
        }
        return effects
    }
}
