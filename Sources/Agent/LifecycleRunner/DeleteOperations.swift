import AgentCore
import Dispatch
import Glibc
import Guard
import LaunchModel
import LocalNode
import RunModel
import Synchronization
import TOSCALifecycle

/// The agent's part: runs the `delete` operations of an instance that has left permanently.
///
/// The instance may have been stopped long before, so this is a run of its own, with the user and the variables of the
/// last one. It has a guard, so the next agent waits for it if this one is killed.
package final class DeleteOperations: Sendable {
    package typealias NextAction = @Sendable () -> Void

    private struct State {
        /// Made at the first use, because it costs a thread.
        var watch: GuardWatch?
        var sequels: [InstanceID: [NextAction]] = [:]
    }

    private let context: NodeContext
    private let queue: DispatchQueue
    private let state = Mutex(State())

    /// - Parameter queue: the serial queue on which ``run(for:then:)`` is called.
    package init(_ context: NodeContext, queue: DispatchQueue) { (self.context, self.queue) = (context, queue) }

    /// Calls `sequel` when the operations have ended, well or not. Without a journal it does so at once.
    package func run(for instance: InstanceID, then sequel: @escaping NextAction = {}) {
        let isFirst = state.withLock {
            $0.sequels[instance, default: []].append(sequel)
            return $0.sequels[instance]?.count == 1
        }
        if isFirst { proceed(instance, mayLaunch: true) }
    }

    /// Stops watching. The runs continue.
    package func close() { state.withLock { $0.watch }?.close() }

    private func proceed(_ instance: InstanceID, mayLaunch: Bool) {
        let folder = context.data.folder(of: instance)
        let path = "\(folder)/farewell"
        do {
            if mayLaunch, access("\(path)/guard", F_OK) == 0 {
                // An earlier agent has started a `delete` run. Wait for it and then allow another, because it may have been
                // killed before its last operation.
                return try watch(RunDirectory(adopting: path), of: instance, mayLaunchAfter: true)
            }
            if mayLaunch, access("\(folder)/work/\(LifecycleLayout.journal)", F_OK) == 0,
                let run = try launch(instance, at: path)
            {
                return try watch(run, of: instance, mayLaunchAfter: false)
            }
        } catch { complain(instance, "\(error)") }
        for sequel in state.withLock({ $0.sequels.removeValue(forKey: instance) }) ?? [] { sequel() }
    }

    private func launch(_ instance: InstanceID, at path: String) throws -> RunDirectory? {
        let runs = try context.data.allRuns(of: instance).compactMap {
            try? RunDirectory(adopting: context.data.run($0))
        }
        guard
            var specification = runs.map(\.specification).last(where: { $0.arguments == [LifecycleContract.subcommand] }
            )
        else { return nil }
        // Skip the operations if the newest run was a container's or had another user. That run could have written the
        // journal, and its scripts would then run with the rights of the earlier user.
        if context.configuration.trust != nil, let newest = runs.last?.specification,
            newest.isAttendant || newest.user != specification.user
        {
            complain(instance, "it is left out, because a run as another user has had the directory since")
            return nil
        }
        // The credentials have ended with the assignment. A missing SSL_CERT_FILE would fail every HTTPS request.
        let credentials = "\(context.data.folder(of: instance))/credentials/"
        specification.environment = specification.environment.filter { !$0.value.hasPrefix(credentials) }
        specification.enclosure?.shown.append(context.configuration.ownExecutable)
        specification.runID += ".farewell"
        specification.command = context.configuration.ownExecutable
        specification.arguments.append(LifecycleProgram.deleteArgument)
        try removeIfPresent(path)
        let run = try RunDirectory.create(at: path, specification, deadline: nil)
        try run.launch(guard: context.configuration.guardExecutable)
        return run
    }

    private func watch(_ run: RunDirectory, of instance: InstanceID, mayLaunchAfter: Bool) throws {
        let watch = try state.withLock { $0.watch } ?? GuardWatch()
        state.withLock { $0.watch = watch }
        watch.watch(run, onRunning: nil) { [self] outcome in
            queue.async { [self] in
                if outcome.ending != .exited(code: 0) {
                    // The instance's directory may go next, so the agent's log gets the end of the output.
                    let log = LogReader(run)
                    let lines = (try? log.read(from: log.position(ofLast: 10), limitBytes: 4 << 10).lines) ?? []
                    complain(instance, "\(outcome.words): \(lines.map(\.text).joined(separator: " | "))")
                }
                let isRemoved = (try? run.remove()) != nil
                proceed(instance, mayLaunch: mayLaunchAfter && isRemoved)
            }
        }
    }

    private func complain(_ instance: InstanceID, _ text: String) {
        context.logger.error(
            "a delete operation has failed", metadata: ["instance": "\(instance)", "error": "\(text)"])
    }
}
