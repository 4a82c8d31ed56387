import CloudOperations
import Deployments
import EtcdClient
import Foundation
import LaunchModel
import Operations
import Waiting

@testable import AssemblySources
@testable import StoreSimulation

/// Gives people's commands, each from a process of its own, by the calls that `megam` makes.
final class People: SingleThreaded, @unchecked Sendable {
    /// A command whose answer is lost may still take effect this much later.
    static let longestCommit = Microseconds.seconds(15)
    /// A person interrupts a command that takes longer.
    private static let patience = Duration.seconds(60)

    private unowned let world: World
    /// The release of each deployment, by its token.
    private(set) var releases: [String: Release] = [:]
    private(set) var openCommands = 0

    init(in world: World) { self.world = world }

    func perform(_ step: Step) {
        if step.verb == .watch { return world.checks.watch(step.application, for: step.duration) }
        let end = world.now + step.duration
        command(step.action) { [self] store in
            world.checks.willOrder(step)
            defer { world.checks.willOrder(step) }
            try await call(step, store)
        } then: { [self] isAnswered in
            guard step.duration > 0 else { return }
            // An unanswered command may still commit. Delay its undoing until that is impossible, or the command could take
            // effect after it.
            let earliest = isAnswered ? 0 : Self.longestCommit
            openCommands += 1
            world.scheduler.schedule(after: max(earliest, end - world.now)) { [self] in
                openCommands -= 1
                undo(step)
            }
        }
    }

    /// Ends a drain or a stop.
    private func undo(_ step: Step) {
        command("the end of \(step.action)") { [self] store in
            if step.verb == .stop {
                world.checks.willOrder(step)
                _ = try await store.start(step.application.rawValue)
            } else {
                try await store.endDrain(of: step.machines[0])
            }
        } then: { [self] isAnswered in
            if !isAnswered { undo(step) }
        }
    }

    private func command(
        _ text: String, _ body: @escaping @Sendable (LaunchStore) async throws -> Void,
        then goOn: @escaping @Sendable (_ isAnswered: Bool) -> Void
    ) {
        openCommands += 1
        world.spawn("megam", on: world.laptop) { [self] process, _ in
            let client = try EtcdClient(endpoints: world.endpoints)
            do {
                let isAnswered = try await within(Self.patience) { try await body(LaunchStore(client: client)) } != nil
                guard isAnswered else { throw CancellationError() }
                world.timeline.count(.commandsDone)
                world.timeline.note("person", "\(text): done")
                goOn(true)
            } catch {
                world.timeline.count(.commandsRefused)
                world.timeline.note("person", "\(text): \(error)")
                goOn((error as? OperationError)?.kind ?? .unreachable != .unreachable)
            }
            openCommands -= 1
            process.isAlive = false
        }
    }

    private func call(_ step: Step, _ store: LaunchStore) async throws {
        switch step.verb {
        case .deploy: try await deploy(step.application, step.flaw, store)
        case .scale: _ = try await store.scale(step.application.rawValue, to: [Application.componentName: step.number])
        case .rollBack: _ = try await store.rollBack(step.application.rawValue)
        case .restart: _ = try await store.restart(step.application.rawValue, components: [])
        case .stop: _ = try await store.stop(step.application.rawValue)
        case .destroy: _ = try await store.destroy(step.application.rawValue)
        case .destroyVolumes: _ = try await store.destroy(step.application.rawValue, withVolumes: true)
        case .backUp: _ = try await store.backUp(Application.files.instance(0))
        case .restore: _ = try await store.restore(Application.files.instance(0), from: nil, to: nil)
        case .cancelRestore: _ = try await store.cancelSeed(of: Application.files.instance(0))
        case .undoRestore: _ = try await store.undoRestore(of: Application.files.instance(0))
        case .move: _ = try await store.moveWithData(step.application.instance(0), to: nil)
        case .drain: _ = try await store.drain(step.machines[0])
        case .drainData: _ = try await store.drain(step.machines[0], withData: true)
        case .reboot, .rebootAll:
            var order = RebootOrder()
            if step.verb == .rebootAll { order.all = true } else { order.nodes = step.machines }
            _ = try await CloudStore(store, environment: [:]).reboot(order)
        case .upgrade: try await upgrade(to: Int(step.time / 1_000), store)
        case .secure: try await admitMachines(store)
        case .drill: _ = try await store.orderDrill(of: Application.files.rawValue, command: nil, keepsFailed: false)
        case .rehearse: try await deploy(.files, step.flaw, rehearses: true, store)
        case .pool: try await changePool(store) { $0.minimum = step.number }
        case .replacePool: try await changePool(store) { $0.labels = ["changed-at": "\(step.time)"] }
        default: preconditionFailure("\(step.verb) is no command")
        }
    }

    private func deploy(_ application: Application, _ flaw: Release.Flaw, rehearses: Bool? = nil, _ store: LaunchStore)
        async throws
    {
        let release = Release(version: releases.count + 1, flaw: flaw)
        let token = "release-\(release.version)"
        releases[token] = release
        let excerpt = Excerpt(
            fileName: "\(application.rawValue).yaml", content: Data(application.file(for: release).utf8))
        var order = DeploymentOrder(RevisionOrder(excerpt: excerpt))
        order.rehearses = rehearses
        _ = try await store.submitDeployment(
            order, of: application.rawValue, in: Ownership.standard, source: Deployment.Source(.folder), token: token,
            prepare: {})
    }
}
