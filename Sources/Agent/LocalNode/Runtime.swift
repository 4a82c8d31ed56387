import AgentCore
import LaunchModel
import RunModel

/// Holds the runs of components on this machine. `ProcessRuntime` holds each as a process under a guard.
///
/// A runtime must keep these rules:
/// - Runs outlive the agent. Each has a directory, `DataDirectory.run(_:)`, by which the next agent finds it.
/// - A run is killed at its deadline, even if no agent is running.
/// - An end is reported only when all of the run's processes are dead.
///
/// Methods are called from several threads. Only `kill`, `signal` and `clear` may block for long. Logs do not pass
/// through this protocol: `InstanceLog` reads them from the guard's files.
package protocol Runtime: Sendable {
    /// Receives the events of one run, on any thread. It must return soon.
    typealias Observer = @Sendable (RunEvent) -> Void

    /// The kind of the components that it runs.
    var kind: ComponentSpecification.Kind { get }

    /// Returns the features that it adds to the node's record. The agent asks before each registration.
    func features() async -> [Feature]

    /// Whether it has created this run, under this agent or an earlier one. It must answer at once.
    func owns(_ key: RunKey) -> Bool

    /// Does slow work before a run, such as pulling an image, by the rules of ``AgentService/prepare(_:progress:)``.
    func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws

    /// Creates, starts and watches a run. If this throws, the observer is never called.
    func create(_ run: PreparedRun, deadline: BootTime?, observer: @escaping Observer) throws(AgentError)

    /// Sends a signal to a run's main process.
    func signal(_ key: RunKey, _ number: Int32) throws

    /// Runs a health command as the run's user, in its environment and directory, and ends it at the timeout. It must
    /// return soon when its task is cancelled.
    ///
    /// - Returns: nil if it passes, or else words such as "ended with exit code 1: OUTPUT", with at most a few KiB.
    /// - Throws: if the node cannot run it now. A healthy run then stays healthy.
    func check(_ key: RunKey, command: [String], timeout: Duration) async throws -> String?

    /// Finds a run's processes; nil if this node cannot see them now.
    func processes(of key: RunKey) async -> RunProcesses?

    /// Describes a run that an earlier agent left, without waiting for it.
    func inspect(_ key: RunKey) -> FoundInstance.Run

    /// Watches a run that an earlier agent left. If this throws, the run may be alive, and the caller tries again later.
    func adopt(_ key: RunKey, observer: @escaping Observer) throws -> RunAdoption

    /// Extends a run's deadline. This must not wait for any other call.
    func renew(_ key: RunKey, until moment: BootTime) throws

    /// Asks a run to end within its grace, and returns at once.
    func stop(_ key: RunKey) throws

    /// Ends a run by force and waits until it is dead. Throws if it may still be alive.
    ///
    /// - Returns: the outcome of a run that is too damaged to be watched. Otherwise the observer gets the outcome.
    func kill(_ key: RunKey) throws -> RunOutcome?

    /// Whether all of a run's processes are certainly dead.
    func isOver(_ key: RunKey) -> Bool

    /// Deletes a finished run with its directory and logs.
    func clear(_ key: RunKey) throws

    /// Drops the memory of an instance's runs after its directory was moved away.
    func forgetRuns(of instance: InstanceID)

    /// Stops watching. The runs continue.
    func close()
}

extension Runtime {
    package func features() async -> [Feature] { [] }
    package func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {}
}

/// A runtime's news of a run. A run that never came up has only `ended`.
package enum RunEvent: Sendable {
    /// The command was executed at this time, in Unix milliseconds.
    case started(pid: Int32, at: Int64)
    /// The main process is dead, and `ended` may take a while. Only a runtime with such a delay sends it.
    case dying
    case ended(RunOutcome)
}

/// The result of adopting a run.
package enum RunAdoption {
    /// The observer will hear of the run's start and end, even if they have already happened.
    case watched
    /// The run is damaged or was never launched, so the caller must kill it.
    case mustBeKilled
}
