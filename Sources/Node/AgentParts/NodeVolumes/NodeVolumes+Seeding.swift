import AgentCalls
import AgentCore
import ComponentFiles
import Glibc
import Isolation
import LaunchModel
import NodeKit

extension NodeVolumes {
    /// Gives volumes the content that their assignment names, unless they have it. No run of the instance is alive.
    ///
    /// A volume with the assignment's token has it, and so has one that another instance of the order has filled. All content is gathered before the first volume is replaced, so a
    /// failure leaves them all as they were.
    ///
    /// - Parameter owner: the user of the run.
    package func seed(_ order: Preparation, owner: ComponentUser?, progress: PreparedRun.Progress) async throws {
        guard let seed = order.seed else { return }
        try await VolumeTurns.shared.take(order.volumes.map(store.path)) {
            try await fill(order, from: seed, owner: owner, progress: progress)
        }
    }

    private func fill(
        _ order: Preparation, from seed: VolumeSeed, owner: ComponentUser?, progress: PreparedRun.Progress
    )
        async throws
    {
        var staged: [(key: VolumeKey, folder: String, isImport: Bool)] = []
        do {
            for source in seed.sources {
                guard let key = order.volumes.first(where: { $0.id.name == source.volume }),
                    case let token = store.find(key)?.token ?? 0, token != order.key.token,
                    token <= seed.groupSince ?? token
                else { continue }
                if let runner = runner(in: key) { throw AgentError("\(runner) still runs with \(source.volume)") }
                let backup = source.backup ?? seed.backup
                let folder = source.upload.map { store.importFolder(key, $0) } ?? store.stage(key, VolumeStore.partial)
                staged.append((key, folder, source.upload != nil))
                let callsOut = source.snapshot != nil && backup?.holder == nil
                let limits = try await limits(for: owner, granted: order.permissions ?? [], callsOut: callsOut)
                try await gather(source, backup, for: key, in: folder, under: limits, progress)
            }
        } catch {
            for (_, folder, isImport) in staged where !isImport { try? await blocking { try removeIfPresent(folder) } }
            let reason = (error as? BackupStatus.Failure)?.detail ?? "\(error)"
            throw AgentError(
                "its volumes cannot be filled: \(reason); \"megam volumes cancel \(order.key.instance)\" gives that up")
        }
        try Task.checkCancellation()
        try await blocking { [self, staged] in
            for (key, folder, _) in staged {
                let sharer = VolumeStore.Sharer(of: key, order.key.instance, order.component)
                try store.replace(key, by: folder, token: order.key.token, as: sharer, report: services.report)
            }
        }
    }

    private func gather(
        _ source: VolumeSeed.Source, _ backup: BackupSpecification?, for key: VolumeKey, in folder: String,
        under limits: ToolLimits, _ progress: PreparedRun.Progress
    ) async throws {
        if let id = source.upload {
            guard VolumeCall.isID(id), access(folder, F_OK) == 0 else { throw AgentError("the import is gone") }
            return
        }
        _ = try await blocking { [store] in
            try removeIfPresent(folder)
            return try store.makeStage(key, VolumeStore.partial)
        }
        if let snapshot = source.snapshot, let backup {
            progress("restoring volume \(source.volume) from the backup of \(snapshot.time)")
            let saver = source.saver.flatMap { $0.assembly == key.id.instance.assembly ? $0 : nil }
            try await restore(snapshot, backup, of: saver ?? key.id.instance, into: folder, under: limits)
        } else if let node = source.node {
            progress("copying volume \(source.volume) from \(node)")
            try await copy(key.id, from: node, into: folder, under: limits)
        } else {
            throw AgentError("this gulpd does not know the source of volume \(source.volume); upgrade it")
        }
        try await Tool(words: ["sync", "-f", folder]).run()
    }

    private func restore(
        _ snapshot: BackupStatus.Snapshot, _ backup: BackupSpecification, of instance: InstanceID, into folder: String,
        under limits: ToolLimits
    ) async throws {
        let target = "\(folder)/restored"
        try limits.makeDirectory(target)
        try await Repository.open(backup, of: owner(instance), under: limits, on: self) {
            try await $0.restore(snapshot.id, into: target)
        }
        try await blocking {
            guard try ComponentFile(target).moveOut("data", to: "\(folder)/data") else {
                throw AgentError("the snapshot has no directory /data")
            }
            try removeIfPresent(target)
            // Only root restores a device, and that is one which the volume has had.
            try limits.accept("\(folder)/data", allowsDevices: true)
        }
    }

    private func copy(_ volume: VolumeRecord.ID, from node: String, into folder: String, under limits: ToolLimits)
        async throws
    {
        var unpacking = try Unpacking(into: folder, under: limits)
        do {
            try await VolumeLink.open(.share, on: node, as: context.client) { link in
                let id = VolumeCall.newID()
                try await link.send(VolumeCall(.export, volume, name: id))
                try await link.read(export: id, of: volume) { try await unpacking.write($0) }
            }
            try await unpacking.finish()
        } catch {
            await unpacking.cancel()
            throw error
        }
    }
}
