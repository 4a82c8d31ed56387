import CGuard
import Glibc
import LaunchModel
import LocalNode
import TOSCALifecycle

/// Performs the actions of a `HostMachine`, one at a time.
final class Runner {
    /// A host counts as running without its record after this time, because services restart while the store is away.
    private static let recordPatience: Duration = .seconds(10)

    private let surroundings: Surroundings
    private let mounts: [String: String]
    private let signals: CInt
    /// nil for the run that deletes, which deals with no other host.
    private let exchange: PeerExchange?
    private var machine: HostMachine
    private var saved: Journal
    private var services = Services()
    private var outputs: [String: String] = [:]
    private var lastActivity: String?
    private var isReady = false
    private var recordDeadline: ContinuousClock.Instant?
    private var stoppedAt: ContinuousClock.Instant?
    /// The end of the wait for each node's sources.
    private var patience: [String: ContinuousClock.Instant] = [:]

    init(_ surroundings: Surroundings, deletes: Bool) throws {
        self.surroundings = surroundings
        try surroundings.lock(waits: !deletes)
        signals = cguard_take_signals()
        guard signals >= 0, cguard_become_subreaper() == 0 else { throw AgentError(cannot: "watch", "processes") }
        guard let plan = try surroundings.readPlan(deletes: deletes) else {
            throw AgentError("\(surroundings.path(LifecycleLayout.plan)) is missing; scripts must not delete it")
        }
        if plan.hasPlaybooks, !deletes { _ = try PlaybookCall.program(in: surroundings) }
        saved = try surroundings.read(LifecycleLayout.journal, format: \Journal.format) ?? Journal()
        let identity = surroundings.identity(ports: plan.ports)
        machine = HostMachine(
            plan: deletes ? HostPlan() : plan, journal: saved, identity: identity, directory: surroundings.directory,
            attempt: surroundings.variables[LifecycleContract.attemptVariable] ?? "")
        mounts = plan.mounts
        if !deletes { try surroundings.mount(mounts) }
        exchange =
            deletes ? nil : try PeerExchange(machine.record, containers: plan.containers, in: surroundings)
    }

    /// Returns the exit code.
    func run() throws -> Int32 {
        while true {
            if let records = exchange?.takeRecords() { machine.see(shared: records) }
            for (node, how) in services.collectDeaths() { machine.serviceDied(of: node, how) }
            let action = machine.next()
            if machine.journal != saved {
                try replaceFile(surroundings.path(LifecycleLayout.journal), machine.journal.json, isDurable: true)
                saved = machine.journal
            }
            exchange?.publish(machine.record, machine.unpublishedProgress)
            switch action {
            case .run(let call):
                show(call.title)
                machine.finish(perform(call))
            case .endProcesses(let node):
                patience[node] = nil
                endProcesses(of: node)
            case .wait(let awaited):
                let pending = services.settledAt.flatMap { $0 > .now ? $0 : nil } ?? endOfWaitForRecord()
                if machine.isReady, pending == nil { isReady = true }
                show(awaited.map { "waiting for \($0)" })
                sleep(until: pending)
            case .waitForSources(let node):
                let deadline = patience[node] ?? .now + .seconds(StopPatience.peerSeconds)
                patience[node] = deadline
                if deadline <= .now { machine.stopWaiting(for: node) } else { sleep(until: deadline) }
            case .exit(let ending):
                show(nil)
                return end(ending)
            }
        }
    }

    /// Returns until when a started host waits for the store to take its record; nil if it does not wait. A template's
    /// outputs and its workflows are read from the records as soon as the assembly runs.
    private func endOfWaitForRecord() -> ContinuousClock.Instant? {
        guard machine.isReady, !isReady, exchange?.isStoredAsReady == false else { return nil }
        let deadline = recordDeadline ?? .now + Self.recordPatience
        recordDeadline = deadline
        return deadline > .now ? deadline : nil
    }

    private func end(_ ending: HostMachine.Ending) -> Int32 {
        guard let exchange else {
            surroundings.unmount(mounts)
            if machine.journal == Journal() { unlink(surroundings.path(LifecycleLayout.journal)) }
            return machine.problem == nil ? 0 : 1
        }
        switch ending {
        case .stopped:
            exchange.close(keepsRecord: false)
            writeOutputs(machine.problem.map { ["problem": $0] } ?? [:])
            return 0
        case .serviceDied(let text), .startFailed(let text), .stepFailed(let text):
            say(text)
            exchange.close(keepsRecord: ending == .serviceDied(text))
            var account = [LifecycleContract.failureOutput: text]
            account[LifecycleContract.failedScriptOutput] = machine.failedScript
            writeOutputs(account)
            return ending == .stepFailed(text) ? LifecycleContract.finalExitCode : 1
        }
    }

    /// Tells the log and the agent what the runner does.
    private func show(_ activity: String?) {
        var new = [LifecycleContract.stateOutput: isReady ? LifecycleContract.readyState : activity ?? "starting"]
        new["problem"] = machine.problem
        if !machine.paused.isEmpty { new["stopped-by-workflow"] = machine.paused.sorted().joined(separator: ", ") }
        if let problem = machine.problem, problem != outputs["problem"] { say(problem) }
        if let activity, activity != lastActivity { say(activity) }
        lastActivity = activity
        if new != outputs { writeOutputs(new) }
        outputs = new
    }

    /// Sleeps until a signal or news of the peers arrives.
    private func sleep(until deadline: ContinuousClock.Instant?) {
        var polled = [signals, exchange?.news ?? -1].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        let milliseconds = deadline.map { Int32(min(max(0, ($0 - .now) / .milliseconds(1)), 60_000)) + 1 }
        poll(&polled, 2, milliseconds ?? -1)
        if let records = exchange?.takeRecords() { machine.see(shared: records) }
        while case let signal = cguard_next_signal(signals), signal > 0 {
            guard signal == SIGTERM, stoppedAt == nil else { continue }
            stoppedAt = .now
            machine.stop()
        }
    }

    private func perform(_ call: HostMachine.Call) -> HostMachine.Result {
        let shell = ShellCall(call, in: surroundings)
        defer { shell.cleanUp() }
        let wasStopping = stoppedAt != nil
        do {
            try shell.copyArtifacts()
            services.expectScript()
            guard let pid = try shell.start() else { return .succeeded(exported: [:], leftProcesses: false) }
            let timeout = ContinuousClock.now + .seconds(call.script.timeoutSeconds)
            var killedBecause: String?
            while true {
                if let end = services.reap(script: pid) {
                    let left = services.adoptLeftovers(of: call.node, isStart: call.isStart)
                    guard end.isSuccess else {
                        return .failed("(\(call.script.file ?? "")) \(killedBecause ?? end.words)")
                    }
                    let outputs = try shell.takeOutputs()
                    return .succeeded(exported: outputs.texts, typed: outputs.typed, leftProcesses: left)
                }
                let cut = wasStopping ? nil : stoppedAt.map { $0 + .seconds(StopPatience.scriptSeconds) }
                let deadline = min(timeout, cut ?? timeout)
                if killedBecause == nil, deadline <= .now {
                    let hint = call.isStart ? "; it must leave its service in the background" : ""
                    killedBecause =
                        deadline == timeout
                        ? "did not end within its timeout of \(call.script.timeoutSeconds) s\(hint)"
                        : "was cut off by a stop"
                    kill(-pid, SIGKILL)
                }
                sleep(until: killedBecause == nil ? deadline : nil)
            }
        } catch {
            return .failed("failed: \(error)")
        }
    }

    private func endProcesses(of node: String) {
        for (signal, seconds) in [(SIGTERM, StopPatience.processSeconds), (SIGKILL, 1)] {
            let deadline = ContinuousClock.now + .seconds(seconds)
            var signalled: Set<pid_t> = []
            while deadline > .now {
                for (other, how) in services.collectDeaths() { machine.serviceDied(of: other, how) }
                let left = services.processes(of: node)
                if left.isEmpty { return }
                // They are unreaped children, so their pids cannot have been reused.
                for pid in left where signalled.insert(pid).inserted { kill(pid, signal) }
                sleep(until: deadline)
            }
        }
    }
}
