import AgentCore
import Foundation
import Glibc
import Guard
import LaunchModel
import LocalNode
import NIOCore
import NIOPosix
import Retry
import RunModel
import Synchronization
import Waiting

/// Runs each component as a container, whose attendant the runtime of processes holds.
package final class ContainerRuntime: Runtime {
    private let context: NodeContext
    private let data: DataDirectory
    private let logLimitBytes: Int
    private let attendantExecutable: String
    private let process: ProcessRuntime
    private let engine: ContainerEngine
    private let isolatedEngine: IsolatedEngine?
    private let bridge: Bridge
    private let checks: CommandChecks
    private let imageChecks: ImageChecks
    /// The engine's traits as of the last preparation. Every container run is prepared, so they are set before a run is
    /// created.
    private let engineTraits = Mutex(EngineTraits())
    private let leftovers: LeftoverContainers
    /// Cancelled when the runtime is closed.
    private let tidying: Task<Void, Never>

    /// Returns nil if the configuration names no engine. The engine need not be up.
    package init?(_ context: NodeContext, process: ProcessRuntime, isolatedEngine: IsolatedEngine?) throws(AgentError) {
        guard let address = context.configuration.containerEngine else { return nil }
        guard let engine = ContainerEngine(address) else {
            throw AgentError("the container engine \"\(address)\" must be unix:///PATH or tcp://HOST:PORT")
        }
        self.context = context
        self.process = process
        self.engine = engine
        self.isolatedEngine = isolatedEngine
        data = context.data
        logLimitBytes = context.configuration.logLimitBytes
        attendantExecutable = context.configuration.ownExecutable
        bridge = Bridge(context.configuration)
        checks = CommandChecks(engine)
        imageChecks = ImageChecks(engine)
        leftovers = LeftoverContainers(context, process, engine)
        tidying = Task { [leftovers] in await leftovers.run() }
    }

    package var kind: ComponentSpecification.Kind { .container }

    package func features() async -> [Feature] { [.containers] }

    package func owns(_ key: RunKey) -> Bool {
        (try? process.directory(key))?.specification.isAttendant ?? (note(key) != nil)
    }

    // MARK: Starting

    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {
        guard let container = run.component.container else { return }
        // An earlier run may have lost its directory, and then only the engine knows of its container.
        try await leftovers.remove(of: run.key.instance)
        let images = PrivateImages(in: data, for: run.organisation)
        let isolatedEngine = run.limits?.reachesMetadata == false ? isolatedEngine : nil
        let stored = try await ImagePull(
            on: engine, images, login: context.registryLogins[run.key.instance], isolatedEngine: isolatedEngine
        )
        .perform(container, asking: ImageResolver(context: context, engine: engine), progress: progress)
        if let stored, let notice = ImagePull.notice(about: stored, for: container, on: AgentConfiguration.architecture)
        {
            run.notices.append(notice)
        }
        if run.isPreview { try await images.requireFullName(of: container, on: engine) }
        let traits = try await EngineTraits(of: engine)
        engineTraits.withLock { $0 = traits }
        if container.network == .bridge { try await bridge.prepare(&run) }
        let image = try await engine.settings(of: container.build) ?? ImageSettings()
        if container.hasOwnBridge, run.component.hasNames == true {
            run.exposedPorts = Self.exposedPorts(of: run.component, image: Array((image.exposedPorts ?? [:]).keys))
        } else {
            run.exposedPorts = run.component.portsOpenedByRoutes
        }
        run.imageVariables = Set((image.env ?? []).map { String($0.prefix { $0 != "=" }) })
        run.imageUser = image.user
        try await inherit(from: image, container, &run)
        try await SpecialNetwork(container, of: run.key.instance, runs: data.runs)?.awaitOwner(progress: progress)
        guard run.component.volumes?.contains(where: { $0.isFilledFromImage == true }) == true || !run.imageData.isEmpty
        else { return }
        let fill = VolumeFill(
            engine: engine, agent: String(data.identity.prefix(8)), labels: leftovers.labels(for: run.key))
        try await leftovers.sparing(run.key) { [run] in
            try await fill.fill(run, from: container.build, progress: progress)
        }
    }

    private func inherit(from image: ImageSettings, _ container: ContainerSpecification, _ run: inout PreparedRun)
        async throws
    {
        guard let inherits = container.inherits else { return }
        var traits = ImageTraits()
        if inherits.contains(.health), run.component.health == nil {
            switch try await imageChecks.find(of: container.build, image, engineTraits.withLock { $0 }) {
            case .found(let check): traits.check = check
            case .unreadable:
                run.notices.append(
                    "gulpd cannot read podman's storage, so a HEALTHCHECK of this image is not run; write the check into the file"
                )
            }
        }
        if inherits.contains(.volumes) { traits.dataPaths = Self.dataPaths(of: run.component, image: image) }
        run.notices += MisplacedVolumes.warnings(about: run.component, dataPaths: traits.dataPaths, image: image)
        for path in traits.dataPaths {
            run.imageData[path] = "\(data.folder(of: run.key.instance))/image-data/\(VolumeFill.folderName(of: path))"
        }
        run.image = traits
    }

    /// Returns the image's `VOLUME`s at which the component mounts nothing.
    static func dataPaths(of component: ComponentSpecification, image: ImageSettings) -> [String] {
        func cleaned(_ path: String) -> String {
            "/" + path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
        }
        var mounted: [String] = (component.volumes ?? []).compactMap(\.path)
        mounted += (component.container?.mounts ?? []).map(\.path)
        mounted += (component.container?.options?.tmpfs ?? [:]).keys
        let paths = Set((image.volumes ?? [:]).keys.map(cleaned)).subtracting(mounted.map(cleaned) + ["/"])
        return Array(
            paths.filter { !($0 + "/").hasPrefix("/megam/") && ContainerSettings.Mount.isSafe($0) }.sorted().prefix(
                ComponentSpecification.maximumParts))
    }

    /// Returns the ports of `expose` and of the image's `EXPOSE` that are not among the component's `ports`.
    static func exposedPorts(of component: ComponentSpecification, image: [String]) -> [NetworkPort] {
        let ofImage = image.compactMap { NetworkPort($0) }.sorted().prefix(ComponentSpecification.maximumParts)
        let declared = (component.ports ?? []).compactMap { port in
            (port.inside ?? port.number).map { NetworkPort($0, isUDP: port.isUDP == true) }
        }
        return Set(ofImage).union(component.container?.exposedPorts ?? []).subtracting(declared).sorted()
    }

    package func create(_ run: PreparedRun, deadline: BootTime?, observer: @escaping Observer) throws(AgentError) {
        guard let container = run.component.container else { throw AgentError("the component has no image") }
        let key = run.key
        let name = "megam-\(key.instance)-\(key.directoryName)-\(data.identity.prefix(8))"
        var run = run
        let mounts = try FileMounts.resolve(&run, in: "\(data.folder(of: key.instance))/mounts", engine: engine.address)
        var plan = ContainerPlan(run, container, engine: engine.address, name: name, bridge: bridge, mounts: mounts)
        plan.apply(
            container.options ?? ContainerOptions(), to: run, nodeAddress: context.configuration.advertiseHost,
            engine: engineTraits.withLock { $0 })
        let isPodman = engineTraits.withLock { $0.isPodman }
        plan.use(
            SpecialNetwork(container, of: key.instance, runs: data.runs, isPodman: isPodman), options: container.options
        )
        plan.settings.labels = leftovers.labels(for: key)
        // With the marker, the sweep after a guard's death also finds the container's processes.
        plan.settings.env.append("GULP_RUN=\(data.runID(key))")
        var specification = RunSpecification(
            runID: data.runID(key), command: attendantExecutable,
            arguments: [Containers.attendantCommand, data.run(key)],
            stopGrace: .milliseconds(run.component.stopGraceMilliseconds), logLimitBytes: logLimitBytes)
        specification.isAttendant = true
        do { specification.environment = try plan.environment() } catch { throw AgentError("\(error)") }
        try process.launch(key, specification, deadline: deadline, observer: relay(key, to: observer))
    }

    package func inspect(_ key: RunKey) -> FoundInstance.Run {
        var found = process.inspect(key)
        found.mayLive = found.mayLive || mayRun(key)
        return found
    }

    package func adopt(_ key: RunKey, observer: @escaping Observer) throws -> RunAdoption {
        try process.adopt(key, observer: relay(key, to: observer))
    }

    // MARK: Running

    package func renew(_ key: RunKey, until moment: BootTime) throws { try process.renew(key, until: moment) }

    package func signal(_ key: RunKey, _ number: Int32) throws {
        guard try !process.directory(key).signalAttended(number), mayRun(key), let id = note(key)?.id else { return }
        try waitFor { try await self.engine.signal(id, number) }
    }

    package func check(_ key: RunKey, command: [String], timeout: Duration) async throws -> String? {
        guard let id = note(key)?.id else { throw AgentError("\(data.run(key)) does not name its container") }
        return try await checks.check(key, container: id, words: command, timeout: timeout)
    }

    package func processes(of key: RunKey) async -> RunProcesses? {
        guard let id = note(key)?.id, let state = try? await engine.state(of: id) else { return nil }
        return Kernel.confirm(state.pid, inContainer: id).map(RunProcesses.from)
    }

    /// Finds a run's container by its attendant's note, so it also works while the engine is down.
    package static func locate(_ key: RunKey, in data: DataDirectory) -> ContainerPlace.State {
        let note = ContainerNote.read(in: data.run(key))
        if let end = note?.end { return end.refusal == nil || end.isTransient == true ? .ended : .refused }
        guard let id = note?.id, let address = note?.address else { return .notStarted }
        // After a reboot the note is still there, and its address may be another container's.
        if let pid = note?.pid, Kernel.confirm(pid, inContainer: id) == nil { return .ended }
        return .running(ContainerPlace(pid: note?.pid, address: address.isEmpty ? nil : address))
    }

    /// Returns the id of a run's container, from its creation to its end.
    package static func container(of key: RunKey, in data: DataDirectory) -> String? {
        ContainerNote.read(in: data.run(key)).flatMap { $0.end == nil ? $0.id : nil }
    }

    // MARK: Ending

    package func stop(_ key: RunKey) throws { try process.stop(key) }

    package func kill(_ key: RunKey) throws -> RunOutcome? {
        // If the run's directory is damaged, remove the container first. `process.kill` moves such a directory away, and
        // with it the note that has the container's id.
        if (try? process.directory(key)) == nil, mayRun(key), let id = note(key)?.id {
            try waitFor { try await self.engine.remove(id) }
        }
        let outcome = try process.kill(key)
        try waitFor { try await self.killContainer(key) }
        return outcome
    }

    package func isOver(_ key: RunKey) -> Bool { process.isOver(key) && !mayRun(key) }

    package func clear(_ key: RunKey) throws {
        if mayRun(key) { _ = try kill(key) }
        checks.forget(key)
        try process.clear(key)
    }

    package func forgetRuns(of instance: InstanceID) {}

    package func close() { tidying.cancel() }

    private func note(_ key: RunKey) -> ContainerNote? { ContainerNote.read(in: data.run(key)) }

    /// Whether the container may run. When its first process ends, the kernel ends all others.
    private func mayRun(_ key: RunKey) -> Bool {
        guard let note = note(key), note.end == nil else { return false }
        return (try? process.directory(key))?.isAttendedDead != true
    }

    /// Ends the container of a run whose attendant is dead. Throws if it may still run.
    private func killContainer(_ key: RunKey) async throws {
        guard mayRun(key) else { return }
        _ = try? process.directory(key).signalAttended(SIGKILL)
        try await leftovers.remove(of: key.instance)
        try ContainerNote(end: ContainerNote.End()).write(in: data.run(key))
    }

    /// Wraps an observer. When the attendant exits, it waits until the container is dead too, and then reports the
    /// container's outcome instead of the attendant's.
    private func relay(_ key: RunKey, to observer: @escaping Observer) -> Observer {
        { [self] event in
            if case .started = event { watchFirstProcess(of: key, for: observer) }
            guard case .ended(let outcome) = event else { return observer(event) }
            Task {
                var pauses = BackOff(first: .milliseconds(20), longest: .seconds(2))
                while !tidying.isCancelled, (try? await killContainer(key)) == nil {
                    try? await pauses.sleep()
                }
                guard !tidying.isCancelled else { return }
                checks.forget(key)
                leftovers.searchSoon()
                observer(.ended(containerOutcome(key, attendant: outcome)))
            }
        }
    }

    /// Sends `dying` as soon as the container's first process is dead. A busy engine needs seconds to report the exit, and
    /// the run could become ready meanwhile.
    private func watchFirstProcess(of key: RunKey, for observer: @escaping Observer) {
        guard let run = try? process.directory(key) else { return }
        let descriptor = run.openAttended()
        if run.isAttendedDead { observer(.dying) }
        guard let descriptor else { return }
        Thread.detachNewThread { [tidying] in
            var death = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            while Glibc.poll(&death, 1, -1) < 0, errno == EINTR {}
            Glibc.close(descriptor)
            if death.revents & Int16(POLLIN) != 0, !tidying.isCancelled { observer(.dying) }
        }
    }

    private func containerOutcome(_ key: RunKey, attendant: RunOutcome) -> RunOutcome {
        var outcome = attendant
        if let end = note(key)?.end, end != ContainerNote.End() {
            outcome.ending = end.ending
            outcome.detail = end.detail
        } else if case .signalled = attendant.ending {
            outcome.detail = "ended when the process that attends its container was killed"
        }
        return outcome
    }

    /// Blocks one of the agent's own threads until the work is done.
    private func waitFor(_ work: @escaping @Sendable () async throws -> Void) throws {
        try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(work).wait()
    }
}
