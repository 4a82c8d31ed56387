import LaunchModel
import Timetable

/// Decides the leading engine's next steps from the store's content, the transactions in flight, and the time. It is
/// deterministic, does no I/O and reads no clock, so that a simulation can drive it.
///
/// Between calls it keeps only waiting times and what it has derived from the view. A new leader starts without them.
public struct Planner: Sendable {
    /// The times by which it decides, in milliseconds.
    public struct Configuration: Sendable {
        /// How long a node must have been absent, as this leader has observed, before its instances are moved.
        ///
        /// The grace has two reasons. The leases of nodes that fail together expire up to a third of the lease time
        /// apart, and the brake must see all of them before the first move. Also, a new leader may follow an outage of
        /// the store in which leases expired, and live nodes need time to register again.
        public var nodeGrace: Int64 = 5_000
        /// How long moves stay suspended after the brake is released. Nodes return one by one, and the later ones
        /// should not be given up as soon as half are back.
        public var brakeAftermath: Int64 = 15_000
        /// How long a node that went down without assignments still counts for the brake.
        public var brakeWindow: Int64 = 60_000
        /// After how long the record of an absent node that has no assignments is deleted.
        public var forgetNodesAfter: Int64 = 86_400_000
        /// The minimum time between two writes about one assembly that change only the reason.
        public var reasonInterval: Int64 = 5_000
        /// How long a new run must stay healthy, unless its component sets `update.stable-for`.
        public var stableFor = UpdateRule.defaultStableForMilliseconds
        /// The instances that are replaced at once even if `max-unavailable` allows fewer. Only a dry run sets it.
        var smallestBatch = 0
        /// Rewrites an output before it is published under `/app/`. Bound components get it unchanged in their variables.
        package var outputFilter: (@Sendable (_ output: String, _ assembly: String) -> String)?
        /// Finds a time zone by its name. A dry run has none, so that no due time comes in it.
        package var zones: (@Sendable (String) -> ZoneRules?)?
        /// The id of the store, which a restore changes; nil in a dry run.
        package var store: String?
        /// Whether nodes get subnets for their containers, and so should wait for them.
        package var givesSubnets = true

        public init() {}
    }

    /// A moment, on both clocks.
    public struct Time: Sendable {
        /// The time that people read in records and events.
        public var wall: Timestamp
        /// For intervals: milliseconds on a clock that never jumps.
        public var uptime: Int64

        public init(wall: Timestamp, uptime: Int64) {
            self.wall = wall
            self.uptime = uptime
        }
    }

    /// The steps to commit now, and when to plan again if nothing else happens.
    public struct Plan: Sendable {
        /// The steps, at most one for each subject. They may be committed concurrently.
        public var steps: [Step] = []
        /// When to plan again, on the clock of ``Time/uptime``.
        public var wakeAt: Int64?
        /// The old revisions to read and to supply to the view.
        public var reads: [RevisionRead] = []
        /// How many assemblies were looked at.
        public var rounds = 0
    }

    private let leader: String
    private let since: Timestamp
    private let configuration: Configuration
    private let claim: String
    private var liveness: Liveness
    private var ledger = Ledger()
    private var agenda = Agenda()
    private var bindings = BindingGraph()
    /// The verdict of the last call on the absent nodes.
    private var lastVerdict: (lost: Set<String>, heldByBrake: Set<String>, isBraked: Bool)?
    /// The assemblies whose reservations the ledger includes.
    private var reserving: Set<String> = []
    private var clocks: [String: [Clocks.Condition: Int64]] = [:]
    private(set) var blockers: [String: [InstanceID: Cause]] = [:]
    private var reasonWrittenAt: [String: Int64] = [:]

    /// - Parameters:
    ///   - leader: the engine's name.
    ///   - since: when its leadership began.
    ///   - claim: its key in the election, under which it claims requests.
    public init(leader: String, since: Timestamp, claim: String, configuration: Configuration = Configuration()) {
        self.claim = claim
        liveness = Liveness(configuration)
        self.leader = leader
        self.since = since
        self.configuration = configuration
    }

    /// Plans for the assemblies that have changed since the last call, or whose wait is over.
    ///
    /// - Parameters:
    ///   - busy: the subjects that have a step in flight or must wait. They get no new step.
    ///   - reservations: the capacity claimed by steps that are in flight or have an unknown outcome.
    ///   - limit: the most steps to return. The rest is left for the next call.
    public mutating func plan(
        _ view: inout ClusterView, busy: Set<Step.Subject> = [],
        reservations: [Step.Subject: [Step.Reservation]] = [:], limit: Int = .max, at now: Time
    ) -> Plan {
        var plan = Plan()
        let changes = view.collectChanges()
        catchUp(with: changes, view, reservations, now)
        let nodes = liveness.judge(view, changed: changes.concernAll ? nil : changes.nodes, ledger, now, &plan)
        if let last = lastVerdict, last.isBraked == nodes.isBraked {
            let judgedAnew = nodes.lost.symmetricDifference(last.lost)
                .union(nodes.heldByBrake.symmetricDifference(last.heldByBrake))
            agenda.add(concernedBy: changes.nodes.union(judgedAnew))
        } else {
            for name in view.assemblies.keys.sorted() { agenda.add(name) }
        }
        lastVerdict = (nodes.lost, nodes.heldByBrake, nodes.isBraked)
        agenda.advance(to: now.uptime)

        let chores = [status(view, nodes, now), RequestQueue.prune(view.endedRequests)].compactMap(\.self)
        plan.steps = Array(chores.filter { !busy.contains($0.subject) }.prefix(limit))
        while plan.steps.count < limit, let name = agenda.next(skipping: busy) {
            planAssembly(name, in: view, nodes, reserved: reservations[.assembly(name)] ?? [], now, &plan)
        }
        // A step may fail without any change of the view, so its assembly stays due.
        for case .assembly(let name) in plan.steps.map(\.subject) { agenda.add(name) }
        let ofNodes = answerDrains(view, now, &plan) + liveness.forgetNodes(view, ledger, now)
        plan.steps += ofNodes.filter { !busy.contains($0.subject) }.prefix(limit - plan.steps.count)
        plan.wake(at: agenda.wakeAt)
        return plan
    }

    /// Brings the ledger and the agenda up to date.
    private mutating func catchUp(
        with changes: ClusterView.Changes, _ view: ClusterView, _ reservations: [Step.Subject: [Step.Reservation]],
        _ now: Time
    ) {
        var changed = changes.assemblies
        if changes.concernAll {
            ledger = Ledger(view)
            changed.formUnion(Array(view.assemblies.keys) + clocks.keys)
        } else {
            for node in changes.nodes { ledger.update(node, from: view) }
        }
        let reservedBefore = reserving
        reserving = []
        for case .assembly(let name) in reservations.keys { reserving.insert(name) }
        for name in changed.union(reserving).union(reservedBefore) {
            let room = ledger.book(name, view.assemblies[name], reserved: reservations[.assembly(name)] ?? [])
            if room.frees { agenda.checkRoom(at: now.uptime) }
            // Less free capacity lets no waiting instance fit, but it changes the figures in their reasons.
            if room.takes || reservedBefore.contains(name) {
                agenda.checkRoom(at: now.uptime + configuration.reasonInterval)
            }
        }
        var partners: Set<String> = []
        for name in changed { partners.formUnion(bindings.update(name, view.assemblies[name])) }
        for name in changed.sorted() {
            // A partly placed assembly comes first, so that no other takes the capacity for its remaining instances.
            let assembly = view.assemblies[name]
            let isUnderWay = assembly?.record?.value?.state == .initializing && assembly?.assignments.isEmpty == false
            if isUnderWay { agenda.addFirst(name) } else { agenda.add(name) }
        }
        for name in partners.sorted() { agenda.add(name) }
    }

    private mutating func planAssembly(
        _ name: String, in cluster: ClusterView, _ nodes: NodesNow, reserved: [Step.Reservation], _ now: Time,
        _ plan: inout Plan
    ) {
        guard let view = cluster.checkedAssembly(name) else {
            (clocks[name], blockers[name], reasonWrittenAt[name]) = (nil, nil, nil)
            agenda.follow([], for: name, isAtRest: true)
            return agenda.wait(name, until: nil, forRoom: false)
        }
        // The assembly may use the capacity that its own earlier step has reserved.
        if !reserved.isEmpty { ledger.book(name, view, reserved: []) }
        let draft = StepDraft(
            name: name, view: view, engine: leader, now: now.wall,
            clocks: Clocks(continuing: clocks[name] ?? [:], at: now.uptime))
        let round = Round(
            draft, nodes: nodes, placement: ledger.placement,
            allowance: Allowance(of: name, in: cluster, ledger: ledger), notesRemovals: cluster.admissions.since != nil,
            queue: RequestQueue(claim: claim, now: now.wall, awaitsMachines: nodes.awaitsMachines),
            partners: cluster.hasPartners ? Partners(of: name, in: cluster, bindings, nodes, configuration) : nil,
            configuration: configuration)
        plan.rounds += 1
        (clocks[name], blockers[name]) = (round.draft.clocks.starts, round.outcome?.blockers)
        if let read = round.outcome?.read { plan.reads.append(read) }

        var wakeAt = round.draft.clocks.wakeAt
        let due = (reasonWrittenAt[name] ?? .min / 2) + configuration.reasonInterval
        if round.draft.changesReasonOnly, due > now.uptime {
            wakeAt = min(wakeAt ?? due, due)
        } else if let step = round.step {
            if round.draft.writesReason { reasonWrittenAt[name] = now.uptime }
            plan.steps.append(step)
        }
        agenda.wait(name, until: wakeAt, forRoom: round.outcome?.waitsForRoom == true)
        agenda.follow(view.namedNodes, for: name, isAtRest: round.isAtRest)
        let claims = reserved + (round.step?.reservations ?? [])
        guard !claims.isEmpty else { return }
        ledger.book(name, view, reserved: claims)
        reserving.insert(name)
    }

    private func answerDrains(_ view: ClusterView, _ now: Time, _ plan: inout Plan) -> [Step] {
        view.drainRequests.inOrder.compactMap { node, requests in
            let tenants = ledger.tenants[node] ?? []
            // The blockers of an assembly that is due may be out of date.
            guard !tenants.contains(where: agenda.isDue) else { return nil }
            let verdict = DrainJudge(node: node, view: view).verdict(tenants: tenants, blockers: blockers)
            var clocks = Clocks(at: now.uptime)
            let queue = RequestQueue(claim: claim, now: now.wall, awaitsMachines: !view.comingMachines.isEmpty)
            let answers = queue.edits(for: requests, &clocks) { _, _ in verdict }
            plan.wake(at: clocks.wakeAt)
            var step = Step(.node(node))
            for answer in answers where !answer.isMinor { step.add(answer) }
            return step.puts.isEmpty ? nil : step
        }
    }

    private func status(_ view: ClusterView, _ nodes: NodesNow, _ now: Time) -> Step? {
        var wanted = EngineStatus(leader: leader, since: since)
        if nodes.isBraked {
            let all = nodes.seeminglyDead.count + nodes.alive.count
            let cause = Cause.brake(count: nodes.seeminglyDead.count, total: all)
            wanted.brake = EngineStatus.Brake(
                since: view.status?.value?.brake?.since ?? now.wall, reason: cause.sentence,
                nodes: nodes.seeminglyDead.sorted())
            wanted.brake?.cause = cause
        }
        guard view.status?.value != wanted else { return nil }
        var step = Step(.status)
        step.compares = [.init(key: Keys.engineStatus, modRevision: view.status?.modRevision ?? 0)]
        step.puts = [.init(key: Keys.engineStatus, value: wanted.json)]
        if let brake = wanted.brake {
            step.announcement = Cause.brakeApplied(because: brake.cause)
        } else if view.status?.value?.brake != nil {
            step.announcement = Cause.brakeReleased
        }
        return step
    }
}

extension Planner.Plan {
    mutating func wake(at moment: Int64?) { if let moment { wakeAt = min(wakeAt ?? moment, moment) } }
}
