import LaunchModel

/// Puts one assembly's edits, state and events into a transaction.
struct StepDraft {
    let name: String
    let view: AssemblyView
    /// The name of this engine.
    let engine: String
    let now: Timestamp
    /// The state that is on record for this launch; nil: there is none yet.
    let old: AssemblyState?
    var clocks: Clocks
    var edits: [Edit] = []
    /// The record as it will be written.
    private(set) var record: AssemblyRecord
    /// Nodes that may keep directories of this launch, without an order to delete them.
    var formerNodes: Set<String>
    /// Whether the step only rewords reasons.
    private(set) var changesReasonOnly = false
    private(set) var writesReason = false

    /// How many events are kept.
    static let eventsKept = 200
    /// How many blockers the record lists.
    static let blockersKept = 32

    init(name: String, view: AssemblyView, engine: String, now: Timestamp, clocks: Clocks) {
        self.name = name
        self.view = view
        self.engine = engine
        self.now = now
        self.clocks = clocks
        old = view.currentRecord?.state
        record =
            view.currentRecord
            ?? AssemblyRecord(
                state: .initializing, since: now, launch: view.specification?.createRevision ?? 0, generation: 0)
        formerNodes = Set(record.formerNodes ?? [])
        (record.settledRevision, record.revision) = (record.lastRevisionThatRan, record.revision ?? 1)
        let generation = view.wanted?.value?.generation ?? record.generation
        // A person who starts or updates the assembly wants to see what follows.
        if generation != record.generation || view.specification?.value?.revisionNumber != record.revision {
            notes.unrest = nil
        }
        record.generation = generation
    }

    /// The record's notes. A change of them alone causes no step.
    var notes: AssemblyRecord.Notes {
        get { record.notes ?? .init() }
        set { record.notes = newValue == .init() ? nil : newValue }
    }

    /// Returns a step that succeeds only if the assembly's specification, wanted state and record are unchanged.
    func emptyStep() -> Step {
        var step = Step(.assembly(name))
        step.compares = [
            .init(key: Keys.specification(name), modRevision: view.specification?.modRevision ?? 0),
            .init(key: Keys.wanted(name), modRevision: view.wanted?.modRevision ?? 0),
            .init(key: Keys.state(name), modRevision: view.record?.modRevision ?? 0),
        ]
        if let steering = view.steering {
            step.compares.append(.init(key: Keys.steering(name), modRevision: steering.modRevision))
        }
        return step
    }

    /// Builds the step; nil if nothing changes.
    mutating func step(_ outcome: Outcome) -> Step? {
        var step = emptyStep()
        let included = edits.prefix(editsThatFit)
        for edit in included {
            step.add(edit)
            for amendment in edit.amendments { record.amend(amendment) }
        }
        // Reserve capacity for the remaining edits while this part is in flight. They are planned first afterwards.
        step.reservations += edits.dropFirst(included.count).flatMap(\.reservations)
        // If not all edits fit, the state changes only with the last part.
        let announced = included.count == edits.count || outcome.isStateFirst ? enter(outcome) : []
        if let rollout = outcome.rollout { (record.rollout, record.rolloutCause) = (rollout.sentence, rollout) }

        var before = view.currentRecord
        before?.notes = record.notes
        guard !edits.isEmpty || before != record else { return nil }
        changesReasonOnly = edits.allSatisfy(\.isMinor) && before?.withoutWording == record.withoutWording
        writesReason = changesReasonOnly || (record.reason != nil && record.reason != before?.reason)

        var record = record
        recordFormerNodes(step, &record)
        number(events(of: included, announced, state: outcome.state), &record, &step)
        // Every step writes the record, so that only one of two competing steps can succeed.
        step.puts.append(.init(key: Keys.state(name), value: view.record?.rewritten(record) ?? record.json))
        step.compares = Set(step.compares).sorted { $0.key < $1.key }
        return step
    }

    /// Puts the outcome into the record, and returns the events that announce it.
    private mutating func enter(_ outcome: Outcome) -> [Outcome.Event] {
        var outcome = outcome
        if outcome.state != old {
            record.since = now
        } else if let reason = outcome.reason, outcome.events.isEmpty, isNews(reason),
            admitUnrest(isCounted: false, limit: Self.unrestLimit / 2)
        {
            outcome.emit(outcome.state, reason)
        }
        let blockers = outcome.blockers.inOrder.prefix(Self.blockersKept).map { ("\($0)", $1) }
        if outcome.reason == nil, let new = blockers.first(where: { record.hindrances?[$0.0] == nil }), admitUnrest() {
            outcome.emit(outcome.state, new.1, InstanceID(new.0))
        }
        if let conclusion = outcome.conclusion { outcome.emit(outcome.state, conclusion) }
        record.state = outcome.state
        (record.reason, record.cause) = (outcome.reason?.sentence, outcome.reason)
        (record.rollout, record.rolloutCause) = (outcome.rollout?.sentence, outcome.rollout)
        record.isRolloutStuck = outcome.isRolloutStuck ? true : nil
        record.settledRevision = outcome.settles ?? record.settledRevision
        record.blockers = blockers.isEmpty ? nil : Dictionary(blockers) { first, _ in first }
        record.hindrances = record.blockers?.mapValues(\.sentence.shortened)
        return outcome.events
    }

    /// Whether a reason deserves an event although the state stays. The details of a crash loop change twice with each
    /// restart, so it is news only for another instance or node.
    private func isNews(_ reason: Cause) -> Bool {
        guard let known = record.cause else { return reason.sentence != record.reason }
        guard let loop = reason.first(.crashLoop), let earlier = known.first(.crashLoop) else {
            return reason.sentence != known.sentence
        }
        return loop.instance != earlier.instance || loop.node != earlier.node
    }

    private func events(of edits: ArraySlice<Edit>, _ announced: [Outcome.Event], state: AssemblyState)
        -> [AssemblyEvent]
    {
        var events: [AssemblyEvent] = []
        if old == nil, state != .destroying, state != .destroyed {
            let launch = view.history.notes.first ?? view.specification?.value?.revision
            events.append(
                AssemblyEvent(time: now, state: .initializing, acceptance, by: launch?.by, verified: launch?.verified))
        }
        // The notes of revisions name the senders of the other requests.
        let requests = edits.compactMap(\.takesUp).filter {
            $0.by != nil && [.start, .stop, .destroy, .move].contains($0.action)
        }
        var granted: Request?
        for request in requests {
            if requests.count == 1, request.action != .move, request.state != .superseded, !announced.isEmpty {
                granted = request
            } else {
                let verb: String? = request.instance.flatMap { view.wanted?.value?.moves?["\($0)"]?.verb }
                let cause = Cause.requested(instance: request.instance, name: verb ?? request.action.rawValue)
                events.append(
                    AssemblyEvent(
                        time: now, state: state, cause, instance: request.instance, by: request.by,
                        verified: request.verified))
            }
        }
        for edit in edits {
            events += edit.events.map {
                AssemblyEvent(
                    time: now, state: state, $0.cause, instance: edit.instance, node: $0.node, by: $0.note?.by,
                    verified: $0.note?.verified)
            }
        }
        return events
            + announced.enumerated().map { index, event in
                let request = index == 0 ? granted : nil
                return AssemblyEvent(
                    time: now, state: event.state, event.cause, instance: event.instance, node: event.node,
                    by: request?.by, verified: request?.verified)
            }
    }

    /// Records the nodes that lose an assignment and may keep its directory, until they get a deletion order.
    private func recordFormerNodes(_ step: Step, _ record: inout AssemblyRecord) {
        var nodes = formerNodes
        let isEnding = record.state == .destroying || record.state == .destroyed
        for case .key(let key) in step.deletes where !isEnding {
            if case .assignment(let node, _) = StoreKey(key) { nodes.insert(node) }
        }
        for put in step.puts {
            if case .deletion(let node, .assembly) = StoreKey(put.key) { nodes.remove(node) }
        }
        record.formerNodes = nodes.isEmpty && !isEnding ? nil : nodes.sorted()
    }

    private var acceptance: Cause {
        guard let specification = view.specification?.value, specification.complaint(named: name) == nil else {
            return Cause.launched
        }
        let count = specification.components.filter { $0.schedule == nil }.map(\.count).reduce(0, +)
        return Cause.launched(names: specification.components.map(\.name), count: count)
    }

    /// The number of edits that fit into one step; at least one, if there are any.
    private var editsThatFit: Int {
        // Leave space for the record, a few events, the deletion of old events, and the leadership's compare.
        let room = Step.maximumOperations - 12
        var (operations, compares, bytes) = (0, 0, 0)
        for (index, edit) in edits.enumerated() {
            operations += edit.puts.count + edit.deletes.count + edit.events.count + (edit.takesUp == nil ? 0 : 1)
            compares += edit.compares.count
            bytes += edit.puts.reduce(0) { $0 + $1.value.count }
            if index > 0, operations > room || compares > room || bytes > Step.maximumBytes { return index }
        }
        return edits.count
    }

    /// Numbers the events and deletes the oldest ones.
    private func number(_ events: [AssemblyEvent], _ record: inout AssemblyRecord, _ step: inout Step) {
        // Keys sort by number only up to ten digits. Check the stored numbers, because anybody may have written them.
        let sound = 1..<9_999_999_000
        let known = view.events.filter(sound.contains)
        var (first, next) = (known.min() ?? 1, (known.max() ?? 0) + 1)
        if let old = view.record?.value, sound.contains(old.firstEvent), sound.contains(old.nextEvent),
            old.firstEvent <= old.nextEvent, known.allSatisfy({ $0 < old.nextEvent })
        {
            (first, next) = (old.firstEvent, old.nextEvent)
        }
        step.events = events
        for event in events {
            step.puts.append(.init(key: Keys.event(name, next), value: event.json))
            next += 1
        }
        if next - first > Self.eventsKept {
            let kept = next - Self.eventsKept
            step.deletes.append(.events(name, first..<min(kept, next - events.count)))
            first = kept
        }
        (record.firstEvent, record.nextEvent) = (first, next)
    }
}

extension AssemblyRecord {
    /// The record without the wording of its reasons, which may change often.
    fileprivate var withoutWording: AssemblyRecord {
        var record = self
        (record.reason, record.rollout) = (nil, rollout.map { _ in "" })
        record.hindrances = hindrances?.mapValues { _ in "" }
        (record.cause, record.rolloutCause, record.blockers) = (nil, nil, nil)
        return record
    }
}
