import AgentCore
import Dispatch
import Isolation
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Reports who listens at the TCP ports of runs, whatever their health checks are. One look serves all runs.
///
/// It also watches ports without a route, because a new route restarts nothing. A container on a bridge has its ports
/// for as long as it runs, because its engine refuses to start it without them.
final class PortWatch: Sendable {
    private struct Watched {
        let ownership: PortOwnership
        let ports: Set<Int>
        let isOnBridge: Bool
        /// nil until the first look at an adopted run, which keeps its last report meanwhile.
        var holders: [Int: PortHolder]?
        var seenAt = ContinuousClock.now
    }

    private struct State {
        var runs: [RunKey: Watched] = [:]
        /// It exists only while there are runs.
        var timer: Task<Void, Never>?
    }

    private static let interval = Duration.seconds(1)

    private let context: NodeContext
    private let isolation: Isolation?
    private let emit: @Sendable (Event) -> Void
    private let state = Mutex(State())

    init(_ context: NodeContext, isolation: Isolation?, emit: @escaping @Sendable (Event) -> Void) {
        self.context = context
        self.isolation = isolation
        self.emit = emit
    }

    func ownership(of key: RunKey, _ runtime: any Runtime) -> PortOwnership? {
        PortOwnership(key, runtime, context, isolation)
    }

    /// Watches a run that is about to be created. Its ports are closed until it is seen to listen.
    func begin(_ run: PreparedRun, _ runtime: any Runtime) {
        watch(run.key, run.component, numbers: run.ports, runtime, isNew: true)
    }

    /// Watches a run of an earlier agent. It blocks.
    func resume(_ key: RunKey, _ runtime: any Runtime) {
        guard isolation != nil, let record = context.data.record(at: context.data.state(of: key.instance)),
            let component = record.assignment?.component
        else { return }
        watch(key, component, numbers: record.ports ?? [:], runtime, isNew: false)
    }

    func end(_ key: RunKey) {
        state.withLock { state in
            state.runs[key] = nil
            if state.runs.isEmpty { state.timer.take()?.cancel() }
        }
    }

    func close() { for key in state.withLock({ Array($0.runs.keys) }) { end(key) } }

    /// Emits the changes of one run, or with nil those of all.
    func look(at only: RunKey? = nil) async {
        let runs = state.withLock { $0.runs }.filter { only == nil || $0.key == only }
        let now = ContinuousClock.now
        guard !runs.isEmpty, let all = try? await DispatchQueue.global().result(of: { Listener.all(on: nil) }) else {
            return
        }
        let byPort = Dictionary(grouping: all, by: \.port)
        let address = PortOwnership.arrival(at: context.configuration.advertiseHost)
        for (key, run) in runs {
            var holders: [Int: PortHolder] = [:]
            for port in run.ports {
                if run.isOnBridge {
                    holders[port] = await run.ownership.hasContainer() ? .own : .nobody
                    continue
                }
                var listeners = byPort[port] ?? []
                // The kernel's table may skip a line while other sockets close, and that must not cost a route.
                if listeners.isEmpty, run.holders?[port] == .own, !run.ownership.allowsAnybody {
                    listeners = (try? await DispatchQueue.global().result { Listener.all(on: port) }) ?? []
                }
                holders[port] = await run.ownership.holder(at: address, among: listeners)
            }
            if !Task.isCancelled { report(holders, of: key, seenAt: now) }
        }
    }

    private func watch(
        _ key: RunKey, _ component: ComponentSpecification, numbers: [String: Int], _ runtime: any Runtime, isNew: Bool
    ) {
        let isOnBridge = component.container?.network == .bridge
        let declared = (component.ports ?? []).filter {
            $0.isUDP != true && (!isOnBridge || ($0.number ?? $0.lowest) != nil)
        }
        let ports = Set(declared.compactMap { numbers[$0.name] })
        guard !ports.isEmpty, let owner = ownership(of: key, runtime) else {
            return
        }
        state.withLock { state in
            state.runs[key] = Watched(ownership: owner, ports: ports, isOnBridge: isOnBridge)
            if state.timer == nil { state.timer = Task { await self.keepLooking() } }
        }
        guard isNew, !owner.allowsAnybody else { return }
        report(Dictionary(uniqueKeysWithValues: ports.map { ($0, PortHolder.nobody) }), of: key, seenAt: .now)
    }

    private func keepLooking() async {
        for await _ in Ticks(every: Self.interval) { await look() }
    }

    /// Two looks may overlap, and the later one counts.
    private func report(_ holders: [Int: PortHolder], of key: RunKey, seenAt: ContinuousClock.Instant) {
        state.withLock { state in
            guard let last = state.runs[key], last.seenAt <= seenAt else { return }
            state.runs[key]?.seenAt = seenAt
            state.runs[key]?.holders = holders
            if holders != last.holders { emit(.portHolders(key, holders)) }
        }
    }
}
