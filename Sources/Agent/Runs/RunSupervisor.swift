import AgentCore
import ComponentFiles
import Dispatch
import Isolation
import LaunchModel
import LifecycleRunner
import LocalNode
import Logging
import RunModel
import Synchronization
import Waiting

/// Performs the plan's effects and emits their results as events. Effects on runs go to the `Runtime`, and effects on
/// directories to the `InstanceStore`.
///
/// Short effects run in order on one queue. Kills and deletions may take long, so they run concurrently on a second.
/// Renewals of deadlines must never wait, so they have a third.
final class RunSupervisor: Sendable {
    private let data: DataDirectory
    private let runtimes: Runtimes
    private let setup: RunSetup
    private let preparer: Preparer
    private let portWatch: PortWatch
    private let health: HealthMonitor
    private let primaries: PrimaryMonitor
    private let volumes: VolumeStore
    private let instances: InstanceStore
    private let farewells: DeleteOperations
    private let collection: LogCollection
    private let emit: @Sendable (Event) -> Void
    private let logger: Logger
    private let queue = DispatchQueue(label: "agent.runs")
    private let renewalQueue = DispatchQueue(label: "agent.runs.deadlines")
    private let slowQueue = DispatchQueue(label: "agent.runs.slow", attributes: .concurrent)
    /// Volumes are measured one at a time, to leave the disk to the components.
    private let measureQueue = DispatchQueue(label: "agent.volumes")
    private let outputStamps = Mutex<[RunKey: Outputs.Stamp]>([:])
    /// The newest deadline of each run that is still being created. A renewal cannot reach such a run.
    private let earlyDeadlines = Mutex<[RunKey: BootTime]>([:])
    private let isClosed = Mutex(false)

    /// Whether runs begin as those of a secure cluster do.
    var isolates: Bool { setup.isolation != nil }
    private var credentials: RunCredentials? { setup.isolation?.credentials }

    /// How many runs of an instance are kept for their logs, the present one included.
    static let runsKept = 3
    /// The pause before another attempt to adopt a run.
    static let lookAgainAfter: DispatchTimeInterval = .seconds(5)

    /// - Parameter emit: receives the events on any thread, and must return soon.
    init(
        _ context: NodeContext, runtimes: Runtimes, parts: [any AgentService] = [], collection: LogCollection? = nil,
        isolation: Isolation? = nil, emit: @escaping @Sendable (Event) -> Void
    ) {
        data = context.data
        setup = RunSetup(context: context, parts: parts, isolation: isolation)
        self.runtimes = runtimes
        logger = context.logger
        self.emit = emit
        self.collection = collection ?? LogCollection(context)
        preparer = Preparer(setup, runtimes: runtimes, emit: emit)
        portWatch = PortWatch(context, isolation: isolation, emit: emit)
        health = HealthMonitor(context, ports: portWatch) { [queue] event in
            queue.async {
                // The outputs go first. Otherwise the components that bind this one would start without them.
                if case .health(let key, .healthy) = event,
                    let (outputs, _) = Outputs.read(context.data.outputs(of: key), unless: nil)
                {
                    emit(.outputs(key, outputs))
                }
                emit(event)
            }
        }
        primaries = PrimaryMonitor(context, ports: portWatch, emit: emit)
        volumes = VolumeStore(data: data)
        farewells = DeleteOperations(context, queue: queue)
        instances = InstanceStore(data: data, runtimes: runtimes, logger: logger, emit: emit)
    }

    /// Returns the instances that earlier agents left. Surplus runs are killed in the background, so that a process that
    /// does not die delays no other instance.
    func findInstances() async throws -> [FoundInstance] {
        let found = try await slowQueue.result(of: instances.findAll)
        // Only an instance's newest run may live.
        for run in found.flatMap({ $0.runs.dropLast() }) where run.mayLive { beginKill(run.key) }
        for one in found {
            preparer.ports.resume(one.ports, of: one.instance)
            if !one.runs.contains(where: \.mayLive) { credentials?.withdraw(from: one.instance) }
        }
        return found
    }

    /// Returns the volumes on the disk, and resumes interrupted deletions in the background.
    func findVolumes() async throws -> [VolumeKey: VolumeRecord] {
        slowQueue.async { [self] in _ = attempt("cannot delete a volume", [:], volumes.finishRemovals) }
        return try await slowQueue.result(of: volumes.findAll)
    }

    /// Stops watching and waits for the effects that are under way. The runs continue.
    func close() async {
        for runtime in runtimes.all { runtime.close() }
        isClosed.withLock { $0 = true }
        await withCheckedContinuation { continuation in queue.async { continuation.resume() } }
        health.close()
        portWatch.close()
        primaries.close()
        farewells.close()
        collection.close()
        await preparer.close()
        await withCheckedContinuation { continuation in
            slowQueue.async(flags: .barrier) { continuation.resume() }
        }
    }

    /// Queues the effects in order and returns at once. Renewals of deadlines overtake the others.
    func perform(_ effects: [Effect]) {
        var renewals: [(RunKey, BootTime)] = []
        var others: [Effect] = []
        for effect in effects {
            if case .start(let key, _, let deadline?) = effect { earlyDeadlines.withLock { $0[key] = deadline } }
            if case .renew(let key, let moment) = effect {
                renewals.append((key, moment))
            } else {
                others.append(effect)
            }
        }
        if !renewals.isEmpty {
            renewalQueue.async { [self, renewals] in for (key, moment) in renewals { renew(key, moment) } }
        }
        if !others.isEmpty {
            queue.async { [self, others] in
                var unsaved: [InstanceID: String] = [:]
                for effect in others { perform(effect, &unsaved) }
            }
        }
    }

    /// Applies a renewal that arrived while the run was being created. The plan's next renewal would come after the first
    /// deadline.
    private func catchUp(_ key: RunKey, startedWith deadline: BootTime?) {
        guard let deadline else { return }
        renewalQueue.async { [self] in
            guard let newest = earlyDeadlines.withLock({ $0.removeValue(forKey: key) }), newest > deadline else {
                return
            }
            renew(key, newest)
        }
    }

    private func renew(_ key: RunKey, _ moment: BootTime) {
        earlyDeadlines.withLock { if $0[key] != nil { $0[key] = moment } }
        do { try runtimes.of(key).renew(key, until: moment) } catch {
            logger.error("cannot move a deadline on", metadata: key.metadata.with("error", "\(error)"))
        }
    }

    private func perform(_ effect: Effect, _ unsaved: inout [InstanceID: String]) {
        switch effect {
        case .save(let instance, let record):
            if record.kept != nil { forget(instance) }
            if record.kept?.until != nil { farewells.run(for: instance) }
            do throws(AgentError) {
                try instances.save(record, of: instance)
            } catch {
                unsaved[instance] = error.description
                logger.error(
                    "cannot note the state of an instance", metadata: ["instance": "\(instance)", "error": "\(error)"])
            }
        case .prepare(let order):
            do throws(AgentError) {
                if let reason = unsaved[order.key.instance] { throw AgentError(reason) }
                try checkOthers(order.key)
                preparer.begin(order)
            } catch { emit(.preparationFailed(order.key.instance, error.description)) }
        case .cancelPreparation(let instance): preparer.cancel(instance)
        case .check(let key, let judge, let target): health.begin(key, judge, target, runtimes.of(key))
        case .endChecks(let key): health.end(key)
        case .watchPrimary(let key, let watch): primaries.begin(key, watch, runtimes.of(key))
        case .endPrimaryWatch(let key): primaries.end(key)
        case .rebind(let key, let rebinding): rebind(key, rebinding)
        case .start(let key, let assignment, let deadline):
            defer { catchUp(key, startedWith: deadline) }
            if let reason = unsaved[key.instance] { return emit(.startFailed(key, reason)) }
            start(key, assignment, deadline)
        case .watch(let key): adopt(key)
        case .requestStop(let key):
            logger.info("stopping", metadata: key.metadata)
            do { try runtimes.of(key).stop(key) } catch {
                logger.error("cannot reach a run", metadata: key.metadata.with("error", "\(error)"))
            }
        case .renew(let key, let moment): renew(key, moment)
        case .kill(let key):
            logger.warning("the guard does not end its run; killing both", metadata: key.metadata)
            beginKill(key)
        case .clear(let instance):
            forget(instance)
            farewells.run(for: instance) { [self] in
                collection.whenCollected(instance) { [self] in slowQueue.async { [self] in instances.clear(instance) } }
            }
        case .measure(let instance): slowQueue.async { [self] in instances.measure(instance) }
        case .moveAway(let instance, let record):
            forget(instance)
            slowQueue.async { [self] in instances.moveAway(instance, record) }
        case .remove(let directory): slowQueue.async { [self] in instances.remove(directory) }
        case .saveKept(let id, let kept): instances.save(kept, of: id)
        case .measureVolume(let key):
            measureQueue.async { [emit, volumes] in
                emit(.volumeMeasured(key, ComponentFile.diskUse(of: volumes.path(key))))
            }
        case .removeVolume(let key): slowQueue.async { [self] in removeVolume(key) }
        }
    }

    /// Frees an instance's ports and credentials.
    private func forget(_ instance: InstanceID) {
        preparer.forget(instance)
        credentials?.forget(instance)
    }

    /// Returns whether the work has succeeded, and logs its error otherwise.
    private func attempt(_ complaint: Logger.Message, _ metadata: Logger.Metadata, _ work: () throws -> Void) -> Bool {
        do { try work() } catch {
            logger.error(complaint, metadata: metadata.with("error", "\(error)"))
            return false
        }
        return true
    }

    private func removeVolume(_ key: VolumeKey) {
        let metadata: Logger.Metadata = ["volume": "\(key.id)"]
        logger.info("deleting a volume, as ordered", metadata: metadata)
        emit(.volumeRemoved(key, attempt("cannot delete a volume", metadata) { try volumes.remove(key) }))
    }

    /// Reads the outputs of runs and emits those that have changed.
    func lookAtOutputs(_ files: [Outputs.File]) {
        guard !files.isEmpty else { return }
        queue.async { [self] in
            for (key, path) in files {
                guard let (outputs, stamp) = Outputs.read(path, unless: outputStamps.withLock { $0[key] }) else {
                    continue
                }
                outputStamps.withLock { $0[key] = stamp }
                emit(.outputs(key, outputs))
            }
        }
    }

    // MARK: Single runs

    private func start(_ key: RunKey, _ assignment: Assignment, _ deadline: BootTime?) {
        do throws(AgentError) {
            try checkOthers(key)
            instances.prune(key.instance, keeping: max(Self.runsKept - 1, collection.uncollectedRuns(of: key.instance)))
            var run = try preparer.removeRun(key, assignment.component)
            try setup.finish(&run, assignment)
            let runtime = try runtimes.of(run.component.kind)
            portWatch.begin(run, runtime)
            try runtime.create(run, deadline: deadline) { self.forward($0, of: key) }
        } catch {
            credentials?.withdraw(from: key.instance)
            portWatch.end(key)
            logger.error("cannot start a run", metadata: key.metadata.with("error", error))
            emit(.startFailed(key, error.description))
        }
    }

    private func rebind(_ key: RunKey, _ rebinding: Rebinding) {
        guard attempt("cannot write bindings", key.metadata, { try setup.writeBindings(rebinding.bound, of: key) })
        else {
            return emit(.rebound(key, rebinding, false))
        }
        slowQueue.async { [self] in
            let isSent = attempt("cannot signal a run", key.metadata) {
                for number in rebinding.signals.compactMap(StopSignal.number) {
                    try runtimes.of(key).signal(key, number)
                }
            }
            emit(.rebound(key, rebinding, isSent))
        }
    }

    private func adopt(_ key: RunKey) {
        portWatch.resume(key, runtimes.of(key))
        do {
            switch try runtimes.of(key).adopt(key, observer: { self.forward($0, of: key) }) {
            case .watched: logger.info("adopting a run", metadata: key.metadata)
            case .mustBeKilled: beginKill(key)
            }
        } catch {
            logger.error("cannot take up a run; looking again", metadata: key.metadata.with("error", "\(error)"))
            queue.asyncAfter(deadline: .now() + Self.lookAgainAfter) { [weak self] in
                guard let self, !isClosed.withLock({ $0 }) else { return }
                adopt(key)
            }
        }
    }

    private func beginKill(_ key: RunKey) {
        slowQueue.async { [self] in
            do {
                if let outcome = try runtimes.of(key).kill(key) {
                    portWatch.end(key)
                    emit(.ended(key, outcome))
                }
            } catch {
                logger.error("cannot kill a run", metadata: key.metadata.with("error", "\(error)"))
                emit(.killFailed(key))
            }
        }
    }

    /// Passes a runtime's event on to the plan.
    private func forward(_ event: RunEvent, of key: RunKey) {
        switch event {
        case .started(let pid, let startedAt):
            logger.info("a component runs", metadata: key.metadata.with("pid", pid))
            emit(.started(key, pid: pid, at: startedAt))
        case .dying: emit(.dying(key))
        case .ended(let outcome):
            // The last outputs go first, because the plan ignores outputs of a run that has ended.
            if let (outputs, _) = Outputs.read(data.outputs(of: key), unless: nil) { emit(.outputs(key, outputs)) }
            outputStamps.withLock { $0[key] = nil }
            portWatch.end(key)
            credentials?.withdraw(from: key.instance)
            logger.info("a run is over", metadata: key.metadata.with("outcome", outcome.words))
            guard outcome.cause == .byItself, outcome.ending != .exited(code: 0) else {
                return emit(.ended(key, outcome))
            }
            slowQueue.async { [self] in
                let lines = (try? InstanceLog(data: data, instance: key.instance).lastLines(of: key)) ?? []
                if !lines.isEmpty { emit(.lastLines(key, lines)) }
                emit(.ended(key, outcome))
            }
        }
    }

    /// Throws if another run of the instance may be alive, and starts to kill that run.
    private func checkOthers(_ key: RunKey) throws(AgentError) {
        let left = try data.allRuns(of: key.instance).filter { $0 != key && !runtimes.of($0).isOver($0) }
        guard !left.isEmpty else { return }
        for one in left { beginKill(one) }
        throw AgentError(
            "processes of an earlier run (\(left.map(\.directoryName).joined(separator: ", "))) may live; "
                + "they are being killed (if that does not help: see the processes in state D)")
    }

}
