import LaunchModel

/// Puts one assembly's edits, state and events into a transaction.
struct StepDraft {
    let name: String
    private let view: AssemblyView
    private let now: Timestamp
    /// The state that is on record for this launch; nil: there is none yet.
    let old: AssemblyState?
    private let oldReason: String?
    var edits: [Edit] = []
    /// Nodes that may keep directories of this launch, without an order to delete them.
    var formerNodes: Set<String>
    private(set) var changesReasonOnly = false
    private(set) var writesReason = false

    /// How many events are kept.
    static let eventsKept = 200

    init(name: String, view: AssemblyView, now: Timestamp) {
        self.name = name
        self.view = view
        self.now = now
        let record = view.record?.value
        let isOfThisLaunch = record?.launch == view.specification?.createRevision
        old = isOfThisLaunch ? record?.state : nil
        oldReason = isOfThisLaunch ? record?.reason : nil
        formerNodes = Set(isOfThisLaunch ? record?.formerNodes ?? [] : [])
    }

    /// Returns a step that succeeds only if the assembly's specification, wanted state and record are unchanged.
    func emptyStep() -> Step {
        var step = Step(.assembly(name))
        step.compares = [
            .init(key: Keys.specification(name), modRevision: view.specification?.modRevision ?? 0),
            .init(key: Keys.wanted(name), modRevision: view.wanted?.modRevision ?? 0),
            .init(key: Keys.state(name), modRevision: view.record?.modRevision ?? 0),
        ]
        return step
    }

    /// Builds the step; nil if nothing changes.
    mutating func step(_ outcome: Outcome) -> Step? {
        let generation = view.wanted?.value?.generation ?? view.record?.value?.generation ?? 0
        let launch = view.specification?.createRevision ?? 0
        var record = AssemblyRecord(
            state: outcome.state, reason: outcome.reason, since: now, launch: launch, generation: generation)
        let isSame =
            old == outcome.state && oldReason == outcome.reason && view.record?.value?.generation == generation
        guard !edits.isEmpty || !isSame else { return nil }

        var tellings = outcome.tellings
        if old == nil, outcome.state != .destroying, outcome.state != .destroyed {
            tellings.insert(.init(state: .initializing, text: acceptance), at: 0)
        }
        var step = emptyStep()
        var events: [AssemblyEvent] = []
        let included = addEdits(to: &step, &events, stateThen: outcome.state)
        if included < edits.count, !outcome.isStateFirst {
            // Not all edits fit, so the state changes only with the last part.
            record.state = old ?? .initializing
            record.reason = oldReason
            tellings.removeAll { $0.state != .initializing || old != nil }
        }
        let told = tellings.map {
            AssemblyEvent(time: now, state: $0.state, text: $0.text, instance: $0.instance, node: $0.node)
        }
        // The event that accepts an assembly comes before the events of its edits.
        events = old == nil ? told.prefix(1) + events + told.dropFirst() : events + told
        if record.state == old, let since = view.record?.value?.since { record.since = since }
        changesReasonOnly = edits.isEmpty && old == outcome.state
        writesReason = record.reason != nil && record.reason != oldReason
        if old == record.state, writesReason, told.isEmpty, let reason = outcome.reason {
            events.append(AssemblyEvent(time: now, state: outcome.state, text: reason))
        }
        recordFormerNodes(step, &record)
        number(events, &record, &step)
        // Every step writes the record, so that only one of two competing steps can succeed.
        step.puts.append(.init(key: Keys.state(name), value: record.json))
        return step
    }

    /// Records the nodes that lose an assignment and may keep its directory, until they get a deletion order.
    private func recordFormerNodes(_ step: Step, _ record: inout AssemblyRecord) {
        var nodes = formerNodes
        let isEnding = record.state == .destroying || record.state == .destroyed
        for case .key(let key) in step.deletes where !isEnding {
            if case .assignment(let node, _) = ParsedKey(key: Array(key.utf8)) { nodes.insert(node) }
        }
        for put in step.puts {
            if case .deletion(let node, _) = ParsedKey(key: Array(put.key.utf8)) { nodes.remove(node) }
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

    /// Adds as many edits as fit into the step, and returns their number.
    private func addEdits(to step: inout Step, _ events: inout [AssemblyEvent], stateThen: AssemblyState) -> Int {
        // Leave room for the record, a few events, the deletion of old events, and the leadership's compare.
        let room = Step.maximumOperations - 12
        var (operations, compares, bytes) = (0, 0, 0)
        for (index, edit) in edits.enumerated() {
            operations += edit.puts.count + edit.deletes.count + (edit.event == nil ? 0 : 1)
            compares += edit.compares.count
            bytes += edit.puts.reduce(0) { $0 + $1.value.count }
            if index > 0, operations > room || compares > room || bytes > Step.maximumBytes {
                // Reserve room for the remaining edits while this part is in flight. They are planned first afterwards.
                step.reservations += edits[index...].flatMap(\.reservations)
                return index
            }
            step.compares += edit.compares
            step.puts += edit.puts
            step.deletes += edit.deletes.map { .key($0) }
            step.reservations += edit.reservations
            if let event = edit.event {
                events.append(
                    AssemblyEvent(
                        time: now, state: stateThen, text: event.text, instance: edit.instance, node: event.node))
            }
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
