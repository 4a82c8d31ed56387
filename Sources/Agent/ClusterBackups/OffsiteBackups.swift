import AgentClient
import BackupBucket
import CloudModel
import Controllers
import EtcdClient
import LaunchModel
import LocalNode
import Waiting

/// # OffsiteBackups: a voter's part in the backups of the whole cluster
///
/// Every voter follows the `OffsiteStatus`. When a backup is due they take turns by an election, and the first makes it
/// (``ClusterBackup``). So no engine is needed, and a voter that dies is followed by another within its lease. A ``ClusterDrill``
/// takes the same turn, so no backup is pruned while it is being restored.
package struct OffsiteBackups: AgentService {
    /// The due time is computed again at least this often, because the wall clock may be set during a sleep.
    private static let longestSleepMilliseconds: Int64 = 600_000

    private let backup: ClusterBackup
    private var context: NodeContext { backup.volumes.context }

    /// Returns nil on any machine but a secure cluster's voter.
    package init?(volumes: NodeVolumes, files: NodeFiles) {
        guard volumes.context.configuration.trust?.machine.role == .voter else { return nil }
        backup = ClusterBackup(volumes: volumes, files: files)
    }

    package func run() async {
        let changes = Wakeup()
        let follower = StoreFollower(context.client, of: "the off-site backups", logger: context.logger)
        async let _: Void = follower.signal(changes, atChangesIn: .key(OffsiteStatus.key))
        await context.controllers.loop(.offsiteBackups, wakeup: changes, retries: .seconds(5) ... .seconds(30)).run {
            guard let stored = try await context.client.get(.key(OffsiteStatus.key)).first else { return .atChange }
            let status = try OffsiteStatus(json: stored.value)
            let untilDrill: Int64 = status.millisecondsUntilDrill(at: .now) ?? Int64.max
            let pause = min(status.millisecondsUntilDue(at: .now), untilDrill)
            guard pause == 0 else { return .after(.milliseconds(min(pause, Self.longestSleepMilliseconds))) }
            if try await awaitsHandover() { return .after(.seconds(5)) }
            try await takeTurn()
            return .after(.seconds(1))
        }
    }

    /// Whether this is the first machine of a restored cluster, and its cloud machine record is still missing. That record
    /// is written last. Backups wait for it, because an earlier one would become the newest and lack the cloud's records.
    private func awaitsHandover() async throws -> Bool {
        guard try await context.client.get(.key(CloudKeys.pool(Pool.ofVoters))).first != nil,
            try await context.client.get(.key(CloudKeys.creatorKey)).first != nil
        else { return false }
        return try await context.client.get(.key(CloudKeys.machine(context.configuration.nodeName))).first == nil
    }

    private func takeTurn() async throws {
        let keeper = try await context.client.keepLease(timeToLive: .seconds(30))
        defer { Task { try? await keeper.revoke(timeout: .seconds(2)) } }
        _ = try await context.client.campaign(
            OffsiteStatus.election, value: context.configuration.nodeName, under: keeper)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await backUpIfDue()
                try await drillIfDue()
            }
            group.addTask { _ = try await keeper.waitUntilLost() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func drillIfDue() async throws {
        guard let stored = try await context.client.get(.key(OffsiteStatus.key)).first else { return }
        let due = try OffsiteStatus(json: stored.value)
        guard due.millisecondsUntilDrill(at: .now) == 0 else { return }
        let result = try await ClusterDrill(backup: backup).run()
        if let problem = result.problem {
            context.logger.error("the cluster's drill has not passed", metadata: ["error": "\(problem.text)"])
        }
        try await context.client.changeOffsiteStatus { status in
            // An admin may have named another bucket meanwhile.
            guard status.to == due.to else { return }
            status.drillsAnswered = due.drillsAsked
            status.record(drill: result)
        }
    }

    /// Records that the cluster's backups have vanished from the bucket. The volumes' backups are in the same bucket, so
    /// this also asks their nodes to list them at once.
    private func noteLoss(of due: OffsiteStatus) async {
        guard let newest = due.time else { return }
        context.logger.error("the cluster's backups have vanished from the bucket")
        _ = try? await context.client.changeOffsiteStatus { status in
            guard status.to == due.to else { return }
            (status.loss, status.time) = (BackupLoss(newest: newest, noticedAt: .now), nil)
        }
        let stored = (try? await context.client.get(.prefix(Keys.agents)).kvs) ?? []
        var savers: [String: [InstanceID]] = [:]
        for entry in stored {
            guard case .assignment(let node, _) = StoreKey(key: entry.key),
                let assignment = try? Assignment(json: entry.value),
                assignment.component.backup?.isOffsite == true
            else { continue }
            savers[node, default: []].append(assignment.instance)
        }
        // Errors are ignored: a node that misses this request lists its backups within an hour anyway.
        _ = try? await within(.seconds(20)) { [savers, client = context.client] in
            await withTaskGroup(of: Void.self) { group in
                for (node, instances) in savers {
                    group.addTask {
                        try? await VolumeLink.open(.share, on: node, as: client) { link in
                            for instance in instances { try await link.send(VolumeCall(.listBackups, instance)) }
                        }
                    }
                }
            }
        }
    }

    private func backUpIfDue() async throws {
        let start = Timestamp.now
        guard let stored = try await context.client.get(.key(OffsiteStatus.key)).first,
            case let due = try OffsiteStatus(json: stored.value), due.millisecondsUntilDue(at: start) == 0
        else { return }
        var made: ClusterBackup.Made?
        var failure: String?
        do {
            try await backup.make(at: start, after: due.number) {
                await noteLoss(of: due)
            } done: {
                made = $0
            }
            context.logger.info("backed the cluster up", metadata: ["number": "\(made?.number ?? 0)"])
        } catch {
            try Task.checkCancellation()
            failure = (error as? BackupStatus.Failure).map { "\($0.step): \($0.detail)" } ?? "\(error)"
            context.logger.error("the cluster's backup failed", metadata: ["error": "\(failure ?? "")"])
        }
        try await context.client.changeOffsiteStatus { status in
            // An admin may have named another bucket meanwhile.
            guard status.to == due.to else { return }
            (status.answered, status.attemptedAt, status.failure) = (due.asked, start, failure)
            status.node = context.configuration.nodeName
            guard let made else { return }
            (status.number, status.time) = (made.number, start)
            status.missingFiles = made.missingFiles == 0 ? nil : made.missingFiles
        }
    }
}
