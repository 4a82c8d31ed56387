import AgentCore
import CommandModel
import Containers
import Foundation
import Guard
import LaunchModel
import NodeKit
import Trust

/// Starts commands with the user, the variables and the isolation of an instance's latest run.
package struct InstanceCommands: Sendable {
    private let context: NodeContext
    private static let mostOutputBytes = 4 << 10

    package init(_ context: NodeContext) { self.context = context }

    /// Runs a command inside an instance's run, and returns its exit code with the end of its output.
    ///
    /// - Throws: if the instance does not run here, or at the timeout. That and a cancellation end the command.
    package func run(_ words: [String], in instance: InstanceID, timeout: Duration) async throws
        -> (code: Int32, output: String)
    {
        let request = CommandRequest(instance: nil, command: words, oneOff: false, terminal: nil, input: false)
        if let (field, text) = request.complaint { throw AgentError("the \(field) \(text)") }
        let command = try await start(request, in: instance, token: nil)
        return try await withThrowingTaskGroup(of: (code: Int32, output: String).self) { group in
            group.addTask {
                var output = Data()
                let end = try await command.follow(after: nil) {
                    output = Data((output + ($0.data ?? Data())).suffix(Self.mostOutputBytes))
                }
                return (end.code ?? 126, String(decoding: output, as: UTF8.self) + (end.reason ?? ""))
            }
            group.addTask {
                try await Task.sleep(for: timeout)
                throw AgentError("the command did not end within \(timeout.milliseconds / 1_000) s")
            }
            defer { group.cancelAll() }
            guard let result = try await group.next() else { throw CancellationError() }
            return result
        }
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
        let run = try RunDirectory(adopting: data.run(key))
        if !isOneOff {
            guard case .running = try run.status() else {
                throw AgentError("\(instance) is not running; megam run starts a command without it")
            }
        }
        try requirePermissions(for: run.specification, of: record)
        let type = request.terminal.map { $0.type ?? "xterm" }
        var specification = run.specification
        if specification.isAttendant {
            specification = try Containers.attendant(
                of: request.command, beside: run, isOneOff: isOneOff, terminal: type,
                reachesMetadata: record.permissions.allows(.metadata), context)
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

    private func requirePermissions(for run: RunSpecification, of record: InstanceRecord) throws {
        guard let trust = context.configuration.trust, trust.stage >= .encrypted else { return }
        // An agent that cannot change users runs every process as its own.
        let isConfined = run.userNumber != nil || geteuid() != 0 || !ComponentUser.canBeChanged
        let powers = run.isAttendant ? try Containers.powers(of: run) : isConfined ? .confined : .user(run.user)
        guard let missing = record.missingPermission(forCommandWith: powers) else { return }
        throw AgentError(
            "a command would get the powers of the instance's last run, and its organisation lacks the permission "
                + "\(missing) for them; restart the instance, or ask an admin to grant it")
    }
}
