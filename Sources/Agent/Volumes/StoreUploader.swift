import Controllers
import EtcdClient
import Foundation
import Isolation
import LaunchModel
import LocalNode
import Logging
import SecretRedaction
import Waiting

/// Copies the newest of a member's scheduled backups to S3, by `--backup-to`.
struct StoreUploader: Sendable {
    private static let secretsName = Names.ofStoreBackups
    private static let tag = "store"
    private static let longestPauseSeconds = 60

    let node: NodeVolumes
    let settings: StoreUpload

    /// Uploads each new file until the task is cancelled.
    func run() async {
        var uploaded: String?
        let pause = Duration.seconds(max(1, min(settings.intervalSeconds, Self.longestPauseSeconds)))
        await node.context.controllers.loop(.storeUploads, retries: (pause * 2)...(pause * 16)).run {
            if let newest = try await blocking(newestFile), newest.name != uploaded {
                try await upload(newest.name, of: newest.time)
                node.context.logger.info("uploaded a backup", metadata: ["file": "\(newest.name)"])
                uploaded = newest.name
            }
            return .after(pause)
        }
    }

    /// A file gets such a name only when it is complete and checked.
    @Sendable private func newestFile() throws -> (name: String, time: Timestamp)? {
        if access(settings.directory, F_OK) != 0, errno == ENOENT { return nil }
        let names = try FileManager.default.contentsOfDirectory(atPath: settings.directory)
        let files: [(name: String, time: Timestamp)] = names.compactMap { name in
            var status = stat()
            guard name.hasPrefix("gulp-"), name.hasSuffix(".db"), stat("\(settings.directory)/\(name)", &status) == 0
            else { return nil }
            return (name, Timestamp(milliseconds: Int64(status.st_mtim.tv_sec) * 1_000))
        }
        return files.max { $0.time < $1.time }
    }

    private func upload(_ file: String, of time: Timestamp) async throws {
        var backup = BackupSpecification(schedule: "", to: settings.bucket, password: "password")
        backup.accessKey = "access-key"
        backup.secretKey = "secret-key"
        backup.keep = ["last": settings.keptCount]
        let owner = Repository.Owner(
            instance: InstanceID(assembly: Self.secretsName, component: Self.tag, index: 0),
            name: node.context.configuration.nodeName, secret: secret)
        try await Repository.open(backup, of: owner, under: ToolLimits(), on: node) { repository in
            let known = try await repository.snapshotsOrCreate()[Self.tag] ?? []
            try await repository.unlock()
            if !known.contains(where: { $0.time == time }) {
                try await repository.save(file, in: settings.directory, as: Self.tag, at: time)
            }
            try await repository.verify()
            if settings.keptCount > 0 { try await repository.prune([Self.tag]) }
        }
    }

    /// Only admins can use this name, so they may keep its secrets in any organisation.
    @Sendable private func secret(_ name: String) async throws -> String {
        guard let key = SecretID(assembly: Self.secretsName, name: name)?.recordKey,
            let stored = try await node.context.client.get(.key(key)).first,
            let record = try? SecretRecord(json: stored.value)
        else {
            throw AgentError("a secret is missing; write it with \"megam secrets set \(Self.secretsName) \(name)\"")
        }
        return record.value
    }
}
