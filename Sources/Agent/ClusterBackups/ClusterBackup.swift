import BackupBucket
import Bundles
import Certificates
import CloudModel
import EtcdClient
import Foundation
import IngressModel
import Isolation
import LaunchModel
import LocalNode
import Release
import Trust

/// Makes one backup of the cluster: the store, the keys that open it, and the bundles of all kept revisions.
///
/// restic saves the folder `data` with `store.db`, `sealing-key.json` and `files/CLUSTER/DIGEST`. A restore reads them by these names.
struct ClusterBackup: Sendable {
    struct Made {
        var number: Int
        var missingFiles: Int
    }

    let volumes: NodeVolumes
    let files: NodeFiles

    private var context: NodeContext { volumes.context }
    private var client: EtcdClient { context.client }
    private var stage: String { "\(context.data.path)/offsite-stage" }

    /// - Parameters:
    ///   - last: the number of the last good backup.
    ///   - lost: is called if the bucket has neither that one nor a later one.
    ///   - done: is called when the backup is complete. Deleting the old ones may still fail.
    func make(at now: Timestamp, after last: Int?, lost: () async -> Void, done: (Made) -> Void) async throws {
        guard let kit = try await client.recoveryKit(), let access = kit.bucket else {
            throw OffsiteError("the cluster has no bucket; megam offsite set gives it one")
        }
        let (bucket, key) = (try Bucket(access), try kit.secret())
        let earlier = try await bucket.backups()
        defer { try? removeIfPresent(stage) }
        let (missing, sealing) = try await gather()
        let label = try await describe(at: now)

        let tag = BackupLabel.repository
        try await openRepository(in: bucket, with: kit) { repository in
            let listed = try await repository.snapshotsOrCreate()[tag] ?? []
            if let last, !earlier.contains(where: { $0.number >= last && listed.map(\.id).contains($0.snapshot) }) {
                await lost()
            }
            let time = BackupStatus.time(after: listed, at: now)
            try await repository.unlock()
            try await repository.save("data", in: stage, as: tag, at: time)
            try await repository.verify()
            let saved = try await repository.snapshots()[tag] ?? []
            guard let newest = saved.first, newest.time.milliseconds / 1_000 == time.milliseconds / 1_000 else {
                throw OffsiteError(
                    "the repository does not list the new backup first; does another cluster write to it?")
            }
            let name = BackupLabel.Name(number: max(earlier.last?.number ?? 0, last ?? 0) + 1, snapshot: newest.id)
            try await bucket.write(label, as: name, key: key)
            done(Made(number: name.number, missingFiles: missing))
            try await client.put(KeyExport.key, TrustJSON.bytes(of: sealing))

            let outdated = earlier.filter { !$0.isKept(beside: name.number) }
            for old in outdated { try await bucket.delete(label: old) }
            // This also deletes the snapshots of attempts that ended before they wrote their label.
            let kept = Set((earlier + [name]).filter { $0.isKept(beside: name.number) }.map(\.snapshot))
            let unnamed = saved.map(\.id).filter { !kept.contains($0) }
            guard !unnamed.isEmpty else { return }
            try await repository.forget(unnamed, prunes: name.number % BackupLabel.Name.period == 1)
        }
    }

    /// Opens the cluster's own repository for the duration of `body`.
    ///
    /// - Parameter timeoutMilliseconds: the limit of each run of restic; nil for that of a backup.
    func openRepository(
        in bucket: Bucket, with kit: RecoveryKit, timeoutMilliseconds: Int64? = nil,
        _ body: (Repository) async throws -> Void
    ) async throws {
        var place = BackupSpecification(schedule: "", to: kit.bucket?.to ?? "", password: "password")
        place.verify = 0
        if let timeoutMilliseconds { place.timeoutMilliseconds = timeoutMilliseconds }
        let tag = BackupLabel.repository
        let owner = Repository.Owner(
            instance: InstanceID(assembly: Names.ofStoreBackups, component: tag, index: 0), name: tag,
            secret: { _ in kit.recoveryKey })
        let stored = BucketRepository(tag, in: bucket)
        try await Repository.open(place, of: owner, under: ToolLimits(), on: volumes, files: stored, body)
    }

    /// Fills the stage. The store comes first, so that the keys and the bundles cover all that it names.
    private func gather() async throws -> (missingFiles: Int, KeyExport) {
        guard
            let cluster = try context.data.readCluster()?.id.addingPercentEncoding(
                withAllowedCharacters: .alphanumerics)
        else { throw AgentError("the node has no cluster yet") }
        let (data, storage) = ("\(stage)/data", "files/\(cluster)")
        try await blocking { [stage] in
            try removeIfPresent(stage)
            for folder in [stage, data, "\(data)/files", "\(data)/\(storage)"] {
                try makeDirectory(folder, mode: 0o700)
            }
        }
        try await client.saveSnapshot(as: "\(data)/store.db")
        let keys = try await client.ask(ExportKeysCall())
        guard let current = keys.last else { throw TrustRefusal.notReady }
        let revocations = try await client.trustRecords(Revocation.self, in: .prefix(TrustKeys.revoked))
        try SealingKeyFile(sealingKeys: keys, exported: Date(), revocations: revocations).write(
            to: "\(data)/sealing-key.json")
        var missing = 0
        var seen = try await UseSurvey(client: client, cluster: context.data.readCluster()?.id ?? "").named()
        var waiting = Array(seen)
        while let digest = waiting.popLast() {
            let own = "\(context.data.path)/\(storage)/\(digest)"
            // A lost bundle of an old revision must not cost the cluster its backups.
            let packed = try? await files.obtain(FileBundle(digest: digest, bytes: 0))
            try Task.checkCancellation()
            if packed == nil || link(own, "\(data)/\(storage)/\(digest)") != 0 { missing += 1 }
            guard let packed else { continue }
            waiting += try await blocking { try PartList.digests(in: packed) }.filter { seen.insert($0).inserted }
        }
        return (missing, KeyExport(keyID: current.id, time: Date()))
    }

    private func describe(at now: Timestamp) async throws -> BackupLabel {
        func stored<Value: Record>(_ key: String) async throws -> Value? {
            try await client.get(.key(key)).first.flatMap { try? Value(json: $0.value) }
        }
        var label = BackupLabel(
            time: now, release: Release.version, authority: try await client.trustState()?.trusted.pem ?? "")
        label.owner = try await stored(CloudKeys.owner)
        label.voters = try await stored(CloudKeys.pool(Pool.ofVoters))
        if let name = label.voters?.cloud { label.cloud = try await stored(CloudKeys.cloud(name)) }
        let publicAddress: PublicAddress? = try await stored(HostKeys.entrance)
        label.hasAccounts = try await client.get(.key(OffsiteStatus.accountsKey)).first != nil
        label.addresses = publicAddress?.addresses ?? []
        return label
    }
}
