import LaunchModel
import RunModel

@testable import AgentCore
@testable import Scheduler

/// The agent's real ``NodePlan`` between a ``StandaloneStore`` and a ``ScriptedMachine``. Times are milliseconds.
struct SimulatedNode {
    static let leaseTime: Int64 = 10_000
    /// Runs that must not outlive the lease end this much earlier.
    private static let margin: Int64 = 2_000

    /// A live process, with its agent's report.
    struct Run {
        let token: Int64
        let assignment: Assignment
        let ports: [String: Int]?
        let state: Report.State?
        let isStopping: Bool
        let isOpenRun: Bool?
    }

    enum Link: Hashable {
        case up
        /// Since when keep-alives do not arrive.
        case cut(since: Int64)
        /// The machine is off.
        case dead(since: Int64)
    }

    let name: String
    var machine = ScriptedMachine()
    private(set) var link = Link.up
    /// The directories that the engine has retired.
    private(set) var retired: Set<KeptDirectory.ID> = []
    private var record: NodeRecord
    /// nil until the next agent starts.
    private var plan: NodePlan?
    private var isolates = false
    private var wakeAt: BootTime?
    /// nil while the node is not registered.
    private var lease: String?
    private var mustRegister = true
    /// Into the store's history.
    private var cursor = 0
    private var mayOweWrites = false
    /// The node's own keys, as it has written them.
    private var reports: [InstanceID: Report] = [:]
    private var kept: [KeptDirectory.ID: KeptDirectory] = [:]
    private var volumes: [VolumeRecord.ID: VolumeRecord] = [:]

    init(name: String, millicores: Int64) {
        self.name = name
        record = NodeRecord(
            name: name, address: name, agentAddress: "", capacity: Resources(millicores: millicores), version: "1")
        record.features = [Feature.revisions.rawValue] + Capability.names(of: .agent)
    }

    var runs: [InstanceID: Run] {
        machine.processes.mapValues { process in
            let record = machine.records[process.key.instance]
            return Run(
                token: process.key.token, assignment: process.assignment, ports: record?.ports, state: record?.state,
                isStopping: process.stopsAt != nil, isOpenRun: record?.isOpenRun == true ? true : nil)
        }
    }

    // MARK: Set-up

    var isDoor: Bool { record.isDoor }

    mutating func addContainerEngine() { record.features?.append(Feature.containers.rawValue) }

    mutating func addTrialWalls() { record.features?.append(Capability.trialWalls.name) }

    /// Call it before the agent registers.
    mutating func becomeDoor() {
        record.labels[NodeRecord.doorLabel] = "true"
        record.features?.append(Capability.doors.name)
    }

    /// Comes back with room for everything.
    mutating func enlarge(_ store: inout StandaloneStore) {
        comeBack()
        record.capacity.millicores = 50_000
        store.put(Keys.node(name), record)
    }

    /// Starts the agent again in a secure cluster. It adopts the runs of the open one, and resumes its lease.
    mutating func becomeSecure() { (plan, isolates) = (nil, true) }

    // MARK: Faults

    mutating func cut(at now: Int64) { if link == .up { link = .cut(since: now) } }

    mutating func die(at now: Int64) {
        switch link {
        case .up: link = .dead(since: now)
        case .cut(let since): link = .dead(since: since)
        case .dead: return
        }
        machine.powerOff()
        (plan, mustRegister) = (nil, true)
    }

    mutating func comeBack() { link = .up }

    /// Registers again, as it does with a restored store.
    mutating func reconnect() { mustRegister = true }

    // MARK: Working

    mutating func tick(_ store: inout StandaloneStore, _ dice: inout Dice, at now: Int64, lags: Bool, breaks: Bool) {
        var events: [Event] = []
        switch link {
        case .cut(let since), .dead(let since):
            if now >= since + Self.leaseTime, let ended = lease.take() {
                store.endLease(ended)
                mustRegister = true
                events.append(.unregistered)
            }
            guard plan != nil else { return }
        case .up:
            let isNewAgent = plan == nil
            if isNewAgent { events += startAgent(&dice, at: now) }
            if isNewAgent || mustRegister {
                events += register(&store, at: now)
            } else if !lags || !dice.one(in: 4) {
                events += follow(store)
            }
            if isNewAgent || now % 1_000 == 0 || !events.isEmpty {
                events.append(.leaseCertain(until: BootTime(milliseconds: now + Self.leaseTime - Self.margin)))
            }
            if breaks, dice.one(in: 150), let victim = machine.processes.keys.sorted().randomElement(using: &dice) {
                events += machine.crash(victim, at: now)
            }
        }
        events += machine.advance(to: now)
        if let wakeAt, wakeAt <= BootTime(milliseconds: now) { events.append(.tick) }
        repeat {
            if !events.isEmpty { events = handle(events, &dice, at: now) }
            if link == .up, exchange(&mayOweWrites, with: false) { events += write(to: &store) }
        } while !events.isEmpty
    }

    private mutating func handle(_ events: [Event], _ dice: inout Dice, at now: Int64) -> [Event] {
        let effects = plan?.handle(events, Now(milliseconds: now)) ?? []
        wakeAt = plan?.nextWake(after: BootTime(milliseconds: now))
        if plan?.hasChanged == true { mayOweWrites = true }
        return effects.flatMap { machine.perform($0, &dice, at: now) }
    }

    private mutating func startAgent(_ dice: inout Dice, at now: Int64) -> [Event] {
        let moment = Now(milliseconds: now)
        plan = NodePlan(moment, keep: .seconds(86_400), isolates: isolates)
        let effects = plan?.adopt(machine.found, kept: machine.movedAway, volumes: machine.volumes, moment) ?? []
        return effects.flatMap { machine.perform($0, &dice, at: now) }
    }

    // MARK: The store

    private mutating func register(_ store: inout StandaloneStore, at now: Int64) -> [Event] {
        if exchange(&mustRegister, with: false) {
            if let lease { store.endLease(lease) }
            lease = "\(name)-\(now)"
            if store.value(Keys.node(name), NodeRecord.self) != record { store.put(Keys.node(name), record) }
            store.put(Keys.alive(name), NodePresence(since: Timestamp(milliseconds: 0), pid: 1), lease: lease)
        }
        (reports, kept, volumes) = ([:], [:], [:])
        var (wishes, orders): ([InstanceID: DesiredInstance], [Deletion.Subject: Int64]) = ([:], [:])
        for key in [Keys.agent(name), Keys.reports(name), Keys.kept(name), Keys.volumes(name)].flatMap(store.keys) {
            guard let entry = store.entries[key] else { continue }
            switch StoreKey(key) {
            case .assignment(_, let instance): wishes[instance] = wish(entry.value, entry.createRevision, in: store)
            case .deletion(_, let subject): orders[subject] = entry.modRevision
            case .report(_, let instance): reports[instance] = store.value(key)
            case .kept(_, let id): kept[id] = store.value(key)
            case .volume(_, let id): volumes[id] = store.value(key)
            default: break
            }
        }
        cursor = store.history.count
        return [
            .unregistered, .registered, .worksFor(ClusterNote(id: "1")), .storedEnds(reports.filter(\.value.isFinal)),
            .reported(reports.mapValues(\.token)), .storedVolumes(volumes), .deletions(orders), .assignments(wishes),
        ]
    }

    private mutating func follow(_ store: StandaloneStore) -> [Event] {
        defer { cursor = store.history.count }
        let prefix = Keys.agent(name)
        return store.history[cursor...].filter { $0.key.hasPrefix(prefix) }.compactMap { revision, key, change in
            switch (StoreKey(key), change) {
            case (.assignment(_, let instance), .delete): .changed([instance: .absent])
            case (.assignment(_, let instance), .put(let json, let token)):
                .changed([instance: wish(json, token, in: store)])
            case (.deletion(_, let subject), _): .changedDeletions([subject: change == .delete ? nil : revision])
            default: nil
            }
        }
    }

    private func wish(_ json: [UInt8], _ token: Int64, in store: StandaloneStore) -> DesiredInstance {
        guard var assignment = try? Assignment(json: json) else { return .unreadable(token: token, reason: "no JSON") }
        if assignment.scheduled?.store ?? store.id != store.id { assignment.scheduled?.isFromSnapshot = true }
        return .assigned(token: token, assignment)
    }

    private mutating func write(to store: inout StandaloneStore) -> [Event] {
        guard let plan else { return [] }
        let (formerTokens, formerVolumes) = (reports.mapValues(\.token), volumes)
        var wanted = plan.reports
        // A run begins after its first report, and that is written only where the assignment still is.
        for (instance, token) in plan.awaitedTokens
        where store.entries[Keys.assignment(name, instance)]?.createRevision != token {
            wanted[instance] = reports[instance]
        }
        store.update(&volumes, to: plan.volumeRecords) { [name] in Keys.volume(name, $0) }
        store.update(
            &reports, to: wanted, lease: { [lease] in $0.isFinal ? nil : lease },
            key: { [name] in Keys.report(name, $0) })
        store.update(&kept, to: plan.kept.filter { $0.value.bytes != nil }) { [name] in Keys.kept(name, $0) }
        for (subject, revision) in plan.carriedOut.inOrder
        where store.entries[Keys.deletion(name, subject)]?.modRevision == revision {
            if case .retired(let directory) = subject { retired.insert(directory) }
            store.delete([Keys.deletion(name, subject)])
        }
        let tokens = reports.mapValues(\.token)
        return (tokens == formerTokens ? [] : [.reported(tokens)])
            + (volumes == formerVolumes ? [] : [.storedVolumes(volumes)])
    }
}

extension StandaloneStore {
    /// Writes the differences between the records that are stored and those that should be.
    fileprivate mutating func update<ID: Comparable, Value: Record>(
        _ stored: inout [ID: Value], to wanted: [ID: Value], lease: (Value) -> String? = { _ in nil },
        key: (ID) -> String
    ) {
        for (id, value) in wanted.inOrder where stored[id] != value { put(key(id), value, lease: lease(value)) }
        let gone = stored.keys.filter { wanted[$0] == nil }
        if !gone.isEmpty { delete(gone.sorted().map(key)) }
        stored = wanted
    }
}

extension Now {
    fileprivate init(milliseconds: Int64) {
        self.init(boot: BootTime(milliseconds: milliseconds), wall: Timestamp(milliseconds: milliseconds))
    }
}
