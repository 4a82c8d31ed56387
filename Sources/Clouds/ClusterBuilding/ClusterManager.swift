import CloudModel
import ClusterPlanning
import Controllers
import EtcdClient
import Foundation
import LaunchModel
import Logging
import Waiting

/// Creates and destroys the clusters that a platform's admins order. It runs beside the leading engine.
///
/// It keeps nothing of its own, and compares a record's revision when it writes. So a new leader goes on from the
/// record, and a former one stops at its next step. Without orders it only holds a watch.
package struct ClusterManager: Sendable {
    private static let blockedPause = Duration.seconds(60)

    private let client: EtcdClient
    private let controllers: ControllerBoard
    private let packages: String
    private let logger: Logger

    /// Works for one leadership, until its task is cancelled.
    ///
    /// - Parameter packages: the folder from which this engine serves its own machines.
    package static func run(_ client: EtcdClient, controllers: ControllerBoard, packages: String, logger: Logger) async
    {
        let manager = ClusterManager(client: client, controllers: controllers, packages: packages, logger: logger)
        var workers: [String: (workName: String, task: Task<Void, Never>)] = [:]
        let records = KeyRange.prefix(CloudKeys.clusterRecords)
        try? await StoreFollower(client, of: "the clusters", logger: logger).run { read in
            let tasks = Dictionary(uniqueKeysWithValues: try await read.keys(in: records).compactMap(workName))
            for (key, worker) in workers where tasks[key] != worker.workName {
                worker.task.cancel()
                await worker.task.value
                workers[key] = nil
            }
            for (key, workName) in tasks where workers[key] == nil {
                workers[key] = (workName, Task { await manager.work(on: key) })
            }
            return [records]
        } events: { _ in
            throw StoreFollower.Signal.readAgain
        }
        for worker in workers.values { worker.task.cancel() }
        for worker in workers.values { await worker.task.value }
    }

    /// Names the work that a record asks for. An order to destroy changes the name, which interrupts a creation.
    private static func workName(_ stored: KeyValue) -> (key: String, workName: String)? {
        guard let record = try? ClusterRecord(json: stored.value), !record.step.isFinal else { return nil }
        return (stored.keyText, "\(record.owner.id) \(record.isDestroyOrdered)")
    }

    private func work(on key: String) async {
        // The unit gives the engine a temporary folder of its own.
        let folder = FileManager.default.temporaryDirectory.path + "/megam-cluster-\(UUID())"
        let shell = SecureShell(folder: folder, environment: ProcessInfo.processInfo.environment)
        defer { shell.removeFiles() }
        let report = controllers.reporter(for: .clusters)
        await ControlLoop(to: ControllerKind.clusters.task, logger: logger, report: report).run {
            // An attempt takes minutes, so report the controller as healthy after each step. Otherwise an earlier failure
            // would show until the attempt ends.
            var hasStepped = false
            do {
                let isDone = try await attempt(key, shell) {
                    hasStepped = true
                    report(.fine)
                }
                return isDone ? .stop : .after(Self.blockedPause)
            } catch  where hasStepped && !Task.isCancelled {
                logger.info("the work on a cluster goes on from its last step", metadata: ["reason": "\(error)"])
                return .after(.seconds(1))
            }
        }
    }

    /// Returns false if the work is blocked.
    private func attempt(_ key: String, _ shell: SecureShell, onStep: @escaping () -> Void) async throws -> Bool {
        guard let stored = try await client.get(.key(key)).first else { return true }
        var record = try ClusterRecord(json: stored.value)
        record.founderStep = nil
        let writer = ClusterRecordWriter(record, at: key, revision: stored.modRevision, by: client)
        let (steps, feed) = AsyncStream<String>.makeStream(bufferingPolicy: .bufferingNewest(1))
        var shell = shell
        shell.onNews = { _, news in
            if case .step(let text) = news { feed.yield(text) }
        }
        async let _: Void = writer.noteFounderSteps(steps)
        func save(_ next: ClusterRecord) async throws {
            try await writer.save(next)
            record = next
            onStep()
            let summary = ClusterSummary(next)
            logger.info(
                "cluster \(next.name): \(summary.doing)", metadata: summary.message.map { ["problem": "\($0)"] })
        }
        let secrets = try await client.get(.key(CloudKeys.credentials(record.cloud.name))).first
        let credentials = try secrets.map { try CloudCredentials(json: $0.value) } ?? CloudCredentials()
        do {
            var builder = try ClusterBuilder(record, credentials: credentials, shell: shell)
            builder.standardPackages = packages
            builder.warnsOfUnsignedPackages = true
            return try await builder.run(record, save: save) { _ in }.blocker == nil
        } catch let problem as BuildProblem {
            try Task.checkCancellation()
            var blocked = record
            blocked.blocker = problem
            if blocked != record { try await save(blocked) }
            return false
        }
    }
}
