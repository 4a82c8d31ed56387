import AgentCore
import Glibc
import LaunchModel
import LocalNode
import RunModel

/// The runtime of one agent. Its processes are ``ScriptedRun``s.
struct ScriptedRuntime: Runtime, PortChecking {
    let data: DataDirectory
    let agent: SimulatedProcess
    let kind: ComponentSpecification.Kind

    private var machine: Machine { agent.machine }
    private var world: World { machine.world }

    private func run(_ key: RunKey) -> ScriptedRun? { machine.runs.last { $0.key == key } }

    func connectionFailure(of key: RunKey) async -> String? {
        run(key).map { $0.isAlive && $0.hasBeenReady && $0.release.flaw != .closedPort } == true ? nil : "refused"
    }

    func owns(_ key: RunKey) -> Bool { true }

    func create(_ prepared: PreparedRun, deadline: BootTime?, observer: @escaping Observer) throws(AgentError) {
        try makeDirectory(data.run(prepared.key), mode: 0o700)
        let run = ScriptedRun(prepared, on: machine, deadline: deadline)
        world.timeline.count(.runsStarted)
        world.timeline.note(machine.name, "\(run.key.instance) (\(run.release)) starts")
        world.checks.willStart(run)
        machine.runs.append(run)
        run.watch(from: agent, observer)
    }

    func check(_ key: RunKey, command: [String], timeout: Duration) async throws -> String? {
        try await Task.sleep(for: run(key)?.hangs == true ? timeout : .milliseconds(5))
        guard let run = run(key), run.isHealthy else { return "ended with exit code 1" }
        let passes =
            switch command.first.flatMap(Application.Probe.init) {
            case .isPrimary: world.database.primary === run
            case .handOver: world.database.handOver(from: run)
            case .isHealthy, nil: true
            }
        return passes ? nil : "ended with exit code 1"
    }

    func inspect(_ key: RunKey) -> FoundInstance.Run {
        FoundInstance.Run(
            key: key, deadline: run(key)?.deadline, stopGrace: run(key)?.stopGrace ?? .zero, mayLive: !isOver(key))
    }

    func adopt(_ key: RunKey, observer: @escaping Observer) -> RunAdoption {
        guard let run = run(key) else { return .mustBeKilled }
        if run.isAlive { world.timeline.count(.runsAdopted) }
        run.watch(from: agent, observer)
        return .watched
    }

    func renew(_ key: RunKey, until moment: BootTime) { run(key)?.renew(until: moment) }

    func stop(_ key: RunKey) { run(key)?.stop() }

    func kill(_ key: RunKey) -> RunOutcome? {
        guard let run = run(key) else {
            return RunOutcome(ending: .lost, cause: .stopRequested, endedAt: Timestamp.now.milliseconds)
        }
        run.end(.signalled(SIGKILL), cause: .stopRequested)
        return nil
    }

    func isOver(_ key: RunKey) -> Bool { run(key)?.isAlive != true }

    func clear(_ key: RunKey) throws {
        guard isOver(key) else { throw AgentError("\(key) is alive") }
        machine.runs.removeAll { $0.key == key }
        try removeIfPresent(data.run(key))
    }

    func forgetRuns(of instance: InstanceID) { machine.runs.removeAll { $0.key.instance == instance && !$0.isAlive } }

    // The applications bind nothing, and have only commands as checks.
    func signal(_ key: RunKey, _ number: Int32) {}
    func processes(of key: RunKey) async -> RunProcesses? { nil }
    func close() {}
}
