import REST
import Waiting

/// Feeds the streams of all open pages. It computes and encodes each change once for each scope.
actor Broadcast {
    /// The states of the parts that a page depends on.
    struct PartStates: Codable, Equatable {
        var store = PartHealth.State.ok
        var database = PartHealth.State.ok
        var analytics = PartHealth.State.none
    }

    private typealias Listener = AsyncStream<ServerEvent>.Continuation

    /// Changes within this time become one event.
    private static let pause = Duration.milliseconds(250)
    /// In a large cluster the pause is this many times the work, so that open pages take a fifth of a core at most.
    private static let pausePerWork = 4
    /// A listener that lags by more events starts over with a whole overview.
    private static let mostWaitingEvents = 32

    private let view: LiveView
    private var parts = PartStates()
    /// The snapshot that all listeners were told. Nil without listeners, because keeping it makes the view copy its
    /// records at the next change.
    private var told: ClusterSnapshot?
    private var listeners: [Scope: [Int: Listener]] = [:]
    private var lastNumber = 0

    init(_ view: LiveView) { self.view = view }

    func followSnapshots() async throws {
        while true {
            set(\.store, to: await view.isStoreThere == false ? .away : .ok)
            let snapshot = listeners.isEmpty ? nil : await view.latest
            let began = ContinuousClock.now
            if listeners.isEmpty {
                told = nil
            } else if let snapshot {
                for scope in listeners.keys { if let event = try? news(of: scope, in: snapshot) { tell(scope, event) } }
                told = snapshot
            }
            try await Task.sleep(for: max(Self.pause, (.now - began) * Self.pausePerWork))
        }
    }

    func follow(
        _ part: any WritableKeyPath<PartStates, PartHealth.State> & Sendable,
        probe: @Sendable () async -> PartHealth.State
    ) async throws {
        set(part, to: await probe())
        for await _ in Ticks(every: .seconds(1)) { set(part, to: await probe()) }
        throw CancellationError()
    }

    /// Sends the present state and then all changes, until the task is cancelled.
    nonisolated func feed(_ scope: Scope, to send: EventFeed.Send) async throws {
        while !Task.isCancelled {
            let (number, events) = try await addListener(to: scope)
            defer { Task { await removeListener(number, from: scope) } }
            for await event in events { try await send(event) }
        }
    }

    private func addListener(to scope: Scope) async throws -> (Int, AsyncStream<ServerEvent>) {
        let latest = await view.latest
        if listeners.isEmpty { told = latest }
        let (events, listener) = AsyncStream.makeStream(
            of: ServerEvent.self, bufferingPolicy: .bufferingOldest(Self.mostWaitingEvents))
        listener.yield(try ServerEvent(parts, name: "parts"))
        if let told { listener.yield(try whole(scope, in: told)) }
        lastNumber += 1
        listeners[scope, default: [:]][lastNumber] = listener
        return (lastNumber, events)
    }

    private func removeListener(_ number: Int, from scope: Scope) {
        listeners[scope]?[number] = nil
        if listeners[scope]?.isEmpty == true { listeners[scope] = nil }
    }

    private func set(_ part: WritableKeyPath<PartStates, PartHealth.State>, to state: PartHealth.State) {
        guard parts[keyPath: part] != state else { return }
        parts[keyPath: part] = state
        guard let event = try? ServerEvent(parts, name: "parts") else { return }
        for scope in listeners.keys { tell(scope, event) }
    }

    private func tell(_ scope: Scope, _ event: ServerEvent) {
        for listener in listeners[scope, default: [:]].values {
            if case .dropped = listener.yield(event) { listener.finish() }
        }
    }

    private func news(of scope: Scope, in snapshot: ClusterSnapshot) throws -> ServerEvent? {
        guard let told else { return try whole(scope, in: snapshot) }
        return try snapshot.change(of: scope, since: told).map { try ServerEvent($0, name: "change") }
    }

    private func whole(_ scope: Scope, in snapshot: ClusterSnapshot) throws -> ServerEvent {
        try snapshot.memo.value("\(scope)") { try ServerEvent(snapshot.encodedOverview(of: scope), name: "overview") }
    }
}
