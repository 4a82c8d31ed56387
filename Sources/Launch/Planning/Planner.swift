import LaunchModel
import Placement

/// Decides the leading engine's next steps from the store's content, the transactions in flight, and the time. It is
/// deterministic, does no I/O and reads no clock, so that a simulation can drive it.
///
/// The state it keeps between calls is only what the store cannot tell: since when each node has been absent,
/// and when a changed reason was last written. A new leader starts without it.
public struct Planner: Sendable {
    /// The times by which it decides, in milliseconds.
    public struct Configuration: Sendable {
        /// How long a node must have been absent, in this leader's sight, before its instances are moved.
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

        public init() {}
    }

    /// A moment, on both clocks.
    public struct Moment: Sendable {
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
        /// When to plan again, on the clock of ``Moment/uptime``.
        public var wakeAt: Int64?
    }

    private let leader: String
    private let since: Timestamp
    private let configuration: Configuration
    private var absentSince: [String: Int64] = [:]
    private var seenAlive: Set<String> = []
    private var wentDownAt: [String: Int64] = [:]
    private var reasonWrittenAt: [String: Int64] = [:]
    private var lastBrakedAt: Int64?

    /// - Parameters:
    ///   - leader: the engine's name.
    ///   - since: when its leadership began.
    public init(leader: String, since: Timestamp, configuration: Configuration = Configuration()) {
        self.leader = leader
        self.since = since
        self.configuration = configuration
    }

    /// - Parameters:
    ///   - busy: the subjects that have a step in flight or must wait. They get no new step.
    ///   - reservations: the room claimed by steps that are in flight or have an unknown outcome.
    public mutating func plan(
        _ view: ClusterView, busy: Set<Step.Subject> = [],
        reservations: [Step.Subject: [Step.Reservation]] = [:], at now: Moment
    ) -> Plan {
        var plan = Plan()
        var placement = Self.placement(view)
        let occupied = Self.occupiedNodes(view)
        let nodes = lookAt(view, occupied, now, &plan)
        for reserved in reservations.values {
            for place in reserved where !Self.holds(view, place) {
                placement.occupy(place.node, place.instance, place.resources)
            }
        }
        if !busy.contains(.status), let step = status(view, nodes, now) { plan.steps.append(step) }
        for name in Self.order(view) where !busy.contains(.assembly(name)) {
            guard let assembly = view.assemblies[name] else { continue }
            var own = placement
            // The assembly may use the room that its own earlier step has reserved.
            for place in reservations[.assembly(name)] ?? [] where !Self.holds(view, place) {
                own.release(place.node, place.instance, place.resources)
            }
            var planning = AssemblyPlanning(name: name, view: assembly, nodes: nodes, now: now.wall, placement: own)
            guard var step = planning.step() else { continue }
            if planning.changesReasonOnly {
                let due = (reasonWrittenAt[name] ?? .min / 2) + configuration.reasonInterval
                guard due <= now.uptime else {
                    plan.wake(at: due)
                    continue
                }
            }
            if planning.writesReason { reasonWrittenAt[name] = now.uptime }
            step.compares = Array(Set(step.compares)).sorted { $0.key < $1.key }
            for place in step.reservations { placement.occupy(place.node, place.instance, place.resources) }
            plan.steps.append(step)
        }
        reasonWrittenAt = reasonWrittenAt.filter { view.assemblies[$0.key] != nil }
        plan.steps += forgetNodes(view, occupied, busy, now)
        return plan
    }

    /// Puts partly placed assemblies first, so that no other assembly takes the room for their remaining instances.
    private static func order(_ view: ClusterView) -> [String] {
        let names = view.assemblies.keys.sorted()
        func isUnderWay(_ name: String) -> Bool {
            guard let assembly = view.assemblies[name] else { return false }
            return assembly.record?.value?.state == .initializing && !assembly.assignments.isEmpty
        }
        return names.filter(isUnderWay) + names.filter { !isUnderWay($0) }
    }

    // MARK: Nodes

    private static func placement(_ view: ClusterView) -> Placement {
        let names = Set(view.nodes.keys).union(view.alive.keys)
        var placement = Placement(
            nodes: names.map {
                Placement.Node(name: $0, record: view.nodes[$0]?.value, isAlive: view.alive[$0] != nil)
            })
        for assembly in view.assemblies.values {
            for (instance, holdings) in assembly.assignments {
                // A completed instance occupies no room.
                for (node, stored) in holdings where assembly.report(of: instance, on: node)?.state != .completed {
                    placement.occupy(
                        node, instance, stored.value?.component.requirements.resources ?? Resources())
                }
            }
        }
        return placement
    }

    private static func holds(_ view: ClusterView, _ place: Step.Reservation) -> Bool {
        view.assemblies[place.instance.assembly]?.assignments[place.instance]?[place.node] != nil
    }

    /// Returns the nodes with assignments that have not completed.
    private static func occupiedNodes(_ view: ClusterView) -> Set<String> {
        var nodes: Set<String> = []
        for assembly in view.assemblies.values {
            for (instance, holdings) in assembly.assignments {
                nodes.formUnion(holdings.keys.filter { assembly.report(of: instance, on: $0)?.state != .completed })
            }
        }
        return nodes
    }

    private mutating func lookAt(
        _ view: ClusterView, _ occupied: Set<String>, _ now: Moment, _ plan: inout Plan
    ) -> NodesNow {
        let alive = Set(view.alive.keys)
        let known = Set(view.nodes.keys).union(occupied).union(alive)
        seenAlive.formUnion(alive)
        for node in alive {
            absentSince[node] = nil
            wentDownAt[node] = nil
        }
        for node in known.subtracting(alive) where absentSince[node] == nil {
            absentSince[node] = now.uptime
            if seenAlive.contains(node) { wentDownAt[node] = now.uptime }
        }
        absentSince = absentSince.filter { known.contains($0.key) }
        wentDownAt = wentDownAt.filter { known.contains($0.key) }
        seenAlive.formIntersection(known)

        // A node without a record does not count for the brake, because somebody removed it on purpose.
        let dead = absentSince.keys.filter { node in
            guard view.nodes[node] != nil else { return false }
            if occupied.contains(node) { return true }
            guard let wentDown = wentDownAt[node], wentDown + configuration.brakeWindow > now.uptime else {
                return false
            }
            plan.wake(at: wentDown + configuration.brakeWindow)
            return true
        }
        // Exactly half is not more than half: of two nodes one may be lost and its instances move.
        let isBraked = dead.count > alive.count
        // The brake on record may be that of a leader before this one.
        if isBraked || view.status?.value?.brake != nil { lastBrakedAt = now.uptime }
        let earliest = lastBrakedAt.map { $0 + configuration.brakeAftermath } ?? .min
        var lost: Set<String> = []
        for (node, since) in absentSince {
            let moment = max(since + configuration.nodeGrace, earliest)
            if moment <= now.uptime { lost.insert(node) } else if occupied.contains(node) { plan.wake(at: moment) }
        }
        return NodesNow(alive: alive, lost: lost, seeminglyDead: dead.sorted(), isBraked: isBraked)
    }

    private func status(_ view: ClusterView, _ nodes: NodesNow, _ now: Moment) -> Step? {
        var wanted = EngineStatus(leader: leader, since: since)
        if nodes.isBraked {
            let all = nodes.seeminglyDead.count + nodes.alive.count
            wanted.brake = EngineStatus.Brake(
                since: view.status?.value?.brake?.since ?? now.wall,
                reason:
                    "\(nodes.seeminglyDead.count) of \(all) nodes seem dead, which is more likely the network than all of "
                    + "them; nothing is moved until half of them are there, or those that are gone for good are "
                    + "forgotten (`megam nodes forget NAME`)",
                nodes: nodes.seeminglyDead)
        }
        guard view.status?.value != wanted else { return nil }
        var step = Step(.status)
        step.compares = [.init(key: Keys.engineStatus, modRevision: view.status?.modRevision ?? 0)]
        step.puts = [.init(key: Keys.engineStatus, value: wanted.json)]
        if let brake = wanted.brake {
            step.story = ["the brake holds: \(brake.reason)"]
        } else if view.status?.value?.brake != nil {
            step.story = ["the brake is released"]
        }
        return step
    }

    private func forgetNodes(
        _ view: ClusterView, _ occupied: Set<String>, _ busy: Set<Step.Subject>, _ now: Moment
    ) -> [Step] {
        view.nodes.sorted { $0.key < $1.key }.compactMap { node, stored in
            guard let since = absentSince[node], since + configuration.forgetNodesAfter <= now.uptime,
                !occupied.contains(node), !busy.contains(.node(node))
            else { return nil }
            var step = Step(.node(node))
            step.compares = [
                .init(key: Keys.node(node), modRevision: stored.modRevision),
                .init(key: Keys.alive(node), modRevision: 0),
            ]
            step.deletes = [.key(Keys.node(node))]
            step.story = ["it has been gone for long, and is forgotten"]
            return step
        }
    }
}

extension Planner.Plan {
    fileprivate mutating func wake(at moment: Int64) { wakeAt = min(wakeAt ?? moment, moment) }
}

/// The liveness of the nodes at this moment.
struct NodesNow: Sendable {
    var alive: Set<String>
    /// The nodes that have been absent long enough to be given up.
    var lost: Set<String>
    /// The absent nodes that count for the brake.
    var seeminglyDead: [String]
    /// Whether so many nodes seem dead that nothing is moved.
    var isBraked: Bool
}
