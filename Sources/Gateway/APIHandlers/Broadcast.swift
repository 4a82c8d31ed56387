import AnalyticsModel
import EtcdClient
import Logging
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
    private static let probeInterval = Duration.seconds(1)
    /// A probe of the analytics costs a TLS handshake on two machines, so it is rare while no page is open.
    private static let idleProbeInterval = Duration.seconds(60)

    private let view: LiveView
    private let client: EtcdClient
    private let logger: Logger
    /// One wakeup for each background loop. The first listener signals them, because the loops idle while there is none.
    private let wakeups = (snapshots: Wakeup(), database: Wakeup(), analytics: Wakeup())
    private var parts = PartStates()
    /// The snapshot that was last sent to all listeners. It is nil without listeners, because holding it makes the view copy
    /// its records at the next change.
    private var told: ClusterSnapshot?
    private var listeners: [Scope: [Int: Listener]] = [:]
    private var lastNumber = 0

    init(_ view: LiveView, client: EtcdClient, logger: Logger) {
        self.view = view
        self.client = client
        self.logger = logger
    }

    /// Follows the cluster and the parts until the task is cancelled. It rests while no page is open.
    ///
    /// - Parameter probe: tells the state of the database or of the analytics.
    func run(probe: @escaping @Sendable (Problem.Part) async -> PartHealth.State) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.followSnapshots() }
            group.addTask { await self.follow(\.database, self.wakeups.database) { await probe(.database) } }
            group.addTask { await self.follow(\.analytics, self.wakeups.analytics) { await probe(.analytics) } }
            // A probe also notes where the analytics is, so that searches work while the store is unreachable.
            for key in [AnalyticsRecord.key, AnalyticsRecord.aliveKey] {
                let follower = StoreFollower(client, of: "the analytics' record", logger: nil)
                group.addTask { await follower.signal(self.wakeups.analytics, atChangesIn: .key(key)) }
            }
        }
    }

    private func followSnapshots() async {
        var storeAskedAt: ContinuousClock.Instant?
        await ControlLoop(to: "feed the open pages", logger: logger, wakeup: wakeups.snapshots).run {
            let snapshot = listeners.isEmpty ? nil : await view.latest
            guard !listeners.isEmpty else {
                told = nil
                return .atChange
            }
            let began = ContinuousClock.now
            if let snapshot {
                for scope in listeners.keys { if let event = try? news(of: scope, in: snapshot) { tell(scope, event) } }
                told = snapshot
            }
            let pause = max(Self.pause, (.now - began) * Self.pausePerWork)
            if storeAskedAt.map({ began - $0 >= Self.probeInterval }) ?? true {
                storeAskedAt = began
                await view.askStore()
            }
            await noteStoreState()
            return .after(pause, gap: pause)
        }
    }

    private func noteStoreState() async { set(\.store, to: await view.isStoreThere == false ? .away : .ok) }

    private func follow(
        _ part: any WritableKeyPath<PartStates, PartHealth.State> & Sendable, _ wakeup: Wakeup,
        probe: @Sendable () async -> PartHealth.State
    ) async {
        await ControlLoop(to: "probe a part", logger: logger, wakeup: wakeup).run {
            set(part, to: await probe())
            // The gap keeps a page that reconnects in a loop from multiplying the probes.
            return .after(listeners.isEmpty ? Self.idleProbeInterval : Self.probeInterval, gap: Self.pause)
        }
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
        await noteStoreState()
        let latest = await view.latest
        if listeners.isEmpty {
            told = latest
            for wakeup in [wakeups.snapshots, wakeups.database, wakeups.analytics] { wakeup.signal() }
        }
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
