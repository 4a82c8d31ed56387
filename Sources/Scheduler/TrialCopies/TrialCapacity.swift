import LaunchModel

/// The capacity and the quota that production leaves to trials.
///
/// Copies declare no resources, so the ordinary planner never sees them. This type keeps their account instead.
struct TrialCapacity {
    /// The answer to a trial that wants a node.
    enum Answer {
        case node(String)
        /// It fits as soon as other trials have ended.
        case later
        case refused(String)
    }

    /// The needs of a trial's copies.
    struct Demand {
        var copies: [Trial.Copy]
        /// The components that may run.
        var components: [ComponentSpecification]
        /// The nodes that hold the repositories which are restored.
        var repositoryNodes: Set<String>
    }

    private let view: ClusterView
    /// The trials that hold capacity, the oldest first. The previews follow all others, and so give way to them.
    private let holders: [Trial]
    /// The claims of all assemblies but copies, by node and by organisation.
    private var onNodes: [String: Usage] = [:]
    private var inOrganisations: [String: Usage] = [:]

    init(_ view: ClusterView, trials: [Trial]) {
        self.view = view
        let byAge = trials.filter(\.holdsCapacity).sorted { ($0.startedAt ?? $0.time) < ($1.startedAt ?? $1.time) }
        holders = byAge.filter { $0.purpose != .preview } + byAge.filter { $0.purpose == .preview }
        guard trials.contains(where: { $0.removedAt == nil }) else { return }
        for (name, assembly) in view.assemblies where TrialID(ofAssembly: name) == nil {
            for assigned in assembly.assignments.keys.flatMap(assembly.assignedInstances) where !assigned.isCompleted {
                let usage = Usage(ofInstance: assigned.component.requirements.resources)
                onNodes[assigned.node, default: Usage()] += usage
                inOrganisations[assembly.organisation, default: Usage()] += usage
            }
        }
    }

    /// Finds a node for a queued drill or rehearsal. The capacity of previews counts as free.
    func admit(_ trial: Trial, _ scope: TrialScope) -> Answer {
        let demand = Demand(
            copies: scope.parts.map(\.record), components: scope.components, repositoryNodes: scope.repositoryNodes)
        let others = holders.filter { $0.purpose != .preview }
        let answer = place(trial, demand, beside: others)
        if case .node = answer { return isWithinLimits(trial) ? answer : .later }
        guard !others.isEmpty else { return answer }
        let alone = place(trial, demand, beside: [])
        if case .node = alone { return .later }
        return alone
    }

    /// Finds a node for a preview, or checks that its node has the capacity. A preview never waits.
    func admit(preview trial: Trial, _ demand: Demand) -> Answer {
        let others = holders.filter { $0.id != trial.id }
        guard let node = trial.node else { return place(trial, demand, beside: others) }
        if lacksCapacity(on: node, for: demand.copies, beside: others) {
            return .refused(
                "its node \(node) lacks the capacity for this revision; remove the preview, and deploy again")
        }
        guard let lack = lackOfQuota(for: demand.copies, of: trial.organisation, beside: others) else {
            return .node(node)
        }
        return .refused(lack)
    }

    /// Returns why a trial must give its capacity back; nil if it may stay. Older trials come first.
    func reasonToGiveWay(for trial: Trial) -> String? {
        guard let node = trial.node else { return nil }
        guard let record = view.nodes[node]?.value else { return "its node \(node) is gone" }
        if view.drains.contains(node) { return "its node \(node) is being drained" }
        if record.fullDisk != nil { return "the disk of its node \(node) is full" }
        let older = Array(holders.prefix(while: { $0.id != trial.id }))
        if lacksCapacity(on: node, for: trial.copies, beside: older) {
            let claimant = trial.purpose == .preview ? "production or a trial" : "production"
            return "\(claimant) needs the capacity of \(node)"
        }
        return lackOfQuota(for: trial.copies, of: trial.organisation, beside: older)
    }

    private func lacksCapacity(on node: String, for copies: [Trial.Copy], beside others: [Trial]) -> Bool {
        guard let capacity = view.nodes[node]?.value?.capacity else { return true }
        let own = Self.sum(copies)
        let total = usage(on: node, beside: others) + own
        let lacksCores = own.millicores > 0 && total.millicores > capacity.millicores
        let lacksMemory = own.memoryBytes > 0 && total.memoryBytes > capacity.memoryBytes
        return lacksCores || lacksMemory
    }

    private func isWithinLimits(_ trial: Trial) -> Bool {
        let working = holders.filter { $0.isWorking && $0.purpose != .preview }
        let own = working.filter { $0.organisation == trial.organisation }
        if trial.isWeekly, working.contains(where: \.isWeekly) { return false }
        return working.count < TrialLimits.working && own.count < TrialLimits.workingPerOrganisation
    }

    private func place(_ trial: Trial, _ demand: Demand, beside others: [Trial]) -> Answer {
        let copies = demand.copies
        if let lack = lackOfQuota(for: copies, of: trial.organisation, beside: others) { return .refused(lack) }
        // A copy's components declare no resources, and `Needs` only adds them up. So put the whole trial's resources on the
        // first component.
        var components = demand.components
        if !components.isEmpty { components[0].requirements.resources = Self.sum(copies).asResources }
        let needs = Needs(components, isOfCopy: true)
        let original = view.assemblies[trial.assembly]?.assignments.values.flatMap(\.keys) ?? []
        let occupied = Set(original)
        var best: (rank: (Int, Int64), node: String)?
        var obstacles: [(node: String, obstacle: Obstacle)] = []
        // A worker gives its repositories to voters, and to no other worker.
        let workers: [String] = demand.repositoryNodes.filter { !view.admissions.isTrusted($0) }.sorted()
        let neighbours: [Trial] = others + holders.filter { $0.purpose == .preview }
        for (name, stored) in view.nodes.inOrder where view.alive[name] != nil {
            guard view.admissions.isTrusted(name) || workers.allSatisfy({ $0 == name }) else { continue }
            guard let record = stored.value.map({ view.admissions.checked($0, of: name) }) else { continue }
            let used = usage(on: name, beside: others).asResources
            if let found = obstacle(at: record, named: name) ?? needs.obstacle(at: record, used: used) {
                obstacles.append((name, found))
                continue
            }
            // The isolation rules tell a node's trials apart by their tags.
            guard !neighbours.contains(where: { $0.node == name && $0.id.tag == trial.id.tag }) else { continue }
            let free = max(0, record.capacity.memoryBytes) - used.memoryBytes
            let rank: (Int, Int64) = (occupied.contains(name) ? 0 : 1, free)
            if let known = best, known.rank >= rank { continue }
            best = (rank, name)
        }
        if let best { return .node(best.node) }
        let first = InstanceID(assembly: trial.assembly, component: components.first?.name ?? "", index: 0)
        let groups = Placement.Refusal(first, obstacles, isPinned: false).cause.causes ?? []
        let facts: [String] = groups.map { "\($0.count ?? 1) \($0.fact)" }
        var reason = obstacles.isEmpty ? "no node is up" : "no node takes the copy: " + facts.joined(separator: ", ")
        if let worker = workers.first { reason += "; only voters and \(worker) itself can read the backups there" }
        return .refused(reason)
    }

    private func obstacle(at record: NodeRecord, named name: String) -> Obstacle? {
        if !view.admissions.admits(name) { return .isNotAdmitted }
        if view.drains.contains(name) { return .isDraining }
        if record.reservation != nil { return .isReserved }
        return record.fullDisk == nil && record.fillingDisk == nil ? nil : .hasFullDisk
    }

    private func usage(on node: String, beside others: [Trial]) -> Usage {
        let copies: [Trial.Copy] = others.filter { $0.node == node }.flatMap(\.copies)
        return (onNodes[node] ?? Usage()) + Self.sum(copies)
    }

    /// - Parameter reader: the organisation that reads the text, and must not learn another one's figures.
    private func lackOfQuota(for copies: [Trial.Copy], of reader: String, beside others: [Trial]) -> String? {
        for organisation in Set(copies.map(\.organisation)).sorted() {
            guard let stored = view.rules[organisation] else { continue }
            guard let quota = stored.value?.quota else { return "the rules of \(organisation) cannot be read" }
            let held = Self.sum(others.flatMap(\.copies).filter { $0.organisation == organisation })
            let more = Self.sum(copies.filter { $0.organisation == organisation })
            let used = (inOrganisations[organisation] ?? Usage()) + held
            guard let cause = quota.refusal(of: more, beside: used, organisation: organisation) else { continue }
            return organisation == reader ? cause.fact : "the quota of \(organisation) has no capacity for its copy"
        }
        return nil
    }

    private static func sum(_ copies: [Trial.Copy]) -> Usage { copies.reduce(Usage()) { $0 + $1.usage } }
}

extension Usage {
    fileprivate var asResources: Resources { Resources(millicores: millicores, memoryBytes: memoryBytes) }
}
