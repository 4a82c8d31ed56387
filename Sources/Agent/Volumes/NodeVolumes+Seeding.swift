import AgentClient
import AgentCore
import ComponentFiles
import Glibc
import Isolation
import LaunchModel
import LocalNode
import Waiting

extension NodeVolumes: VolumeSeeding {
    /// A volume with the assignment's token has its content, and so has one that another instance of the order has filled.
    /// All content is gathered before the first volume is replaced, so a failure leaves them all as they were.
    package func seed(_ order: Preparation, owner: ComponentUser?, progress: PreparedRun.Progress) async throws {
        guard let seed = order.seed else { return }
        try await volumeTurns.withLock(order.volumes.map(store.path)) {
            if seed.undoes != nil {
                try await undo(order, by: seed)
            } else if order.key.instance.trial == nil {
                try await fill(order, from: seed, owner: owner, progress: progress)
            } else {
                try await fillCopy(order, from: seed, owner: owner, progress: progress)
            }
        }
    }

    private func undo(_ order: Preparation, by seed: VolumeSeed) async throws {
        for key in order.volumes where store.awaits(seed, key, under: order.key.token) {
            if let runner = runner(in: key) { throw AgentError("\(runner) still runs with \(key.id.name)") }
            let sharer = VolumeStore.Sharer(of: key, order.key.instance, order.component)
            try await blocking { [store, services] in
                try store.undo(key, by: seed, token: order.key.token, as: sharer, report: services.report)
            }
        }
    }

    private func fillCopy(
        _ order: Preparation, from seed: VolumeSeed, owner: ComponentUser?, progress: PreparedRun.Progress
    ) async throws {
        let home = context.data.path
        try await copyRestores.attempt(order.key.instance) {
            // Check the free space only while a volume is missing. Once all exist, their data is on the disk and would count
            // twice.
            if let needed = seed.neededBytes, order.volumes.contains(where: { store.find($0) == nil }) {
                try await blocking { try RestoreChecks.requireSpace(for: needed, at: home) }
            }
            try await fill(order, from: seed, owner: owner, progress: progress)
        }
    }

    private func fill(
        _ order: Preparation, from seed: VolumeSeed, owner: ComponentUser?, progress: PreparedRun.Progress
    )
        async throws
    {
        var staged: [(key: VolumeKey, folder: String, source: VolumeSeed.Source)] = []
        var sizes: [VolumeKey: FolderSize] = [:]
        let isCopy = order.key.instance.trial != nil
        do {
            for source in seed.sources {
                guard let key = order.volumes.first(where: { $0.id.name == source.volume }),
                    store.awaits(seed, key, under: order.key.token)
                else { continue }
                if let runner = runner(in: key) { throw AgentError("\(runner) still runs with \(source.volume)") }
                if let fetched = fetchedStage(of: source, for: key), access(fetched, F_OK) == 0 {
                    staged.append((key, fetched, source))
                    continue
                }
                let backup = source.backup ?? seed.backup
                let folder = source.upload.map { store.importFolder(key, $0) } ?? store.stage(key, VolumeStore.partial)
                staged.append((key, folder, source))
                let callsOut = source.isBackup && backup?.callsOut == true
                let limits = try await limits(
                    for: owner, of: order.organisation, granted: order.permissions ?? [], callsOut: callsOut)
                if try await !gather(source, backup, for: key, of: order, in: folder, under: limits, progress) {
                    staged.removeLast()
                    try await blocking { try removeIfPresent(folder) }
                } else if isCopy, let time = source.snapshot?.time {
                    sizes[key] = try await blocking {
                        try RestoreChecks.inspect(folder, of: source.volume, savedAt: time)
                    }
                    let unchecked = try await RestoreChecks.openDatabases(in: folder, of: source.volume, under: limits)
                    sizes[key]?.unchecked = unchecked.map { services.hide($0, order.key.instance, []) }
                }
            }
        } catch {
            for (_, folder, source) in staged where source.upload == nil {
                try? await blocking { [store] in try store.discard(folder) }
            }
            if error is CopyRestoreFailure { throw error }
            let reason = (error as? BackupStatus.Failure)?.detail ?? "\(error)"
            // The engine puts this after its own sentence on the failed restore.
            if isCopy { throw AgentError(reason) }
            throw AgentError(
                "its volumes cannot be filled: \(reason); \"megam volumes cancel \(order.key.instance)\" gives that up")
        }
        try Task.checkCancellation()
        try await blocking { [self, staged, sizes] in
            for (key, folder, source) in staged {
                let sharer = VolumeStore.Sharer(of: key, order.key.instance, order.component)
                let original = source.node.flatMap { node in
                    source.token.map { VolumeRecord.Original(node: node, token: $0) }
                }
                try store.replace(
                    key, by: folder, token: order.key.token, as: sharer, copyOf: original, restored: sizes[key],
                    filling: seed.filling(by: source, under: order.key.token), report: services.report)
            }
        }
    }

    /// Returns false for a volume that was added after the chosen backup.
    private func gather(
        _ source: VolumeSeed.Source, _ backup: BackupSpecification?, for key: VolumeKey, of order: Preparation,
        in folder: String, under limits: ToolLimits, _ progress: PreparedRun.Progress
    ) async throws -> Bool {
        if let id = source.upload {
            guard VolumeCall.isID(id), access(folder, F_OK) == 0 else { throw AgentError("the import is gone") }
            return true
        }
        _ = try await blocking { [store] in
            try removeIfPresent(folder)
            return try store.makeStage(key, VolumeStore.partial)
        }
        if source.isBackup, let backup {
            let saver = repositoryOwner(of: source, for: key, readBy: order.key.instance, of: order.organisation)
            guard try await restore(source, backup, of: saver, into: folder, under: limits, progress) else {
                return false
            }
        } else if let replay = source.replay {
            // Only the agent can enter the stage, and the run takes its files over.
            try makeDirectory("\(folder)/data", mode: 0o700)
            try replaceFile("\(folder)/data/\(VolumeSeed.Replay.file)", Array(replay.text.utf8), mode: 0o644)
        } else if let node = source.node {
            progress("copying volume \(source.volume) from \(node)")
            try await copy(key.id, from: node, into: folder, under: limits)
        } else {
            throw AgentError("this gulpd does not know the source of volume \(source.volume); upgrade it")
        }
        try await Tool(words: ["sync", "-f", folder]).run()
        return true
    }

    /// Only a trial copy restores the backups of another assembly.
    func repositoryOwner(
        of source: VolumeSeed.Source, for key: VolumeKey, readBy reader: InstanceID, of organisation: String?
    )
        -> Repository.Owner
    {
        if reader.trial != nil, let keeper = source.keeper { return owner(keeper, readBy: reader, of: organisation) }
        let saver = source.saver.flatMap { $0.assembly == key.id.instance.assembly ? $0 : nil } ?? key.id.instance
        return owner(saver, formerly: source.snapshot?.formerComponent)
    }

    func restore(
        _ source: VolumeSeed.Source, _ backup: BackupSpecification, of saver: Repository.Owner, into folder: String,
        under limits: ToolLimits, _ progress: PreparedRun.Progress
    ) async throws -> Bool {
        let target = "\(folder)/restored"
        try limits.makeDirectory(target)
        let isFound = try await Repository.open(backup, of: saver, under: limits, on: self) { repository in
            guard let snapshot = try await repository.snapshot(for: source) else { return false }
            progress("restoring volume \(source.volume) from the backup of \(snapshot.time)")
            try await repository.restore(snapshot.id, into: target)
            return true
        }
        guard isFound else { return false }
        try await blocking {
            guard try ComponentFile(target).moveOut("data", to: "\(folder)/data") else {
                throw AgentError("the snapshot has no directory /data")
            }
            try removeIfPresent(target)
            // Device files are allowed here: only restic as root can restore one, and only if the saved volume had it.
            try limits.accept("\(folder)/data", allowsDevices: true)
        }
        return true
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

extension VolumeSeed.Source {
    fileprivate var isBackup: Bool { snapshot != nil || newest != nil }
}
