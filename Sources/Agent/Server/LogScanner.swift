import AgentAPI
import AgentCore
import Foundation
import Glibc
import LaunchModel
import LocalNode
import Logging

/// Finds the new lines of all instances on the node, also in kept directories.
///
/// An idle instance costs three calls of `stat` in two seconds. It needs no descriptor and no inotify watch, both of
/// which are limited.
///
/// Sendable because its only user, one call of `LogCollection`, scans on one serial queue.
final class LogScanner: @unchecked Sendable {
    struct Scan {
        var response = Megam_CollectResponse()
        /// The instances that have lines in this response, or that it had no space for.
        var unfinished: Set<InstanceID> = []
        /// Whether the next scan should follow at once.
        var hasMore = false
    }

    private final class Entry {
        var cursor: InstanceLog.Cursor?
        var folders: [String] = []
        var runs: [RunKey: String] = [:]
        var folderStamps = FileStamps()
        var logStamps = FileStamps()
        var due = ContinuousClock.now
        var hasFailed = false
    }

    private static let responseBytes = 512 << 10
    /// An instance that wrote this much since the last look is read at every scan, before its log can rotate.
    private static let busyBytes = 16 << 10

    private let data: DataDirectory
    private let cluster: ClusterNote
    private let origin: String
    private let logger: Logger
    private var entries: [InstanceID: Entry] = [:]
    private var listStamps = FileStamps()

    init(_ data: DataDirectory, cluster: ClusterNote, places: [Megam_LogPlace], logger: Logger) {
        self.data = data
        self.cluster = cluster
        self.logger = logger
        origin = "\(data.identity).\(cluster.id)"
        for place in places {
            guard let (instance, cursor) = place.parsed else { continue }
            let entry = Entry()
            if place.origin.isEmpty || place.origin == origin { entry.cursor = cursor }
            entries[instance] = entry
        }
    }

    /// Reads the instances that are due or `urgent`. It blocks.
    func scan(urgent: Set<InstanceID>) -> Scan {
        var scan = Scan()
        if listStamps.mayHaveChanged {
            do { scan.response.gone = try listFolders().map(\.description) } catch { listStamps = FileStamps() }
        }
        let now = ContinuousClock.now
        for instance in urgent { entries[instance]?.due = now - .seconds(3_600) }
        var room = Self.responseBytes
        for (instance, entry) in entries.lazy.filter({ $0.value.due <= now }).sorted(by: { $0.1.due < $1.1.due }) {
            guard room > 0 else {
                scan.unfinished.insert(instance)
                continue
            }
            entry.due = now + .seconds(2)
            do {
                let hasOtherRuns = entry.folderStamps.mayHaveChanged
                guard hasOtherRuns || entry.logStamps.mayHaveChanged else { continue }
                if hasOtherRuns { try listRuns(of: instance, entry) }
                let bytes = try read(instance, entry, room: room, into: &scan)
                room -= bytes
                entry.due = now + (room <= 0 || bytes >= Self.busyBytes ? .zero : .milliseconds(700))
                entry.hasFailed = false
            } catch {
                // A single failure is ordinary: the directory was deleted or moved during the read.
                let metadata: Logger.Metadata = ["instance": "\(instance)", "error": "\(error)"]
                logger.log(level: entry.hasFailed ? .warning : .debug, "cannot collect a log", metadata: metadata)
                if entry.hasFailed { entry.due = now + .seconds(60) }
                entry.hasFailed = true
                entry.folderStamps = FileStamps()
            }
        }
        scan.hasMore = room <= 0
        return scan
    }

    /// Finds the directories of all instances, and returns the instances that have none any more.
    private func listFolders() throws -> [InstanceID] {
        listStamps = FileStamps([data.runs, data.keptDirectories])
        var folders: [InstanceID: [String]] = [:]
        // Directories move from runs/ to kept/, so this order misses none.
        for instance in try names(in: data.runs).compactMap({ InstanceID($0) }) {
            folders[instance] = [data.folder(of: instance)]
        }
        for id in try names(in: data.keptDirectories).compactMap({ KeptDirectory.ID($0) }) {
            folders[id.instance, default: []].append(data.keptDirectory(id))
        }
        for (instance, paths) in folders where entries[instance]?.folders != paths {
            let entry = Entry()
            (entry.cursor, entry.folders) = (entries[instance]?.cursor, paths)
            entries[instance] = entry
        }
        let gone = entries.keys.filter { folders[$0] == nil }
        for instance in gone { entries[instance] = nil }
        return gone
    }

    private func listRuns(of instance: InstanceID, _ entry: Entry) throws {
        entry.folderStamps = FileStamps(entry.folders)
        entry.runs = [:]
        var newestToken = Int64.max
        for folder in entry.folders {
            guard let record = data.record(at: "\(folder)/state"), record.cluster ?? cluster.first == cluster.id
            else { continue }
            if folder == data.folder(of: instance) { newestToken = record.token }
            for name in try names(in: folder) {
                guard let key = RunKey(instance, directoryName: name), key.token <= newestToken else { continue }
                entry.runs[key] = "\(folder)/\(name)"
            }
        }
        // Tokens go back when the store is restored from a snapshot.
        if let cursor = entry.cursor, cursor.token > newestToken {
            entry.cursor = .init(RunKey(instance, token: newestToken, attempt: 1))
        }
    }

    /// Adds an instance's new lines to the scan until they fill `room`, and returns their size.
    private func read(_ instance: InstanceID, _ entry: Entry, room: Int, into scan: inout Scan) throws -> Int {
        guard let oldest = entry.runs.keys.min(), let newest = entry.runs.max(by: { $0.key < $1.key })?.value else {
            entry.logStamps = FileStamps([])
            return 0
        }
        let base = try names(in: newest).compactMap { $0.hasPrefix("log.") ? Int64($0.dropFirst(4)) : nil }.max()
        entry.logStamps = FileStamps([newest, "\(newest)/log.\(base ?? 0)"])
        let log = InstanceLog(data: data, instance: instance, paths: entry.runs)
        var bytes = 0
        while bytes < room, let step = try log.read(from: entry.cursor ?? .init(oldest)) {
            entry.cursor = step.cursor
            if let run = step.run, !step.lines.isEmpty {
                var batch = Megam_LogBatch()
                batch.end.instance = instance.description
                batch.end.cursor = String(decoding: step.cursor.bytes, as: UTF8.self)
                batch.end.origin = origin
                (batch.token, batch.attempt, batch.lines) = (run.token, Int64(run.attempt), step.lines)
                scan.response.batches.append(batch)
                scan.unfinished.insert(instance)
                bytes += step.lines.reduce(0) { $0 + $1.text.count + 16 }
            }
            if step.isAtEnd { return bytes }
        }
        entry.logStamps = FileStamps()
        return bytes
    }

    private func names(in folder: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: folder)
    }
}

/// Tells whether files or directories have changed since it was made.
private struct FileStamps {
    private typealias Stamp = (seconds: Int, nanoseconds: Int, size: Int)
    /// nil if a change cannot be ruled out.
    private var stamps: [(path: String, stamp: Stamp)]?

    init() {}

    init(_ paths: [String]) {
        let found = paths.map { (path: $0, stamp: Self.stamp($0)) }
        // File times are coarse, so a second change right after the first may leave the time as it is.
        let now = time(nil)
        if !found.contains(where: { (now - 1...now + 1).contains($0.stamp.seconds) }) { stamps = found }
    }

    var mayHaveChanged: Bool { stamps?.contains { Self.stamp($0.path) != $0.stamp } ?? true }

    private static func stamp(_ path: String) -> Stamp {
        var status = stat()
        guard stat(path, &status) == 0 else { return (0, 0, 0) }
        return (status.st_mtim.tv_sec, status.st_mtim.tv_nsec, status.st_size)
    }
}

extension Megam_LogPlace {
    /// nil if the place is none that an agent gave.
    var parsed: (instance: InstanceID, cursor: InstanceLog.Cursor)? {
        guard let id = InstanceID(instance), let cursor = InstanceLog.Cursor(bytes: Array(cursor.utf8)) else {
            return nil
        }
        return (id, cursor)
    }
}
