import LaunchModel

/// The revision that an assembly is to run, with the counts that hold now.
struct Goal {
    let specification: AssemblySpecification
    let wanted: Wanted
    let launch: Int64
    let remedies: [String: Steering.Remedy]
    /// The last revision that ran; nil if none has.
    let settled: Int?
    /// The notes of the latest revisions up to this one, in ascending order.
    let notes: [RevisionNote]
    let components: [String: ComponentSpecification]
    /// The jobs with a schedule, with their own counts. In ``specification`` they have none.
    let scheduledJobs: [ComponentSpecification]
    /// The counts without scaling.
    private let ownCounts: [String: Int]

    /// - Parameter stored: a sound specification.
    init(_ stored: AssemblySpecification, _ wanted: Wanted, _ view: AssemblyView) {
        specification = stored.steered(by: view.currentSteering)
        // An order to move without data ends with its request. Otherwise it could be carried out long after it was reported
        // as failed.
        var wanted = wanted
        let asked = Set(view.requests.values.compactMap { $0.value?.instance?.description })
        let askedGroups = Set(asked.compactMap { wanted.moves?[$0]?.groupSince })
        wanted.moves = wanted.moves?.filter { instance, order in
            !order.withoutData || asked.contains(instance) || order.groupSince.map(askedGroups.contains) == true
                || InstanceID(instance).map { view.awaitsPointInTimeRestore(order, of: $0, in: stored) } == true
        }
        self.wanted = wanted
        launch = view.specification?.createRevision ?? 0
        remedies = view.currentSteering?.remedies ?? [:]
        settled = view.currentRecord?.lastRevisionThatRan
        notes = view.history.notes.filter { $0.number < stored.revisionNumber } + (stored.revision.map { [$0] } ?? [])
        components = Dictionary(specification.components.map { ($0.name, $0) }) { first, _ in first }
        scheduledJobs = stored.components.filter { $0.schedule != nil }
        ownCounts = Dictionary(stored.components.map { ($0.name, $0.count) }) { first, _ in first }
    }

    var number: Int { specification.revisionNumber }
    var isUpdating: Bool { number > settled ?? 1 }

    /// The last revision that changed how components run, unless it has settled.
    private var pendingChange: RevisionNote? { notes.last { $0.changesRuns && $0.number > settled ?? 1 } }

    /// Whether an earlier revision's content is being restored.
    var isRestoring: Bool { pendingChange?.restores != nil }

    /// Whether a failed or cancelled update is being undone.
    var isRollback: Bool { pendingChange?.cause == .failure || pendingChange?.cause == .cancel }

    /// Whether new runs must pass a probation. Scaling changes no run, and a rollback has no revision to fall back to.
    var triesNewRuns: Bool { pendingChange != nil && !isRollback }

    func wants(_ instance: InstanceID) -> Bool { instance.index < components[instance.component]?.count ?? 0 }

    /// Whether only scaling wants the instance. An update does not fail for lack of capacity for it.
    func isExtra(_ instance: InstanceID) -> Bool { instance.index >= ownCounts[instance.component] ?? 0 }

    func isOutdated(_ assigned: AssignedInstance) -> Bool {
        let component = components[assigned.instance.component]
        let isStandIn = assigned.notes.standsIn == true && !wants(assigned.instance)
        return (isStandIn ? component?.standIn : component)?.runsLike(assigned.component) != true
    }

    /// Whether the run came with the update that is under way.
    func isOnProbation(_ assigned: AssignedInstance) -> Bool {
        isUpdating && assigned.notes.introduced ?? 1 > settled ?? 0
    }

    /// Returns the rule for replacing a component.
    func rule(for component: ComponentSpecification) -> UpdateRule {
        guard let current = components[component.name] else { return component.update ?? UpdateRule() }
        var rule = current.update ?? UpdateRule()
        rule.healthyWithinMilliseconds = current.healthDeadlineMilliseconds
        return rule
    }

    /// The components, each after its predecessors.
    var startOrder: [ComponentSpecification] {
        var missing = components.mapValues(\.predecessors.count)
        var dependants: [String: [ComponentSpecification]] = [:]
        for component in specification.components {
            for name in component.predecessors { dependants[name, default: []].append(component) }
        }
        var order = specification.components.filter { missing[$0.name] == 0 }
        var index = 0
        while index < order.count {
            for dependant in dependants[order[index].name] ?? [] {
                missing[dependant.name]? -= 1
                if missing[dependant.name] == 0 { order.append(dependant) }
            }
            index += 1
        }
        return order
    }
}

extension ComponentSpecification {
    /// The bound components whose changes restart a run. The agent leaves a run alone that must be the only one.
    var restartingBindings: [String] {
        restart.when == .never ? [] : (binds ?? []).filter { $0.onChange == .restart }.map(\.component)
    }

    func instances(of assembly: String) -> [InstanceID] {
        (0..<max(0, count)).map { InstanceID(assembly: assembly, component: name, index: $0) }
    }
}
