import LaunchModel
import Placement

/// Plans the next step for one assembly, by comparing its wanted state with its actual state.
///
/// First the assignments are edited (here), then the state that follows from the edited assignments and the reports is
/// found (`AssemblyPlanning+State`), then both become one transaction with the events that tell of them (`StepDraft`).
struct AssemblyPlanning {
    /// An assignment of an instance, with what its agent says of it.
    struct Holding {
        var node: String
        var assignment: Assignment
        /// Both revisions are 0 if this step creates the assignment.
        var createRevision: Int64 = 0
        var modRevision: Int64 = 0
        /// The report about this assignment and generation. A report of completion counts for every generation.
        var report: Report?

        /// Whether the instance has ended and only a person can run it again.
        var hasEnded: Bool { report?.isFinal ?? false }

        /// Whether the instance runs or has completed.
        var isSatisfied: Bool {
            assignment.run && (report?.state == .running || report?.state == .completed)
        }
    }

    let name: String
    let view: AssemblyView
    let nodes: NodesNow
    let now: Timestamp
    var placement: Placement

    /// Each instance's assignments as they will be after this step, oldest first.
    var holdings: [InstanceID: [Holding]] = [:]
    var draft: StepDraft
    /// The instances whose assignments this step changes. They get no second change in the same step.
    var touched: Set<InstanceID> = []
    /// Why an instance has no place.
    var refusals: [InstanceID: String] = [:]
    /// Whether the step keeps the state and changes only its reason.
    private(set) var changesReasonOnly = false
    private(set) var writesReason = false

    init(name: String, view: AssemblyView, nodes: NodesNow, now: Timestamp, placement: Placement) {
        self.name = name
        self.view = view
        self.nodes = nodes
        self.now = now
        self.placement = placement
        draft = StepDraft(name: name, view: view, now: now)
    }

    /// Returns the next step; nil if there is nothing to do now.
    mutating func step() -> Step? {
        guard let specification = view.specification else { return clearLeftovers() }
        if view.wanted?.value?.state == .destroyed || draft.old == .destroying || draft.old == .destroyed {
            return destroy()
        }
        var outcome: Outcome
        if let complaint = unsoundness(specification) {
            outcome = Outcome(view.assignments.isEmpty ? .preerror : .posterror, reason: complaint)
            if draft.old != outcome.state { outcome.tell(outcome.state, complaint) }
        } else if let specification = specification.value, let wanted = view.wanted?.value {
            collect(specification)
            outcome = wanted.state == .stopped ? stop(specification) : run(specification, wanted)
        } else {
            return nil
        }
        let step = draft.step(outcome)
        changesReasonOnly = draft.changesReasonOnly
        writesReason = draft.writesReason
        return step
    }

    private func unsoundness(_ specification: Stored<AssemblySpecification>) -> String? {
        let remedy = "; destroy it and launch one that is sound"
        if let complaint = specification.complaint { return "its specification cannot be read: \(complaint)\(remedy)" }
        if let complaint = specification.value?.complaint(named: name) {
            return "its specification is not sound: \(complaint)\(remedy)"
        }
        guard let wanted = view.wanted else {
            return "nothing says what is wanted of it (\(Keys.wanted(name)) is missing); start, stop or destroy it"
        }
        return wanted.complaint.map { "what is wanted of it cannot be read: \($0); start, stop or destroy it" }
    }

    // MARK: Existing assignments

    /// Collects the assignments of this launch and removes all others.
    private mutating func collect(_ specification: AssemblySpecification) {
        let launch = view.specification?.createRevision
        let instances = Set(specification.instances)
        for (instance, stored) in view.assignments.sorted(by: { $0.key < $1.key }) {
            for (node, stored) in stored.sorted(by: { $0.key < $1.key }) {
                guard let assignment = stored.value, assignment.instance == instance, assignment.launch == launch,
                    instances.contains(instance)
                else {
                    remove(
                        instance, from: node, modRevision: stored.modRevision,
                        because: stored.complaint.map { "it cannot be read: \($0)" }
                            ?? "it belongs to no instance of this launch")
                    continue
                }
                let report = view.report(of: instance, on: node)
                let isAbout =
                    report?.state == .completed
                    || (report?.generation == assignment.generation
                        && (nodes.alive.contains(node) || report?.isFinal == true))
                holdings[instance, default: []].append(
                    Holding(
                        node: node, assignment: assignment, createRevision: stored.createRevision,
                        modRevision: stored.modRevision, report: isAbout ? report : nil))
            }
            holdings[instance]?.sort { $0.createRevision < $1.createRevision }
        }
    }

    mutating func remove(_ instance: InstanceID, from node: String, modRevision: Int64, because reason: String) {
        var edit = Edit(instance)
        edit.delete(Keys.assignment(node, instance), modRevision)
        edit.tell("removed the assignment of \(instance) to \(node): \(reason)", node)
        draft.edits.append(edit)
        touched.insert(instance)
    }

    func instances(_ count: Int) -> String { count == 1 ? "1 instance" : "\(count) instances" }

    /// Updates an assignment on its current node.
    mutating func rewrite(_ holding: Holding, _ assignment: Assignment) {
        let key = Keys.assignment(holding.node, assignment.instance)
        var edit = Edit(assignment.instance)
        edit.compares.append(.init(key: key, modRevision: holding.modRevision))
        edit.puts.append(.init(key: key, value: assignment.json))
        draft.edits.append(edit)
        guard let index = holdings[assignment.instance]?.firstIndex(where: { $0.node == holding.node }) else { return }
        holdings[assignment.instance]?[index].assignment = assignment
        if holding.assignment.generation != assignment.generation, holding.report?.state != .completed {
            holdings[assignment.instance]?[index].report = nil
        }
    }
}

/// An atomic change of assignments.
struct Edit {
    var instance: InstanceID?
    var compares: [Step.Compare] = []
    var puts: [Step.Put] = []
    var deletes: [String] = []
    var reservations: [Step.Reservation] = []
    var event: (text: String, node: String?)?

    init(_ instance: InstanceID?) { self.instance = instance }

    mutating func delete(_ key: String, _ modRevision: Int64) {
        compares.append(.init(key: key, modRevision: modRevision))
        deletes.append(key)
    }

    mutating func tell(_ text: String, _ node: String?) { event = (text, node) }
}

/// An assembly's next state, with the events that announce it.
struct Outcome {
    struct Telling {
        var state: AssemblyState
        var text: String
        var instance: InstanceID?
        var node: String?
    }

    var state: AssemblyState
    var reason: String?
    var tellings: [Telling] = []
    /// Whether the state is entered even if not all edits fit into the step.
    var isStateFirst = false

    init(_ state: AssemblyState, reason: String? = nil) {
        self.state = state
        self.reason = reason
    }

    mutating func tell(_ state: AssemblyState, _ text: String, _ instance: InstanceID? = nil, _ node: String? = nil) {
        tellings.append(Telling(state: state, text: text, instance: instance, node: node))
    }
}
