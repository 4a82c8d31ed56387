import ComponentFiles
import Foundation
import Guard
import LaunchModel
import LocalNode
import Retry
import Waiting

/// Takes one container from its creation to its removal.
actor ContainerSupervisor {
    private typealias End = ContainerNote.End

    private let run: RunDirectory
    private let plan: ContainerPlan
    private let engine: ContainerEngine
    private let earlierMemoryKills = Kernel.memoryKills
    private var id: String?
    private var stopSignal = SIGTERM
    /// Whether the engine was asked to start the container, and has answered or failed to.
    private var isStarted = false
    private var wasSeenRunning = false
    /// Whether the agent has been told of the start. That waits for the hooks after it.
    private var isAnnounced = false
    private var failedHook: HookRunner.Failure?
    private var isAskedToEnd = false
    private var networkOwner: SpecialNetwork.Owner?

    private static let pauses = BackOff(first: .milliseconds(20), longest: .milliseconds(500))

    init(_ run: RunDirectory, _ plan: ContainerPlan, _ engine: ContainerEngine) {
        self.run = run
        self.plan = plan
        self.engine = engine
    }

    /// Returns when nothing of the container runs.
    func attend() async -> ContainerNote.End {
        plan.notices.forEach(RunLog.say)
        let end: End
        do { end = try await runContainer() } catch DockerError.refused(_, let message) {
            end = End(refusal: "the container engine says: \(message)", isTransient: networkOwner?.hasEnded)
        } catch {
            // Any other error counts as transient, so the start is retried. That includes a mount that was refused because
            // its source is a symlink, since the component may replace the link by a file again.
            end = End(refusal: "\(error)", isTransient: true)
        }
        if plan.isConfined == true, !isAskedToEnd, end.code ?? 0 != 0 {
            RunLog.say(
                "the container ran as its assembly's user; if the image needs root or a user of its own, "
                    + plan.imageUserAdvice)
        }
        do { try ContainerNote(id: id, end: end).write(in: run.path) } catch { RunLog.say("\(error)") }
        // If this fails, the agent removes it later.
        if let id { try? await engine.remove(id) }
        return end
    }

    /// Sends the stop signal or SIGKILL as soon as that is possible.
    func endContainer(byForce: Bool) async {
        let isFirstRequest = !isAskedToEnd
        isAskedToEnd = true
        // The guard's grace bounds the hooks: its kill arrives by another call.
        if !byForce, isFirstRequest, isAnnounced, let id, let hooks = plan.preStop,
            let failure = await HookRunner(engine: engine, container: id).run(hooks, named: "pre-stop")
        {
            RunLog.say(failure.text)
        }
        var pauses = Self.pauses
        while true {
            let signal = byForce ? SIGKILL : stopSignal
            // Signalling the process directly also works while the engine is down.
            if run.signalAttended(signal) { return }
            if let id, isStarted || byForce, (try? await engine.signal(id, signal)) != nil, isStarted { return }
            try? await pauses.sleep()
        }
    }

    // MARK: The start

    /// Throws only if the container has certainly not started.
    private func runContainer() async throws -> End {
        let image = try await engine.settings(of: ImageName(plan.settings.image))
        let imageSignal = image?.stopSignal.flatMap { Int32($0) ?? StopSignal.stored($0).flatMap(StopSignal.number) }
        stopSignal = plan.stopSignal ?? imageSignal ?? SIGTERM
        warnOfUnkeptData(at: image?.volumes?.keys.sorted() ?? [])
        var pins = MountPins(for: plan)
        defer { pins.remove() }
        var settings = try await pins.pin(plan.settings, in: plan.pinFolder, for: engine)
        networkOwner = try await plan.specialNetwork?.connect(
            &settings, on: engine, reachesMetadata: plan.settings.macPrefix ?? .metadata == .metadata)
        let id = try await engine.create(settings, named: plan.name)
        self.id = id
        if let user = settings.user ?? image?.user, !user.isEmpty { await handOverMounts(to: user, of: id, pins) }
        // Attach first, so that the first line is not lost.
        let output = try await copyOutput(of: id)
        if plan.isConfined != nil { await ImageRoots.add(of: id, on: engine, mounts: plan.settings.hostConfig.mounts) }
        try ContainerNote(id: id).write(in: run.path)
        guard !isAskedToEnd, try run.deadline().map({ $0 > .now }) ?? true else {
            return End(refusal: "it was stopped before it was started", isTransient: true)
        }
        // Without an answer the container may run, and its state will tell.
        do {
            try await engine.start(id)
            pins.remove()
        } catch DockerError.noAnswer {}
        isStarted = true
        let ownerWatch = networkOwner.map { [path = run.path] owner in
            Task.detached { await SpecialNetwork.stopRun(at: path, after: owner) }
        }
        defer { ownerWatch?.cancel() }
        return await follow(id, output)
    }

    private func warnOfUnkeptData(at paths: [String]) {
        let host = plan.settings.hostConfig
        let kept = (host.mounts.map(\.target) + (host.tmpfs ?? [:]).keys).map { $0.split(separator: "/") }
        for path in paths where !kept.contains(path.split(separator: "/")) {
            RunLog.say("the image keeps data in \(path), which goes with each run; add `volumes: {NAME: \(path)}`")
        }
    }

    /// Gives the writable directories to the container's user. In an open cluster it leaves their content alone.
    private func handOverMounts(to name: String, of id: String, _ pins: MountPins) async {
        // Skip an unknown user, for whom the engine refuses the start anyway. Skip root too: it needs no ownership, and may
        // have given a volume to another user on purpose.
        guard let user = await findUser(name, in: id), user.uid != 0 else { return }
        // Only the agent can reach the folder of these files.
        for path in plan.userFiles ?? [] where plan.isConfined != true { _ = lchown(path, user.uid, gid_t.max) }
        for mount in plan.settings.hostConfig.mounts
        where !mount.readOnly && plan.nodeTargets?.contains(mount.target) != true {
            guard let source = try? pins.source(of: mount) else { continue }
            // The first user of a shared volume keeps it, or each start would take the files from the other containers.
            let owner = source.status.st_uid
            if plan.sharedTargets?.contains(mount.target) == true, owner != geteuid(), owner != plan.assemblyUser {
                continue
            }
            // The content may come from runs as the assembly's user, before the organisation had its permission.
            if plan.isConfined == false || plan.filledTargets?.contains(mount.target) == true {
                try? source.handOver(to: user.uid, user.gid, takesAll: false)
            }
            guard (try? source.give(to: user.uid, user.gid)) == nil, user.uid != geteuid() else { continue }
            RunLog.say("user \(name) may not write to \(mount.target); only a gulpd that runs as root can hand it over")
        }
    }

    /// `UID:GID` needs none of the image's files, and an archive takes podman longer than the container's creation.
    private func findUser(_ name: String, in id: String) async -> ContainerUser? {
        let hasGroup = name.split(separator: ":").count > 1
        if hasGroup, let user = ContainerUser(name, passwd: Data(), groups: Data()) { return user }
        let passwd = try? await engine.archive(of: "/etc/passwd", in: id)
        let groups = hasGroup ? try? await engine.archive(of: "/etc/group", in: id) : nil
        return ContainerUser(name, passwd: passwd ?? Data(), groups: groups ?? Data())
    }

    /// Returns once the output flows. The task ends with the container or the connection.
    private func copyOutput(of id: String) async throws -> Task<Void, Never> {
        let (attachment, continuation) = AsyncThrowingStream.makeStream(of: Void.self)
        let task = Task.detached { [engine, plan] in
            do {
                try await engine.attach(
                    to: id, hasTerminal: plan.settings.tty == true, holdsInput: plan.holdsInput == true,
                    attached: { continuation.finish() }, output: RunLog.copy)
            } catch {
                continuation.finish(throwing: error)
            }
        }
        for try await _ in attachment {}
        return task
    }

    // MARK: Until the end

    /// Waits for the container's end, through any outage of the engine.
    private func follow(_ id: String, _ firstOutput: Task<Void, Never>) async -> End {
        var output: Task<Void, Never>? = firstOutput
        var detachedAt = ContinuousClock.now
        var pauses = Self.pauses
        while true {
            do {
                if let end = try await findEnd(of: id) {
                    // Wait for the remaining output, but only on the first attachment. A later one may have connected after
                    // the container's exit, and might never close.
                    if end.code != nil { await firstOutput.value }
                    return end
                }
                if let flowing = output.take() {
                    await flowing.value
                    detachedAt = .now
                    pauses.reset()
                    // The output ends with the container, so the engine is asked at once.
                    continue
                } else if !run.isAttendedDead, detachedAt + .seconds(1) < .now {
                    // The engine may need a moment to see an end, and podman forgets the exit code if we attach then.
                    output = try await copyOutput(of: id)
                    RunLog.say("the connection to the container engine was interrupted; lines may be missing here")
                }
            } catch {
                // A job waits for its exit code, because it would otherwise run again.
                if run.isAttendedDead, isAskedToEnd || !plan.needsExitCode, case DockerError.noAnswer = error {
                    return End(detail: "ended while the container engine did not answer")
                }
            }
            try? await pauses.sleep()
        }
    }

    /// Returns nil while the container runs.
    private func findEnd(of id: String) async throws -> End? {
        guard let state = try await engine.state(of: id) else {
            return End(detail: "ended when somebody removed its container")
        }
        if state.hasEnded, [0, 128 + SIGKILL].contains(state.exitCode), let failedHook {
            return End(code: failedHook.code, detail: "has failed, because its \(failedHook.text)")
        }
        if state.hasEnded { return End(code: state.exitCode, detail: describeMemoryKill(state)) }
        if state.isNew {
            // The request to start may still be under way in the engine.
            try await engine.remove(id)
            return wasSeenRunning
                ? End(detail: "ended, and the container engine does not know how")
                : End(refusal: "the container engine was interrupted", isTransient: true)
        }
        if !isAnnounced { try await completeStart(of: id, state) }
        return nil
    }

    /// Gives a running container its names, runs its post-start hooks, and reports the start to the agent. If it throws,
    /// another call continues without running the hooks again.
    private func completeStart(of id: String, _ state: ContainerState) async throws {
        if !wasSeenRunning {
            if plan.locksPackets == true, let warning = await engine.loadIsolation(PacketLock.script, into: id) {
                RunLog.say(warning)
            }
            let pid = Kernel.confirm(state.pid, inContainer: id)
            if let pid, !plan.settings.hostConfig.portBindings.isEmpty { ReservedPorts.resetConnections(of: pid) }
            if plan.hasNames == true, !hasEnded(state.pid) {
                try ContainerNote(id: id, pid: pid, address: state.address ?? "").write(in: run.path)
            }
            wasSeenRunning = true
            if let pid, let servers = plan.nameServers {
                NameServer(inContainer: pid, passingTo: servers).start(at: plan.nameServerAddress ?? NameServer.address)
            }
            if let hooks = plan.postStart, !isAskedToEnd {
                let failure = await HookRunner(engine: engine, container: id).run(hooks, named: "post-start")
                // A stop may have ended the hook, and the container then keeps its grace.
                if !isAskedToEnd { failedHook = failure }
            }
        }
        guard failedHook == nil else { return try await engine.signal(id, SIGKILL) }
        // Record the pid of a dead process too. Without a pid, the agent assumes that the process is alive in another
        // namespace.
        try run.recordAttended(Kernel.confirm(state.pid, inContainer: id) ?? (hasEnded(state.pid) ? state.pid : nil))
        isAnnounced = true
    }

    /// Whether the container's first process is known to be dead. An engine may need seconds to notice that.
    private func hasEnded(_ pid: Int32?) -> Bool {
        guard plan.sharesPids == true, let pid, pid > 1 else { return false }
        return Kernel.hasEnded(pid)
    }

    private func describeMemoryKill(_ state: ContainerState) -> String? {
        // podman 4 does not always report an out-of-memory kill. So also look for a SIGKILL while the kernel's count of such
        // kills has grown. That count covers the whole machine, so it is only a hint.
        let coincides = state.exitCode == 128 + SIGKILL && Kernel.memoryKills > earlierMemoryKills
        guard let code = state.exitCode, code != 0, !isAskedToEnd, state.ranOutOfMemory || coincides else { return nil }
        let limit = plan.settings.hostConfig.memory
        let bound = limit > 0 ? " (limits.memory is \(limit >> 20)MiB)" : ""
        return state.ranOutOfMemory
            ? "ran out of memory\(bound) and ended with exit code \(code)"
            : "ended with exit code \(code); during its run the kernel killed a process on the node for lack of memory\(bound)"
    }
}
