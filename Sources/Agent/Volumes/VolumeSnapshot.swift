import AgentCore
import ComponentFiles
import Glibc
import Isolation
import LaunchModel
import LocalNode
import RunModel
import Synchronization

/// An instance's volumes as they were at one moment, in stages beside them. docs/contributing/decisions/backups.md gives the reasons.
///
/// It tries three methods in turn: two passes between which nothing has changed, a pass while the runs are paused, and
/// SQLite's own backup for the databases that keep changing.
struct VolumeSnapshot {
    private struct Volume: Sendable {
        let key: VolumeKey
        var mirror: FolderMirror
        var pass: FolderMirror.Pass

        var unsettled: Set<String> { pass.changed.union(pass.concurrent) }
    }

    /// Lets a cancelled task end its pass, which runs on a thread of its own.
    private final class Cancellation: Sendable {
        let isAsked = Atomic(false)
    }

    /// A folder beside a volume's data. A confined tool sees only one tree.
    private static let scratch = "sqlite-backup"
    private static let mostPauses = 3
    private static let mostNamed = 3

    private let node: NodeVolumes
    private let keys: [VolumeKey]
    private let limits: ToolLimits
    private let timeout: Duration
    /// Empty if restic has to read the volumes themselves.
    private var volumes: [Volume] = []
    private var obstacle: String?
    /// The files that could not be copied as of the snapshot's moment.
    private var strays: [VolumeKey: Set<String>] = [:]

    init(of keys: [VolumeKey], on node: NodeVolumes, under limits: ToolLimits, timeout: Duration) {
        self.node = node
        self.keys = keys
        self.limits = limits
        self.timeout = timeout
    }

    /// Returns the folder whose `data` restic reads.
    func folder(of key: VolumeKey) -> String { volumes.isEmpty ? node.store.folder(key) : stage(key) }

    /// Whether the ctimes of a volume's files show nothing, because each backup changes them.
    func hasLinks(_ key: VolumeKey) -> Bool { volumes.contains { $0.key == key && $0.mirror.hasLinks } }

    /// Fills the stages. A backup of changing files is better than none, so it throws only at a cancellation.
    mutating func take() async throws {
        do {
            try await begin()
            if try await !settle() { try await saveDatabases() }
            for key in keys { try ComponentFile(stage(key)).setMode(0o711) }
        } catch {
            volumes = []
            await remove()
            try Task.checkCancellation()
            obstacle = "they could not be copied first (\(error))"
        }
    }

    /// Says after the upload why a volume's backup is not of one moment; nil if it is.
    func caveat(about key: VolumeKey) async -> String? {
        guard let volume = volumes.first(where: { $0.key == key }) else {
            return "its files were read one by one while they could change, because \(obstacle ?? "")"
        }
        if let named = strays[key], !named.isEmpty {
            return "\(Self.list(named)) changed while it was taken, and \(obstacle ?? "")"
        }
        do {
            let late = try await blocking { try volume.mirror.filesWritten(since: volume.pass.began) }
            guard !late.isEmpty else { return nil }
            return
                "\(Self.list(Set(late))) changed during the upload, and had no copy; free disk space, or back up again"
        } catch { return "its files could not be compared after the upload (\(error))" }
    }

    func remove() async {
        for key in keys {
            try? await blocking { [store = node.store, stage = stage(key)] in
                try removeIfPresent("\(store.folder(key))/\(Self.scratch)")
                try store.discard(stage)
            }
        }
    }

    private func stage(_ key: VolumeKey) -> String { node.store.stage(key, VolumeStore.mirror) }

    private mutating func begin() async throws {
        await remove()
        let (store, keys) = (node.store, keys)
        volumes = try await Self.interruptible { mayGoOn in
            try keys.map { key in
                let stage = try store.makeStage(key, VolumeStore.mirror)
                try makeDirectory("\(stage)/data", mode: 0o700)
                let (source, target) = (try ComponentFile(store.folder(key), "data"), try ComponentFile(stage, "data"))
                var mirror = FolderMirror(of: source, in: target) { bytes, isDatabase in
                    (try? RestoreChecks.leaves(isDatabase ? .full : .filling, after: bytes, at: stage)) == true
                }
                let pass = try mirror.update(while: mayGoOn)
                return Volume(key: key, mirror: mirror, pass: pass)
            }
        }
    }

    /// Makes a pass over all volumes. An interrupted pass leaves the stages half updated, and the next pass completes them.
    private mutating func update(until deadline: BootTime? = nil) async throws {
        let (former, isQuick) = (volumes, deadline != nil)
        let (updated, failure): ([Volume], (any Error)?) = try await Self.interruptible { mayGoOn in
            var all = former
            do {
                for index in all.indices {
                    all[index].pass = try all[index].mirror.update(isQuick: isQuick) {
                        mayGoOn() && deadline.map { BootTime.now < $0 } != false
                    }
                }
            } catch { return (all, error) }
            return (all, nil)
        }
        volumes = updated
        if let failure { throw failure }
    }

    /// Returns whether the stages show one moment.
    private mutating func settle() async throws -> Bool {
        for attempt in 0...Self.mostPauses {
            try await update()
            if volumes.allSatisfy(\.unsettled.isEmpty) { return true }
            guard attempt < Self.mostPauses else { break }
            guard let runs = pausableRuns else {
                obstacle = "a component with `primary`, `archive` or `before` is never paused"
                break
            }
            do {
                try await RunPause(node: node, runs: runs).during { try await update(until: .now + RunPause.limit) }
                if volumes.allSatisfy(\.pass.concurrent.isEmpty) { return true }
                obstacle = "a process outside the instance writes there"
            } catch let error as Tool.Failure where !error.errors.isEmpty {
                obstacle = "its processes could not be paused (\(error))"
            } catch is Tool.Failure, is FolderMirror.Interruption {
                try Task.checkCancellation()
                obstacle = "a pause of \(RunPause.limit.milliseconds / 1_000) s is too short for that much"
                try await update()
                break
            } catch let error as AgentError { obstacle = error.description }
        }
        return false
    }

    /// The runs that have the volumes; nil if one of them must not be paused.
    private var pausableRuns: [RunKey]? {
        let users: [Assignment] = keys.flatMap { node.users(of: $0.id) }
        let components = users.map(\.component)
        if components.contains(where: { $0.primary != nil || $0.archive != nil || $0.backup?.before != nil }) {
            return nil
        }
        return node.context.liveRuns.map(\.key).filter { run in users.contains { $0.instance == run.instance } }
    }

    /// Copies each database that keeps changing with SQLite's own backup, so that each copy is consistent in itself. If a
    /// single database is the only thing that changes, the whole snapshot is consistent too.
    private mutating func saveDatabases() async throws {
        var saved: [(key: VolumeKey, path: String)] = []
        for (index, volume) in volumes.enumerated() {
            for path in volume.mirror.databases.sorted() {
                guard !FolderMirror.files(of: path).isDisjoint(with: volume.unsettled) else { continue }
                do { volumes[index].mirror = try await saveDatabase(path, of: volumes[index]) } catch {
                    try Task.checkCancellation()
                    obstacle = "\(obstacle ?? ""); SQLite's own backup has failed too (\(error))"
                    continue
                }
                saved.append((volume.key, path))
            }
        }
        try await update()
        for volume in volumes {
            // A journal comes and goes, which changes its folder.
            let files = volume.pass.changed.union(volume.pass.concurrent.filter { $0 != "." && !$0.hasSuffix("/") })
            if !files.isEmpty { strays[volume.key] = files }
        }
        guard !saved.isEmpty, saved.count > 1 || !strays.isEmpty else { return }
        for (key, path) in saved { strays[key, default: []].insert(path) }
        obstacle = "\(obstacle ?? ""). Each database of SQLite is whole in itself"
    }

    private func saveDatabase(_ path: String, of volume: Volume) async throws -> FolderMirror {
        let (folder, stage) = (node.store.folder(volume.key), stage(volume.key))
        let scratch = "\(folder)/\(Self.scratch)"
        let bytes = Int64(try ComponentFile(stage, "data/\(path)").status.st_size)
        guard try RestoreChecks.leaves(.full, after: bytes, at: stage) else { throw AgentError("the disk lacks room") }
        try await blocking { try removeIfPresent(scratch) }
        try limits.makeDirectory(scratch)
        try await SQLiteTool(folder: folder, limits: limits, timeout: timeout)
            .backUp("data/\(path)", to: "\(Self.scratch)/copy")
        return try await blocking {
            var mirror = volume.mirror
            try mirror.settle(path, as: ComponentFile(scratch, "copy"))
            try removeIfPresent(scratch)
            return mirror
        }
    }

    private static func list(_ paths: Set<String>) -> String {
        let named = paths.sorted().prefix(mostNamed).map { $0.printable(limit: 80) }.joined(separator: ", ")
        return named + (paths.count > mostNamed ? " and \(paths.count - mostNamed) more" : "")
    }

    private static func interruptible<Value: Sendable>(
        _ work: @escaping @Sendable (_ mayGoOn: @escaping @Sendable () -> Bool) throws -> Value
    ) async throws -> Value {
        let cancellation = Cancellation()
        return try await withTaskCancellationHandler {
            try await blocking { try work { !cancellation.isAsked.load(ordering: .relaxed) } }
        } onCancel: {
            cancellation.isAsked.store(true, ordering: .relaxed)
        }
    }
}
