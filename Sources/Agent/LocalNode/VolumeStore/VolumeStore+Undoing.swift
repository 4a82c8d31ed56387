import AgentCore
import ComponentFiles
import LaunchModel

/// Gives volumes the content back that a restore or an import has displaced.
extension VolumeStore {
    /// Whether a volume has yet to follow a seed. Another instance of the same order may have filled a shared one.
    package func awaits(_ seed: VolumeSeed, _ key: VolumeKey, under token: Int64) -> Bool {
        let own: Int64 = find(key)?.token ?? 0
        return own != token && own <= seed.groupSince ?? own
    }

    /// Carries out a seed with ``VolumeSeed/undoes`` for one volume. The content that it displaces is kept in its turn.
    package func undo(_ key: VolumeKey, by seed: VolumeSeed, token: Int64, as sharer: Sharer?, report: Report) throws {
        var filling = VolumeRecord.Filling(order: seed.id ?? "", token: token)
        filling.undoes = seed.undoes
        // A kill may have come between the two renames.
        let present = find(key) ?? find(Self.displaced(key, under: token))
        let undone = present?.filling.flatMap { $0.order == seed.undoes ? $0 : nil }
        if let name = undone?.displaced {
            let kept = VolumeKey(cluster: key.cluster, .init(key.id.instance, name: name))
            guard find(kept) != nil else { throw AgentError("the former content, \(kept.id), was deleted") }
            try tellComponent(of: seed, in: folder(kept))
            filling.returned = name
            try replace(key, by: folder(kept), token: token, as: sharer, filling: filling, report: report)
            report(key, find(key))
            report(kept, nil)
        } else if seed.replay != nil, present?.token ?? .max > seed.undoesAfter ?? 0 {
            // The point-in-time restore displaced nothing here, because the instance came to this node during or after it.
            // So the volume is emptied, and the component copies the data from its other instances.
            try removeIfPresent(stage(key, Self.partial))
            let empty = try makeStage(key, Self.partial)
            try makeDirectory("\(empty)/data", mode: 0o700)
            try tellComponent(of: seed, in: empty)
            try replace(key, by: empty, token: token, as: sharer, filling: filling, report: report)
        } else if present != nil {
            try tellComponent(of: seed, in: folder(key))
            try keep(key, as: sharer, after: filling)
        }
    }

    /// A component with an archive may keep state outside its volumes, which has to go back with them.
    private func tellComponent(of seed: VolumeSeed, in folder: String) throws {
        guard let replay = seed.replay else { return }
        let text = "ID=\(replay.id)\nUNDOES=\(seed.undoes ?? "")\n"
        try ComponentFile(folder, "data").writeFile(VolumeSeed.Replay.undoFile, Array(text.utf8))
    }
}

extension VolumeSeed {
    /// Returns the note for a volume that gets its content from a source; nil for a move, which has nothing to undo.
    package func filling(by source: Source, under token: Int64) -> VolumeRecord.Filling? {
        guard let id, source.node == nil else { return nil }
        var filling = VolumeRecord.Filling(order: id, token: token)
        filling.backupTime = source.snapshot?.time
        return filling
    }
}
