import EtcdClient
import Inspection
import LaunchModel
import Operations

/// Follows one launch of an assembly until it is where it should be, and shows its events meanwhile.
struct AssemblyWait: Sendable {
    enum Goal: Sendable {
        /// Every instance of this generation runs. An error state is a failure.
        case running(generation: Int)
        /// Every instance runs this revision, or the assembly is stopped. An error state is a failure.
        case settled(revision: Int)
        case stopped
        /// Nothing of it is left.
        case gone
    }

    let session: Session
    let name: String
    /// The revision that created the specification.
    let launch: Int64
    let goal: Goal

    /// Returns when the goal is reached.
    ///
    /// - Parameters:
    ///   - revision: up to which the assembly's keys have been looked at.
    ///   - limit: after which it fails with ``CommandStatus/timedOut``.
    func run(after revision: Int64, limit: Duration) async throws {
        let isDone: Bool? = try await within(limit) {
            let proof = try await proofTime()
            var view = View(revision: revision)
            repeat {
                view = try await follow(view) { try isReached($0.record, isGone: $0.isGone) }
            } while try await hasFallen(&view, within: proof)
            return true
        }
        guard isDone == nil else { return }
        let complaint = await WaitComplaint(session: session, name: name).text
        throw CommandFailure(.timedOut, "\(name) was not \(goalText) within \(Words.duration(limit))\(complaint)")
    }

    /// Returns when the goal is reached, which it may be already.
    func runFromNow(limit: Duration) async throws {
        let (assembly, inventory) = try await session.store.read(name, with: [])
        if try isReached(assembly.record, isGone: assembly.launch != launch) { return }
        try await run(after: inventory.revision, limit: limit)
    }

    private struct View: Sendable {
        var revision: Int64
        var lastEvent = 0
        var record: AssemblyRecord?
        var isGone = false
    }

    /// How long to keep watching a running assembly, because a component may end right after its ready-after.
    private func proofTime() async throws -> Duration {
        guard case .running = goal else { return .zero }
        let specification = try await session.store.inventory([.key(Keys.specification(name))]).specifications[name]?
            .value
        let longest = specification?.components.map(\.readyAfterMilliseconds).max() ?? 0
        return min(.milliseconds(longest), .seconds(5))
    }

    /// Whether it does not run any longer before that time is over.
    private func hasFallen(_ view: inout View, within proof: Duration) async throws -> Bool {
        guard proof > .zero else { return false }
        let fallen = try await within(proof) { [view] in
            try await follow(view) { try !isReached($0.record, isGone: $0.isGone) }
        }
        guard let fallen else { return false }
        view = fallen
        return true
    }

    /// Takes in what happens, from where the view stands, until `isDone`.
    private func follow(_ view: View, until isDone: @Sendable (View) throws -> Bool) async throws -> View {
        var view = view
        try await session.store.changes(of: .prefix(Keys.assembly(name)), after: view.revision) { change in
            try apply(change, &view)
            return try isDone(view)
        }
        return view
    }

    private func apply(_ change: LaunchStore.Change, _ view: inout View) throws {
        let (inventory, isGone) = change.read(of: name, launch: launch)
        for (sequence, event) in (inventory.events[name] ?? [:]).sorted(by: { $0.key < $1.key })
        where sequence > view.lastEvent {
            view.lastEvent = sequence
            session.progress(EventsCommand.line(event))
        }
        if let record = inventory.states[name]?.value, record.launch == launch { view.record = record }
        view.isGone = isGone
        view.revision = max(view.revision, change.revision)
    }

    private func isReached(_ record: AssemblyRecord?, isGone: Bool) throws -> Bool {
        if isGone {
            guard case .gone = goal else { throw CommandFailure(.failed, "\(name) was destroyed meanwhile") }
            return true
        }
        guard let record else { return false }
        switch goal {
        case .gone: return false
        case .stopped: return record.state == .stopped
        case .running(let generation):
            guard record.generation >= generation else { return false }
            try refuseError(record)
            if record.state == .stopped { throw CommandFailure(.failed, "\(name) was stopped meanwhile") }
            return record.state == .running
        case .settled(let revision):
            if record.revision ?? 1 > revision { throw CommandFailure(.failed, "\(name) was changed meanwhile") }
            if record.revision == revision, record.isRolloutStuck == true, let rollout = record.rollout {
                throw CommandFailure(.assemblyError, "the update of \(name) is stuck: \(printable(rollout))")
            }
            guard record.revision ?? 1 == revision, record.rollout == nil else { return record.state == .stopped }
            try refuseError(record)
            return record.state == .running || record.state == .stopped
        }
    }

    private func refuseError(_ record: AssemblyRecord) throws {
        guard record.state == .preerror || record.state == .posterror else { return }
        throw CommandFailure(
            .assemblyError, "\(name) is in \(record.state): \(record.reason ?? "megam show \(name) says more")")
    }

    private var goalText: String {
        switch goal {
        case .running, .settled: "running"
        case .stopped: "stopped"
        case .gone: "destroyed"
        }
    }
}
