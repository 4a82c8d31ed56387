import AgentCore
import ComponentFiles
import Glibc
import LaunchModel
import LocalNode

/// Counts the files of a backup without restic, for the drills. A failed count gives nil, and fails no backup.
extension BackupWorker {
    private func size(of key: VolumeKey) async -> FolderSize? { await size(in: node.store.folder(key)) }

    /// - Parameter folder: a volume's or a stage's, which has `data`.
    func size(in folder: String) async -> FolderSize? {
        try? await blocking { try FolderSize(counting: ComponentFile(folder, "data")) }
    }

    /// Returns the measure of a volume that was just saved.
    ///
    /// - Parameters:
    ///   - folder: the one that restic has read.
    ///   - isCopy: a command `before` has written its content.
    ///   - before: its size before the upload.
    func measure(_ key: VolumeKey, from folder: String, isCopy: Bool, before: FolderSize?, at time: Timestamp) async
        -> BackupMeasure?
    {
        guard let before, let after = await size(in: folder) else { return nil }
        let seconds = Timestamp(milliseconds: time.milliseconds / 1_000 * 1_000)
        var measure = BackupMeasure(time: seconds, saved: before.limited(to: after))
        if isCopy { measure.volume = await size(of: key) }
        return measure
    }

    /// Counts the instance's data that no backup covers. A command `before` may dump that into a saved volume.
    func unsavedSize() async -> FolderSize? {
        guard backup.before == nil else { return nil }
        let instance = assignment.instance
        var covered: Set<String> = []
        for volume in assignment.component.backedUpVolumes { covered.formUnion([volume.name, volume.copy ?? ""]) }
        var total = FolderSize()
        // Another component may save a shared volume.
        for volume in assignment.component.volumes ?? [] where !volume.isShared && volume.isReadOnly != true {
            if covered.contains(volume.name) { continue }
            guard let key = try? node.key(instance, volume.name), let found = await size(of: key) else { return nil }
            total.add(found)
        }
        let imageData = "\(node.context.data.folder(of: instance))/image-data"
        guard access(imageData, F_OK) == 0 else { return total }
        let ofImage: FolderSize? = try? await blocking { try FolderSize(counting: ComponentFile(imageData)) }
        guard let ofImage else { return nil }
        total.add(ofImage)
        return total
    }
}
