import Controllers
import Deployments
import EtcdClient
import LaunchModel
import Logging
import Scheduler
import SecretRedaction
import Trust
import Waiting

/// Runs drills and rehearsals on trial copies, and removes previews, in the leading engine.
///
/// ```
///   the engine's view ──▶ TrialPlanner ──▶ TrialDriver ─┬─▶ the store: records, the copies' specifications and secrets
///                                                       └─▶ TrialCommand ──▶ an agent: a drill's command
/// ```
///
/// The driver decides nothing. It makes at most one round a second, and without trials and drills it writes nothing.
actor TrialDriver {
    private struct RunningCommand {
        /// Distinguishes this run of the command from an earlier one in the same trial.
        let number: Int
        let task: Task<Void, Never>
        var result: Result<TrialPlanner.CommandEnd, any Error>?
    }

    private let leading: Leading
    private let logger: Logger
    private var commands: [TrialID: RunningCommand] = [:]
    private var startedCommands = 0

    init(leading: Leading, logger: Logger) {
        self.leading = leading
        self.logger = logger
    }

    /// Works until the task is cancelled.
    func run() async {
        let changes = await leading.viewChanges()
        await leading.controllers.loop(.trials, wakeup: changes).run { try await makeRound(changes) }
        let open = commands.values.map(\.task)
        for task in open { task.cancel() }
        for task in open { await task.value }
    }

    /// Performs all actions that it can, and then throws the first failure.
    private func makeRound(_ wakeup: Wakeup) async throws -> ControlLoop.Next {
        guard let view = await leading.snapshot() else { return .notReady(retryAfter: .seconds(1)) }
        let leading = self.leading
        let plan = TrialPlanner.plan(
            view, at: .now, newID: { TrialID.random() }, hide: { leading.hide($0, of: $1) })
        var failure: (any Error)?
        var commanded: Set<TrialID> = []
        for action in plan.actions {
            do {
                switch action {
                case .commit(let step): try await commit(step)
                case .storeSecrets(let id): try await storeSecrets(of: id, in: view)
                case .runCommand(let id, let command):
                    commanded.insert(id)
                    try await advance(command, of: id, in: view, wakeup)
                }
            } catch { failure = failure ?? error }
        }
        for id in Array(commands.keys) where !commanded.contains(id) { commands.removeValue(forKey: id)?.task.cancel() }
        if let failure { throw failure }
        // A step whose compare has failed may be followed by no change of the view.
        guard plan.actions.isEmpty else { return .after(.seconds(1), gap: .seconds(1)) }
        guard let wakeAt = plan.wakeAt else { return .after(nil, gap: .seconds(1)) }
        // The wall clock may be set meanwhile, so no wait is longer than a minute.
        let wait: Int64 = min(max(1_000, wakeAt.milliseconds - Timestamp.now.milliseconds), 60_000)
        return .after(.milliseconds(wait), gap: .seconds(1))
    }

    private func commit(_ step: Step) async throws {
        guard case .trial(let id) = step.subject else { return }
        let wasOpen = await leading.snapshot()?.trials[id]?.value?.result == nil
        let json: [UInt8]? = step.puts.first(where: { $0.key == id.key })?.value
        let written: Trial? = json.flatMap { try? Trial(json: $0) }
        if let preview = written, preview.purpose == .preview, preview.removedAt != nil {
            guard try await deleteDeployments(of: preview) else { return }
        }
        guard try await leading.commit(step), wasOpen, let trial = written, let result = trial.result else { return }
        logger.info(
            "a \(trial.purpose.rawValue) has ended",
            metadata: [
                "subject": "\(trial.assembly)", "trial": "\(id)", "outcome": "\(result.outcome.rawValue)",
                "problem": "\(result.problem?.kind.rawValue ?? "none")",
            ])
    }

    /// Deletes the deployments of a preview that has ended. Returns false while one is open.
    ///
    /// That one ends at its next step. Until then it may store secrets, which the sweep must not miss.
    private func deleteDeployments(of preview: Trial) async throws -> Bool {
        let (organisation, name) = (preview.organisation, preview.copyName)
        let found = try await leading.client.get(.prefix(Keys.deployments(of: name, in: organisation)))
        guard Deployment.all(among: found.kvs).allSatisfy({ $0.hasEnded }) else { return false }
        let kinds: [KeyKind] = [.deployment, .deploymentOrder, .deploymentLog]
        let deletions = kinds.map { Transaction.Operation.delete(.prefix($0.key(organisation, name))) }
        let write = Transaction.if(leading.condition).then(deletions)
        return try await leading.client.commit(write, mayRepeat: true).succeeded
    }

    private func storeSecrets(of id: TrialID, in view: ClusterView) async throws {
        guard let secrets = TrialSecrets(of: id, in: view) else { return }
        var found: [SecretID: TrialSecrets.Found] = [:]
        for source in secrets.sources {
            let reading = Transaction().then(.get(.key(source.valueKey)), .get(.key(source.recordKey)))
            let answer = try await leading.client.commit(reading, mayRepeat: true)
            guard let value = answer.get(0)?.first, !value.isSealed else { continue }
            found[source] = TrialSecrets.Found(value: value.value, record: answer.get(1)?.first?.value)
        }
        for step in secrets.steps(with: found, at: .now, newPassword: { GeneratedInputs.draw() }) {
            guard try await leading.commit(step) else { return }
        }
    }

    /// Starts a drill's command, or writes its end. A command whose agent was unreachable is started again.
    private func advance(_ command: DrillCommand, of id: TrialID, in view: ClusterView, _ wakeup: Wakeup) async throws {
        guard let running = commands[id] else {
            guard let order = TrialCommand(command, of: id, in: view) else { return }
            startedCommands += 1
            let number = startedCommands
            let client = leading.client
            let task = Task<Void, Never> {
                do {
                    let end = try await order.run(as: client)
                    self.finishCommand(number, of: id, with: .success(end))
                } catch {
                    self.finishCommand(number, of: id, with: .failure(error))
                }
                wakeup.signal()
            }
            commands[id] = RunningCommand(number: number, task: task, result: nil)
            return
        }
        guard let result = running.result else { return }
        switch result {
        case .failure(let error):
            commands[id] = nil
            throw error
        case .success(let end):
            let leading = self.leading
            let step = TrialPlanner.afterCommand(end, of: id, in: view, at: .now, hide: { leading.hide($0, of: $1) })
            if let step { try await commit(step) }
        }
    }

    private func finishCommand(_ number: Int, of id: TrialID, with result: Result<TrialPlanner.CommandEnd, any Error>) {
        if commands[id]?.number == number { commands[id]?.result = result }
    }
}
