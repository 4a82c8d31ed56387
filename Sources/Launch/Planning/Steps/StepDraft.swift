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
    /// How many hindrances the record lists.
    static let hindrancesKept = 32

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
        // Reserve room for the remaining edits while this part is in flight. They are planned first afterwards.
        step.reservations += edits.dropFirst(included.count).flatMap(\.reservations)
        // If not all edits fit, the state changes only with the last part.
        let tellings = included.count == edits.count || outcome.isStateFirst ? enter(outcome) : []
        record.rollout = outcome.rollout ?? record.rollout

        var before = view.currentRecord
        before?.notes = record.notes
        guard !edits.isEmpty || before != record else { return nil }
        changesReasonOnly = edits.allSatisfy(\.isMinor) && before?.withoutWording == record.withoutWording
        writesReason = changesReasonOnly || (record.reason != nil && record.reason != before?.reason)

        var record = record
        recordFormerNodes(step, &record)
        number(events(of: included, tellings, state: outcome.state), &record, &step)
        // Every step writes the record, so that only one of two competing steps can succeed.
        step.puts.append(.init(key: Keys.state(name), value: view.record?.rewritten(record) ?? record.json))
        step.compares = Set(step.compares).sorted { $0.key < $1.key }
        return step
    }

    /// Puts the outcome into the record, and returns the events that announce it.
    private mutating func enter(_ outcome: Outcome) -> [Outcome.Telling] {
        var outcome = outcome
        if outcome.state != old {
            record.since = now
        } else if let reason = outcome.reason, reason != record.reason, outcome.tellings.isEmpty,
            !Holding.isSameCrashLoop(reason, record.reason ?? ""),
            admitUnrest(isCounted: false, limit: Self.unrestLimit / 2)
        {
            outcome.tell(outcome.state, reason)
        }
        let hindrances = outcome.hindrances.inOrder.prefix(Self.hindrancesKept).map { ("\($0)", $1.shortened) }
        if outcome.reason == nil, let new = hindrances.first(where: { record.hindrances?[$0.0] == nil }), admitUnrest()
        {
            outcome.tell(outcome.state, new.1, InstanceID(new.0))
        }
        if let conclusion = outcome.conclusion { outcome.tell(outcome.state, conclusion) }
        (record.state, record.reason, record.rollout) = (outcome.state, outcome.reason, outcome.rollout)
        record.isRolloutStuck = outcome.isRolloutStuck ? true : nil
        record.settledRevision = outcome.settles ?? record.settledRevision
        record.hindrances = hindrances.isEmpty ? nil : Dictionary(hindrances) { first, _ in first }
        return outcome.tellings
    }

    private func events(of edits: ArraySlice<Edit>, _ tellings: [Outcome.Telling], state: AssemblyState)
        -> [AssemblyEvent]
    {
        var events: [AssemblyEvent] = []
        var told = tellings.map {
            AssemblyEvent(time: now, state: $0.state, text: $0.text, instance: $0.instance, node: $0.node)
        }
        if old == nil, state != .destroying, state != .destroyed {
            let launch = view.history.notes.first ?? view.specification?.value?.revision
            let person = asked(by: launch?.by, verified: launch?.verified)
            events.append(AssemblyEvent(time: now, state: .initializing, text: acceptance + person))
        }
        // The notes of revisions name the senders of the other requests.
        let requests = edits.compactMap(\.takesUp).filter {
            $0.by != nil && [.start, .stop, .destroy, .move].contains($0.action)
        }
        for request in requests {
            let person = asked(by: request.by, verified: request.verified)
            if requests.count == 1, request.action != .move, request.state != .superseded, !told.isEmpty {
                told[0].text += person
            } else {
                let text = "request to \(request.action) \(request.instance?.description ?? "it")\(person)"
                events.append(AssemblyEvent(time: now, state: state, text: text, instance: request.instance))
            }
        }
        for edit in edits {
            events += edit.events.map {
                AssemblyEvent(time: now, state: state, text: $0.text, instance: edit.instance, node: $0.node)
            }
        }
        return events + told
    }

    /// Records the nodes that lose an assignment and may keep its directory, until they get a deletion order.
    private func recordFormerNodes(_ step: Step, _ record: inout AssemblyRecord) {
        var nodes = formerNodes
        let isEnding = record.state == .destroying || record.state == .destroyed
        for case .key(let key) in step.deletes where !isEnding {
            if case .assignment(let node, _) = ParsedKey(key: Array(key.utf8)) { nodes.insert(node) }
        }
        for put in step.puts {
            if case .deletion(let node, .assembly) = ParsedKey(key: Array(put.key.utf8)) { nodes.remove(node) }
        }
        record.formerNodes = nodes.isEmpty && !isEnding ? nil : nodes.sorted()
    }

    private var acceptance: String {
        guard let specification = view.specification?.value, specification.complaint(named: name) == nil else {
            return "it was launched"
        }
        let count = specification.instances.count
        return "it was launched: \(count) instance\(count == 1 ? "" : "s") of "
            + specification.components.map(\.name).joined(separator: ", ")
    }

    /// The number of edits that fit into one step; at least one, if there are any.
    private var editsThatFit: Int {
        // Leave room for the record, a few events, the deletion of old events, and the leadership's compare.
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
        step.story = events.map(\.text)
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
        return record
    }
}
