import AgentCore
import Foundation
import LaunchModel
import NodeKit

/// Keeps the volumes' directories. All methods block.
///
/// A volume is `volumes/CLUSTER/INSTANCE.NAME/data`, and exists if that directory does. Its note is stored beside it,
/// because programs such as `initdb` want an empty directory.
struct VolumeStore: Sendable {
    let data: DataDirectory

    private struct Note: Record {
        var cluster: String
        var since: Timestamp
        var token: Int64
    }

    /// A volume gets this suffix before it is deleted, so that no run ever finds half of one.
    private static let deleted = "+deleted"

    private var root: String { "\(data.path)/volumes" }
    private func folder(_ key: VolumeKey) -> String { "\(root)/\(key.cluster)/\(key.id.instance).\(key.id.name)" }
    func path(_ key: VolumeKey) -> String { "\(folder(key))/data" }

    private var entries: [(cluster: String, name: String)] {
        func names(_ path: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }
        return names(root).flatMap { cluster in names("\(root)/\(cluster)").map { (cluster, $0) } }
    }

    /// Lists the volumes of all clusters.
    func findAll() -> [VolumeKey: VolumeRecord] {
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

    private func find(_ key: VolumeKey) -> VolumeRecord? {
        guard access(path(key), F_OK) == 0 || errno != ENOENT else { return nil }
        let note = (try? readSmallFile("\(folder(key))/note")).flatMap { try? Note(json: $0) }
        // A person may have moved the volume here from another cluster, whose tokens mean nothing to this one.
        return VolumeRecord(since: note?.since ?? .now, token: note?.cluster == key.cluster ? note?.token ?? 0 : 0)
    }

    /// Marks a volume as used under `token`. Returns nil if it does not exist and must not be created.
    func open(_ key: VolumeKey, token: Int64, mayCreate: Bool) throws(AgentError) -> VolumeRecord? {
        let found = find(key)
        guard found?.token != token, found != nil || mayCreate else { return found }
        let folders = [root, "\(root)/\(key.cluster)", folder(key)]
        for folder in folders { try makeDirectory(folder, mode: 0o711) }
        let note = Note(cluster: key.cluster, since: found?.since ?? .now, token: token)
        try replaceFile("\(folder(key))/note", note.json, isDurable: true)
        if found == nil {
            try makeDirectory(path(key), mode: 0o700)
            // A database syncs its own files, but not the directories above them.
            for folder in folders + [data.path] { try syncFile(folder) }
        }
        return VolumeRecord(since: note.since, token: token, bytes: found == nil ? 0 : nil)
    }

    func remove(_ key: VolumeKey) throws {
        let doomed = folder(key) + Self.deleted
        try removeIfPresent(doomed)
        guard rename(folder(key), doomed) == 0 else {
            if errno == ENOENT { return }
            throw AgentError(cannot: "rename", folder(key))
        }
        try syncFile("\(root)/\(key.cluster)")
        try removeIfPresent(doomed)
    }

    /// Completes the deletions that a kill has cut off.
    func finishRemovals() throws {
        for (cluster, name) in entries where name.hasSuffix(Self.deleted) {
            try removeIfPresent("\(root)/\(cluster)/\(name)")
        }
    }
}
