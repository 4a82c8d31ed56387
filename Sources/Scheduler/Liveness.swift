import LaunchModel

/// Decides which absent nodes are lost or forgotten, and when the brake holds.
struct Liveness: Sendable {
    /// After a reboot of all machines their old leases end together, and the agents register a moment later. The brake
    /// holds at once, but it puts an assembly in an error state only after this time.
    private static let returnMilliseconds: Int64 = 2_000

    private let configuration: Planner.Configuration
    private var absentSince: [String: Int64] = [:]
    private var alive: Set<String> = []
    private var wentDownAt: [String: Int64] = [:]
    private var lastBrakedAt: Int64?

    init(_ configuration: Planner.Configuration) { self.configuration = configuration }

    /// Takes time for the nodes that have changed or are absent, and none for the others.
    ///
    /// - Parameter changed: the nodes whose keys have changed since the last call; nil if any may have.
    mutating func judge(
        _ view: ClusterView, changed: Set<String>?, _ ledger: Ledger, _ now: Planner.Time, _ plan: inout Planner.Plan
    ) -> NodesNow {
        for node in changed ?? alive.union(view.nodes.keys).union(view.alive.keys) {
            if view.alive[node] != nil {
                alive.insert(node)
                absentSince[node] = nil
                wentDownAt[node] = nil
            } else {
                if alive.remove(node) != nil { wentDownAt[node] = now.uptime }
                absentSince[node] = absentSince[node] ?? now.uptime
            }
        }
        for node in ledger.unknownNodes where absentSince[node] == nil { absentSince[node] = now.uptime }
        for node in absentSince.keys.filter({ view.nodes[$0] == nil && ledger.tenants[$0] == nil }) {
            absentSince[node] = nil
            wentDownAt[node] = nil
        }

        // A node without a record does not count for the brake, because somebody removed it on purpose.
        let dead = absentSince.keys.filter { node in
            guard view.nodes[node] != nil else { return false }
            if ledger.tenants[node] != nil { return true }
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
            if moment <= now.uptime { lost.insert(node) } else if ledger.tenants[node] != nil { plan.wake(at: moment) }
        }
        var heldByBrake: Set<String> = []
        for (node, since) in absentSince where isBraked {
            let moment = since + min(Self.returnMilliseconds, configuration.nodeGrace)
            if moment <= now.uptime { heldByBrake.insert(node) } else { plan.wake(at: moment) }
        }
        return NodesNow(
            alive: alive, lost: lost, seeminglyDead: dead, isBraked: isBraked, heldByBrake: heldByBrake,
            draining: view.drains, records: view.nodes, awaitsMachines: !view.comingMachines.isEmpty,
            doors: view.ingressRevisions, busyTokens: view.busyTokens, drainingWithData: view.drainsWithData,
            rebooting: view.rollout?.value?.step.flatMap { $0.hasDrained ? $0.node : nil })
    }

    func forgetNodes(_ view: ClusterView, _ ledger: Ledger, _ now: Planner.Time) -> [Step] {
        absentSince.filter { $0.value + configuration.forgetNodesAfter <= now.uptime }.keys.sorted().compactMap {
            node in
            guard let stored = view.nodes[node], ledger.tenants[node] == nil, view.drainRequests[node] == nil else {
                return nil
            }
            var step = Step(.node(node))
            step.compares = [
                .init(key: Keys.node(node), modRevision: stored.modRevision),
                .init(key: Keys.alive(node), modRevision: 0),
            ]
            step.deletes = [.key(Keys.node(node))]
            step.announcement = Cause.nodeForgotten(node: node)
            return step
        }
    }
}

/// The liveness of the nodes at this moment.
struct NodesNow: Sendable {
    var alive: Set<String>
    /// The nodes that have been absent long enough to be given up.
    var lost: Set<String>
    /// The absent nodes that count for the brake, in no order.
    var seeminglyDead: [String]
    /// Whether so many nodes seem dead that nothing is moved.
    var isBraked: Bool
    /// While the brake holds, the absent nodes that have not come back at once.
    var heldByBrake: Set<String>
    var draining: Set<String>
    var records: [String: StoreEntry<NodeRecord>]
    /// Whether a pool is making a machine.
    var awaitsMachines = false
    /// The revision of the routes that each live ingress node serves.
    var doors: [String: Int64] = [:]
    /// The tokens of the withdrawn runs at which some ingress node has requests under way.
    var busyTokens: Set<Int64> = []
    /// The drained nodes whose instances take their volumes along.
    var drainingWithData: Set<String> = []
    /// The node that is drained only for its reboot.
    var rebooting: String?

    /// Returns nil if the node's record is missing or unreadable.
    func address(_ node: String) -> String? { records[node]?.value?.address }

    func fullDisk(of node: String) -> FullDisk? { records[node]?.value?.fullDisk }
}
