import AgentCore
import Foundation
import LaunchModel
import Synchronization

/// Keeps the volumes' directories. All methods block.
///
/// A volume is `volumes/CLUSTER/INSTANCE.NAME/data`, and exists if that directory does. Its note is stored beside it,
/// because programs such as `initdb` want an empty directory. Content that is to replace it is gathered in a *stage*,
/// `INSTANCE.NAME+SUFFIX/data`.
package struct VolumeStore: Sendable {
    /// Gets a volume's record whenever it has changed; nil if the disk lacks the volume.
    package typealias Report = (VolumeKey, VolumeRecord?) -> Void

    private let data: DataDirectory

    package init(data: DataDirectory) { self.data = data }

    private struct Note: Record {
        var cluster: String
        var since: Timestamp
        var token: Int64
        var user: InstanceID?
        var copyOf: VolumeRecord.Original?
        var restored: FolderSize?
        var filling: VolumeRecord.Filling?
    }

    /// One of the instances that share a volume.
    package struct Sharer: Sendable {
        var instance: InstanceID
        var backsUp: Bool

        /// Returns nil unless the instance's component shares the volume.
        package init?(of key: VolumeKey, _ instance: InstanceID, _ component: ComponentSpecification) {
            guard component.volumes?.contains(where: { $0.name == key.id.name && $0.isShared }) == true else {
                return nil
            }
            self.instance = instance
            backsUp = component.backedUpVolumes(of: instance).contains { $0.name == key.id.name }
        }
    }

    /// A volume gets this suffix before it is deleted, so that no run ever finds half of one.
    private static let deleted = "+deleted"
    /// The start of the suffix of a stage that is not complete.
    package static let partial = "+partial-"
    /// The suffix of the stage that a backup reads. It has links to the volume's files.
    package static let mirror = partial + "moment"
    private static let imported = "+import-"
    /// Keeps the reports on a volume in the order of its changes.
    private static let changing = Mutex(())

    private var root: String { "\(data.path)/volumes" }
    package func folder(_ key: VolumeKey) -> String { "\(root)/\(key.cluster)/\(key.id.instance).\(key.id.name)" }
    package func path(_ key: VolumeKey) -> String { "\(folder(key))/data" }

    private var entries: [(cluster: String, name: String)] {
        func names(_ path: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }
        return names(root).flatMap { cluster in names("\(root)/\(cluster)").map { (cluster, $0) } }
    }

    /// Lists the volumes of all clusters.
    package func findAll() -> [VolumeKey: VolumeRecord] {
        var found: [VolumeKey: VolumeRecord] = [:]
        for (cluster, name) in entries {
            guard let dot = name.lastIndex(of: "."),
                let id = VolumeRecord.ID("\(name[..<dot]):\(name[dot...].dropFirst())")
            else { continue }
            let key = VolumeKey(cluster: cluster, id)
            found[key] = find(key)
        }
        return found
    }

    package func find(_ key: VolumeKey) -> VolumeRecord? {
        guard access(path(key), F_OK) == 0 || errno != ENOENT else { return nil }
        let note = (try? readSmallFile("\(folder(key))/note")).flatMap { try? Note(json: $0) }
        // A person may have moved the volume here from another cluster, whose tokens mean nothing to this one.
        let token = note?.cluster == key.cluster ? note?.token ?? 0 : 0
        var record = VolumeRecord(since: note?.since ?? .now, token: token)
        record.user = note?.user
        record.copyOf = note?.cluster == key.cluster ? note?.copyOf : nil
        record.restored = note?.restored
        record.filling = note?.cluster == key.cluster ? note?.filling : nil
        record.backups = (try? readSmallFile("\(folder(key))/backups")).flatMap { try? BackupStatus(json: $0) }
        return record
    }

    /// Marks a volume as used under `token`. Returns nil if it does not exist and must not be created.
    ///
    /// A shared volume keeps the highest token of its users.
    package func open(_ key: VolumeKey, token: Int64, as sharer: Sharer? = nil, mayCreate: Bool, report: Report) throws
        -> VolumeRecord?
    {
        try Self.changing.withLock { _ in
            let record = try open(key, token: token, as: sharer, mayCreate: mayCreate)
            report(key, record)
            return record
        }
    }

    private func open(_ key: VolumeKey, token: Int64, as sharer: Sharer?, mayCreate: Bool) throws(AgentError)
        -> VolumeRecord?
    {
        guard case let found = find(key), found != nil || mayCreate else { return nil }
        let isMarked = found?.token == token && found?.user == sharer?.instance
        if isMarked || (sharer != nil && found?.user != nil && found?.token ?? 0 > token) { return found }
        let folders = [root, "\(root)/\(key.cluster)", folder(key)]
        for folder in folders { try makeDirectory(folder, mode: 0o711) }
        let note = Note(
            cluster: key.cluster, since: found?.since ?? .now, token: token, user: sharer?.instance,
            copyOf: found?.copyOf, restored: found?.restored, filling: found?.filling)
        try replaceFile("\(folder(key))/note", note.json, isDurable: true)
        if found == nil {
            try makeDirectory(path(key), mode: 0o700)
            // A database syncs its own files, but not the directories above them.
            for folder in folders + [data.path] { try syncFile(folder) }
        }
        if found?.token != token, sharer?.backsUp != false { handOver(found?.backups, in: folder(key)) }
        var record = find(key)
        record?.bytes = found == nil ? 0 : nil
        return record
    }

    /// Passes a backup status on to the volume's next assignment. If the disk is too full to save it, the repository is read
    /// again all the same.
    private func handOver(_ status: BackupStatus?, in folder: String) {
        unlink("\(folder)/backups")
        if let status { try? replaceFile("\(folder)/backups", status.handedOver(at: .now).json, isDurable: true) }
    }

    package func remove(_ key: VolumeKey) throws {
        // A former volume of this name may have left a tree that is too deep to delete.
        let doomed = "\(root)/\(key.cluster)/\(randomHexName())\(Self.deleted)"
        try removeImports(of: key)
        let failure = Self.changing.withLock { _ in rename(folder(key), doomed) == 0 ? 0 : errno }
        guard failure == 0 else {
            if failure == ENOENT { return }
            throw AgentError(cannot: "rename", folder(key), failure)
        }
        try syncFile("\(root)/\(key.cluster)")
        try removeIfPresent(doomed)
    }

    /// Deletes a stage. It loses its name first, so that nobody takes the rest of it for the whole.
    package func discard(_ stage: String) throws {
        let doomed = "\(stage)-\(randomHexName())\(Self.deleted)"
        guard rename(stage, doomed) == 0 || errno == ENOENT else { throw AgentError(cannot: "rename", stage) }
        try removeIfPresent(doomed)
    }

    /// Marks the stages that a kill has cut off for ``finishRemovals()``. Call it before any new one begins.
    package func abandonStages() {
        for (cluster, name) in entries where name.contains(Self.partial) && !name.hasSuffix(Self.deleted) {
            rename("\(root)/\(cluster)/\(name)", "\(root)/\(cluster)/\(UInt64.random(in: 0 ... .max))\(Self.deleted)")
        }
    }

    /// Completes the deletions that a kill has cut off.
    package func finishRemovals() throws {
        var failure: (any Error)?
        for (cluster, name) in entries where name.hasSuffix(Self.deleted) {
            do { try removeIfPresent("\(root)/\(cluster)/\(name)") } catch { failure = error }
        }
        if let failure { throw failure }
    }
}

// MARK: Backups, imports and moves

extension VolumeStore {
    private struct Loan: Record {
        var node: String
        var token: Int64
    }

    /// Saves the status of a volume's backups, unless another assignment has the volume by now.
    package func save(_ status: BackupStatus, of key: VolumeKey, token: Int64, report: Report) throws {
        try Self.changing.withLock { _ in
            guard var record = find(key), record.isOpened(under: token) else { return }
            record.backups = status
            // A full disk must not hide a backup, or its failure.
            defer { report(key, record) }
            try replaceFile("\(folder(key))/backups", status.json, isDurable: true)
        }
    }

    /// Lets another node copy a volume, until a new assignment uses it here.
    package func lend(_ key: VolumeKey, to node: String) throws(AgentError) {
        guard let token = find(key)?.token else { throw AgentError("its disk lacks the volume \(key.id)") }
        try replaceFile("\(folder(key))/loan", Loan(node: node, token: token).json, isDurable: true)
    }

    /// Returns the node that may copy a volume.
    package func borrower(of key: VolumeKey) -> String? {
        let loan = (try? readSmallFile("\(folder(key))/loan")).flatMap { try? Loan(json: $0) }
        return loan?.token == find(key)?.token ? loan?.node : nil
    }

    package func stage(_ key: VolumeKey, _ suffix: String) -> String { folder(key) + suffix }
    package func importFolder(_ key: VolumeKey, _ id: String) -> String { stage(key, Self.imported + id) }

    /// Makes a stage that only the agent can enter, and returns its path.
    package func makeStage(_ key: VolumeKey, _ suffix: String) throws(AgentError) -> String {
        for folder in [root, "\(root)/\(key.cluster)"] { try makeDirectory(folder, mode: 0o711) }
        try makeDirectory(stage(key, suffix), mode: 0o700)
        return stage(key, suffix)
    }

    /// Makes a complete stage the volume's one waiting import.
    package func keepImport(_ staged: String, of key: VolumeKey, as id: String) throws {
        try removeImports(of: key)
        guard rename(staged, importFolder(key, id)) == 0 else { throw AgentError(cannot: "rename", staged) }
        try syncFile("\(root)/\(key.cluster)")
    }

    private func removeImports(of key: VolumeKey) throws {
        for (cluster, name) in entries where "\(root)/\(cluster)/\(name)".hasPrefix(importFolder(key, "")) {
            try removeIfPresent("\(root)/\(cluster)/\(name)")
        }
    }

    /// Puts a complete stage in a volume's place, as used under `token`. The former content becomes the volume
    /// `NAME-replaced-TOKEN`.
    package func replace(
        _ key: VolumeKey, by staged: String, token: Int64, as sharer: Sharer? = nil,
        copyOf original: VolumeRecord.Original? = nil, restored: FolderSize? = nil,
        filling: VolumeRecord.Filling? = nil, report: Report
    )
        throws
    {
        let former = Self.displaced(key, under: token)
        try Self.changing.withLock { _ in
            // A kill may have come between the two renames.
            let present = find(key) ?? find(former)
            var note = Note(
                cluster: key.cluster, since: .now, token: token, user: sharer?.instance, copyOf: original,
                restored: restored, filling: filling)
            note.filling?.displaced = present == nil ? nil : former.id.name
            try replaceFile("\(staged)/note", note.json, isDurable: true)
            handOver(present?.backups, in: staged)
            guard chmod(staged, 0o711) == 0 else { throw AgentError(cannot: "set the rights of", staged) }
            guard rename(folder(key), folder(former)) == 0 || errno == ENOENT else {
                throw AgentError(cannot: "rename", folder(key))
            }
            guard rename(staged, folder(key)) == 0 else { throw AgentError(cannot: "rename", staged) }
            handOver(nil, in: folder(former))
            if present != nil { report(former, find(former)) }
        }
        for folder in ["\(root)/\(key.cluster)", root, data.path] { try syncFile(folder) }
    }

    /// Returns the name under which an assignment keeps the content that it replaces.
    static func displaced(_ key: VolumeKey, under token: Int64) -> VolumeKey {
        VolumeKey(cluster: key.cluster, .init(key.id.instance, name: "\(key.id.name.prefix(32))-replaced-\(token)"))
    }

    /// Notes that an order has left a volume's content as it is.
    func keep(_ key: VolumeKey, as sharer: Sharer?, after filling: VolumeRecord.Filling) throws {
        try Self.changing.withLock { _ in
            guard let found = find(key) else { return }
            let note = Note(
                cluster: key.cluster, since: found.since, token: filling.token, user: sharer?.instance, filling: filling
            )
            handOver(found.backups, in: folder(key))
            try replaceFile("\(folder(key))/note", note.json, isDurable: true)
        }
    }
}
