import AgentClient
import AgentCore
import Containers
import Foundation
import Guard
import Isolation
import LaunchModel
import LocalNode
import Trust
import Waiting

/// Starts commands with the user, the variables and the isolation of an instance's latest run.
package struct InstanceCommands: Sendable {
    private let context: NodeContext
    /// nil in an open cluster.
    private let isolation: Isolation?

    package init(_ context: NodeContext, isolation: Isolation?) {
        self.context = context
        self.isolation = isolation
    }

    /// Throws unless the organisation may start a hook, such as a backup's `before`, in this run now. It blocks.
    package func admitHook(in key: RunKey) throws {
        let data = context.data
        guard isolation != nil else { return }
        guard let record = data.record(at: data.state(of: key.instance)) else {
            throw AgentError("\(key.instance) is not on this node")
        }
        try requirePermissions(for: RunDirectory(adopting: data.run(key)).specification, of: record, entersRun: true)
    }

    /// The caller must follow the command.
    ///
    /// - Parameter token: nil for the instance's present assignment.
    func start(_ request: CommandRequest, in instance: InstanceID, token: Int64?) async throws -> RunningCommand {
        let order = try await DispatchQueue.global().result { try prepare(request, instance, token) }
        let hasInput = request.input == true || request.terminal != nil
        return try await RunningCommand(order, hasInput: hasInput, guard: context.configuration.guardExecutable)
    }

    private func prepare(_ request: CommandRequest, _ instance: InstanceID, _ token: Int64?) throws -> CommandStart {
        let (data, isOneOff) = (context.data, request.oneOff == true)
        guard let record = data.record(at: data.state(of: instance)), record.isAssigned(token ?? record.token) else {
            throw AgentError("\(instance) is not on this node; try again")
        }
        guard let key = data.runs(of: instance).last(where: { $0.token == record.token }) else {
            throw AgentError("\(instance) has not been started yet; see megam why \(instance.assembly)")
        }
        try TrialIsolation.requireIsolation(around: instance, context)
        let run = try RunDirectory(adopting: data.run(key))
        if !isOneOff {
            guard case .running = try run.status() else {
                throw AgentError("\(instance) is not running; megam run starts a command without it")
            }
        }
        try requirePermissions(for: run.specification, of: record, entersRun: !isOneOff)
        let type = request.terminal.map { $0.type ?? "xterm" }
        var specification = run.specification
        if specification.isAttendant {
            specification = try Containers.attendant(
                of: request.command, beside: run, isOneOff: isOneOff, terminal: type,
                reachesMetadata: reachesMetadata(record), pinFolder: isolation?.pinFolder, context)
        } else {
            specification.command = request.command[0]
            specification.arguments = Array(request.command.dropFirst())
            if let type { specification.environment["TERM"] = type }
        }
        // With the run's own marker, the command would count as a part of the run.
        specification.runID = "command-\(randomHexName())@\(data.identity)"
        let size = request.terminal.map { CommandFrame.resize(rows: $0.rows, columns: $0.columns) }
        return CommandStart(specification, beside: run.path, isOneOff: isOneOff, terminal: size)
    }

    private func reachesMetadata(_ record: InstanceRecord) -> Bool {
        record.assignment.map { Confinement(of: .run($0.component), granted: record.permissions) }?.reachesMetadata
            == true
    }

    private func requirePermissions(for run: RunSpecification, of record: InstanceRecord, entersRun: Bool) throws {
        guard let trust = context.configuration.trust, trust.stage >= .encrypted else { return }
        // An agent that cannot change users runs every process as its own.
        let isConfined = run.userNumber != nil || geteuid() != 0 || !ComponentUser.canBeChanged
        let powers = run.isAttendant ? try Containers.powers(of: run) : isConfined ? .confined : .user(run.user)
        var missing = record.missingPermission(forCommandWith: powers)
        if entersRun, run.isAttendant, !reachesMetadata(record), try Containers.macPrefix(of: run) == .metadata {
            missing = .metadata
        }
        if let missing {
            throw AgentError(
                "a command would get the powers of the instance's last run, and its organisation lacks the permission "
                    + "\(missing) for them; restart the instance, or ask an admin to grant it")
        }
        if let assignment = record.assignment { try isolation?.admitCommand(of: assignment, as: run.user) }
    }
}
