import BackupBucket
import Bundles
import CloudModel
import ComponentFiles
import Digests
import EtcdClient
import Foundation
import LaunchModel
import LocalNode
import Trust

/// Restores the cluster's newest backup into a folder, and checks all that `megam clusters restore` would read.
///
/// It starts nothing, because a second store with the same keys would be a second cluster.
struct ClusterDrill: Sendable {
    let backup: ClusterBackup

    private var context: NodeContext { backup.volumes.context }

    /// Returns the result, which has no secret. It throws only if it is cancelled.
    func run() async throws -> TrialSummary {
        let start = Timestamp.now
        var summary = TrialSummary(.checked, startedAt: start, endedAt: start)
        let stage = "\(context.data.path)/offsite-drill"
        do {
            try await restore(into: stage, &summary)
            summary.restored = try await blocking { try Self.check("\(stage)/data") }
        } catch let problem as TrialProblem {
            summary.outcome = problem.kind == .noBackup ? .skipped : .failed
            summary.problem = problem
        } catch let failure as CopyRestoreFailure {
            summary.outcome = .noRoom
            summary.problem = TrialProblem(.noRoom, "on \(context.configuration.nodeName), \(failure)")
        } catch {
            let reason: String = (error as? BackupStatus.Failure)?.detail ?? "\(error)"
            summary.outcome = .failed
            summary.problem = TrialProblem(.restoreFailed, "the cluster's backup cannot be restored: \(reason)")
        }
        try? await blocking { try removeIfPresent(stage) }
        try Task.checkCancellation()
        summary.endedAt = .now
        return summary
    }

    private func restore(into stage: String, _ summary: inout TrialSummary) async throws {
        guard let kit = try await context.client.recoveryKit(), let access = kit.bucket else {
            throw TrialProblem(.noBackup, "the cluster has no bucket; megam offsite set gives it one")
        }
        let bucket = try Bucket(access)
        guard let newest = try await bucket.backups().last else {
            let status = try await context.client.get(.key(OffsiteStatus.key)).first
            let hasHadBackup = status.flatMap { try? OffsiteStatus(json: $0.value) }?.number != nil
            throw TrialProblem(
                hasHadBackup ? .restoreFailed : .noBackup,
                "the bucket has no backup of the cluster; megam offsite run makes one")
        }
        summary.backupTime = try await bucket.label(newest, key: kit.secret()).time
        let home = context.data.path
        try await blocking {
            try removeIfPresent(stage)
            // Only the bundles are counted, because they are the largest part. The store's snapshot fits into the disk's
            // reserve.
            try RestoreChecks.requireSpace(for: ComponentFile.diskUse(of: "\(home)/files"), at: home)
            try makeDirectory(stage, mode: 0o700)
        }
        try await backup.openRepository(in: bucket, with: kit, timeoutMilliseconds: TrialLimits.workMilliseconds) {
            try await $0.restore(newest.snapshot, into: stage)
        }
    }

    /// Throws a `TrialProblem` for the first file that a restore would refuse. It blocks.
    static func check(_ data: String) throws -> FolderSize {
        func damage(_ subject: String) -> TrialProblem {
            TrialProblem(.truncated, "\(subject) in the cluster's backup is damaged; megam offsite run makes a new one")
        }
        guard (try? hasOwnDigest("\(data)/store.db")) == true else { throw damage("the store") }
        guard (try? SealingKeyFile(path: "\(data)/sealing-key.json")) != nil else { throw damage("the sealing key") }
        for cluster in try FileManager.default.contentsOfDirectory(atPath: "\(data)/files") {
            let storage = try OpenFile("\(data)/files/\(cluster)")
            try storage.forEachName { name in
                let packed = try PackedBundle(file: OpenFile(name, in: storage))
                guard packed.bundle.digest == name else { throw damage("the bundle \(name.prefix(12))") }
            }
        }
        return try FolderSize(counting: ComponentFile(data))
    }

    /// A snapshot of the store ends with the SHA-256 of all before it.
    private static func hasOwnDigest(_ path: String) throws -> Bool {
        let file = try OpenFile(path)
        let size: Int = try file.status().st_size
        let end = size - SHA256.digestBytes
        guard end > 0 else { return false }
        let hash = SHA256()
        for start in stride(from: 0, to: end, by: OpenFile.chunkBytes) {
            hash.add(try file.read(start..<min(end, start + OpenFile.chunkBytes)))
        }
        return try file.read(end..<size) == hash.finish()
    }
}
