import AgentClient
import EtcdClient
import Foundation
import LaunchModel
import Operations
import Refusals
import Retry
import Scheduler
import Waiting

/// Runs a drill's command in the copy. The planner limits its time, and the driver then cancels it.
struct TrialCommand: Sendable {
    /// This much of the output is kept. It is far more than the result shows, so that a secret is hidden as a whole.
    private static let keptBytes = 256 << 10
    /// A restarting agent may break the command off, or refuse it until it has registered. Then the planner cancels
    /// this run. The pauses between the attempts add up to about 15 s.
    private static let pauses = BackOff(first: .seconds(1), longest: .seconds(8))
    private static let mostAttempts = 5

    private let copy: String
    private let request: CommandRequest
    private let by: String

    /// Returns nil if the view lacks the trial or its copy.
    init?(_ command: DrillCommand, of id: TrialID, in view: ClusterView) {
        guard let trial = view.trials[id]?.value, let assembly = view.assemblies[trial.copyName] else { return nil }
        let first = InstanceID(assembly: trial.copyName, component: command.component ?? "", index: 0)
        // A job has no run to enter.
        let hasEnded = assembly.assignedInstances(of: first).last?.isCompleted == true
        copy = trial.copyName
        request = CommandRequest(
            instance: command.component, command: command.words, oneOff: hasEnded, terminal: nil, input: false)
        by = trial.by ?? "the engine"
    }

    /// - Throws: if the store or the agent cannot be reached. Any other refusal that lasts is the command's end.
    func run(as client: EtcdClient) async throws -> TrialPlanner.CommandEnd {
        var end = TrialPlanner.CommandEnd(code: nil)
        var output: [UInt8] = []
        do {
            try await Self.retryRefusals { () async throws -> Void in
                let started = try await start(as: client)
                output = []
                try await started.follow { event in
                    if let data = event.data { output.append(contentsOf: data) }
                    if output.count > 2 * Self.keptBytes { output.removeFirst(output.count - Self.keptBytes) }
                    guard event.kind == .exit else { return }
                    end.code = event.code
                    end.reason = event.reason
                }
            }
        } catch let error as OperationError where Self.isRefusal(error) {
            end.reason = error.description
        }
        end.output = String(decoding: output.suffix(Self.keptBytes), as: UTF8.self)
        return end
    }

    /// Repeats a refused attempt, and throws the last refusal. Any other failure is thrown at once.
    static func retryRefusals(_ attempt: () async throws -> Void) async throws {
        try await pauses.retry(attempt, while: { error, failures in isRefusal(error) && failures < mostAttempts })
    }

    private static func isRefusal(_ error: any Error) -> Bool {
        guard let failure = error as? OperationError else { return false }
        return failure.cause.code != .unavailable
    }

    private func start(as client: EtcdClient) async throws -> StartedCommand {
        let ranges: [KeyRange] = [.prefix(Keys.nodes), .prefix(Keys.agents), .prefix(Keys.reports)]
        let (assembly, inventory) = try await LaunchStore(client: client, caller: by).read(copy, with: ranges)
        return try await CommandClient(as: client).start(request, of: assembly, in: inventory, by: by)
    }
}
