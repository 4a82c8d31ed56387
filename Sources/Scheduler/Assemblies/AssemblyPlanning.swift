import LaunchModel

/// Plans the next step for one assembly that has a sound specification and is wanted running or stopped.
///
/// First the assignments are changed in the ``Roster``. Then the endpoints, the state and the events that follow from
/// them and from the reports are found. All of it goes into the ``StepDraft``.
struct AssemblyPlanning {
    let view: AssemblyView
    let goal: Goal
    let nodes: NodesNow
    let configuration: Planner.Configuration
    var placement: Placement
    var allowance: Allowance
    var draft: StepDraft
    var roster: Roster
    var directory: Directory
    var progress = Progress()
    /// By component.
    private(set) var volumeGroups: [String: VolumeGroup] = [:]
    /// By component.
    private(set) var networkGroups: [String: [ComponentSpecification]] = [:]

    /// The findings of one pass over the components.
    struct Progress {
        /// Why an instance that needs a node has none.
        var refusals: [InstanceID: Cause] = [:]
        /// Placement's whole answer, for the first refused instance of each component and for those tied to a node.
        var placementRefusals: [InstanceID: Placement.Refusal] = [:]
        /// The answer of the organisation's rules, for the first instance of each component that they refuse.
        var ruleRefusals: [InstanceID: Cause] = [:]
        var refusedComponents: Set<String> = []
        /// Why an instance is not replaced or moved.
        var blockers: [InstanceID: Cause] = [:]
        /// The instances that wait for their turn, with the reason.
        var waits: [InstanceID: Cause] = [:]
        /// The preflights that this round needs, by instance and node. All others are deleted.
        var preflights: [InstanceID: [String: Preflight]] = [:]
        /// The instances whose turn has come and whose preflight is under way.
        var preparations: [InstanceID: Cause] = [:]
        /// The components whose instances all run or have completed.
        var running: Set<String> = []
        /// The components that have reached the revision, as have all their prerequisites.
        var updated: Set<String> = []
        /// Why the update has failed.
        var failure: Cause?
        /// A deadline is running that will decide the update.
        var isTimed = false
        /// The instances that are unready beyond their time.
        var overdue: Set<InstanceID> = []
        /// An instance fits only once the instances that are no longer wanted are gone.
        var needsRoomOfSurplus = false
        var waitsForRoom = false
        /// The stand-ins that an instance waits for.
        var standIns: Set<InstanceID> = []
        /// The unwanted instances that must end now, because a wanted one needs their volumes.
        var inTheWay: Set<InstanceID> = []
        /// The components that have run for so long that others need not wait for their health.
        var started: Set<String> = []
        /// The running components whose health Docker would not have seen yet.
        var unprobed: Set<String> = []
    }

    var name: String { draft.name }

    init(
        _ draft: StepDraft, goal: Goal, nodes: NodesNow, placement: Placement, allowance: Allowance,
        partners: Partners? = nil, configuration: Planner.Configuration
    ) {
        self.allowance = allowance
        view = draft.view
        self.draft = draft
        self.goal = goal
        self.nodes = nodes
        self.configuration = configuration
        self.placement = placement
        self.placement.follow(goal.specification)
        roster = Roster(view, alive: nodes.alive)
        directory = Directory(roster, nodes: nodes, goal: goal, partners: partners)
        volumeGroups = findVolumeGroups()
        networkGroups = findNetworkGroups()
    }

    /// Adds the edits to the draft, and returns the state that follows.
    mutating func plan() -> Outcome {
        emitRevisions()
        emitPasswordRepair()
        emitDecisions()
        var outcome = goal.wanted.state == .stopped ? stop() : run()
        publishRoutes()
        publishNames()
        outcome.waitsForRoom = progress.waitsForRoom
        outcome.preparations = progress.preparations
        outcome.overdue = progress.overdue
        let isHeldUp = outcome.state == .posterror || !progress.overdue.isEmpty
        for found in [isHeldUp ? progress.waits : [:], progress.blockers, progress.refusals] {
            outcome.blockers.merge(found) { _, later in later }
        }
        return outcome
    }

    private mutating func run() -> Outcome {
        if roster.assignedInstances.isEmpty, goal.settled == nil, var outcome = placeAll() {
            emitHealth(&outcome)
            return outcome
        }
        let before = (roster, directory)
        reconcile()
        let wayBack = wayBack()
        // A failed update replaces nothing more.
        if wayBack.isOpen {
            (roster, directory) = before
            progress.preflights = [:]
        }
        passOnPermissions()
        passOnLogins()
        passOnGuests()
        passOnDoubtedChecks()
        passOnRouteProofs()
        dateClaims()
        announcePrimaries()
        var outcome = runOutcome()
        outcome.lateStart = lateStartOfLaunch()
        describeRollout(&outcome, wayBack)
        emitHealth(&outcome)
        // Endpoints come first. If the edits need several steps, an address is then withdrawn early, never late.
        hideSharedSecrets()
        publishEndpoints()
        let edits = roster.edits
        draft.edits += edits
        // The deadline of a run that this step starts begins in the next round.
        if !edits.isEmpty { outcome.isTimed = true }
        if case .ready(let edit) = wayBack { draft.edits.append(edit) }
        return outcome
    }
}
