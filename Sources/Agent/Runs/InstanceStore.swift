import AgentCore
import ComponentFiles
import Foundation
import Glibc
import LaunchModel
import LocalNode
import Logging

/// Keeps the instances' directories: it saves and finds their records, and measures, moves and deletes them.
///
/// All methods block. `RunSupervisor` chooses their queue, and the runtime handles the runs inside the directories.
struct InstanceStore: Sendable {
    let data: DataDirectory
    let runtimes: Runtimes
    let logger: Logger
    let emit: @Sendable (Event) -> Void

    /// Writes an instance's record, and creates its directory if that is missing.
    func save(_ record: InstanceRecord, of instance: InstanceID) throws(AgentError) {
        try makeDirectory(data.folder(of: instance), mode: 0o711)
        try replaceFile(data.state(of: instance), record.json)
    }

    /// Reads all instances from the data directory, and sets aside any other entry.
    func findAll() throws -> [FoundInstance] {
        try FileManager.default.contentsOfDirectory(atPath: data.runs).sorted().compactMap { name in
            guard let instance = InstanceID(name) else {
                data.setAside("\(data.runs)/\(name)", as: name, because: "its name is no instance's", logger: logger)
                return nil
            }
            return find(instance)
        }
    }

    private func find(_ instance: InstanceID) -> FoundInstance {
        var record: InstanceRecord?
        do {
            if let bytes = try readSmallFile(data.state(of: instance)) {
                let read = try InstanceRecord(json: bytes)
                guard read.format <= InstanceRecord.currentFormat else {
                    throw AgentError("it was written by a newer gulpd, in format \(read.format)")
                }
                record = read
            }
        } catch {
            logger.error(
                "the noted state of an instance cannot be used",
                metadata: ["instance": "\(instance)", "error": "\(error)"])
        }
        var keys: [RunKey] = []
        do throws(AgentError) { keys = try data.allRuns(of: instance) } catch {
            logger.error("cannot find runs", metadata: ["instance": "\(instance)", "error": "\(error)"])
            // Assume that the last recorded attempt may still be alive.
            if let record, record.attempt > 0 {
                keys = [RunKey(instance, token: record.token, attempt: record.attempt)]
            }
        }
        let mayHaveData = access("\(data.folder(of: instance))/work", F_OK) == 0 || errno != ENOENT
        return FoundInstance(
            instance: instance, record: record, runs: keys.map { runtimes.of($0).inspect($0) }, mayHaveData: mayHaveData
        )
    }

    /// Deletes all but the newest runs of an instance, which are over.
    func prune(_ instance: InstanceID, keeping count: Int) {
        let keys = data.runs(of: instance)
        for key in keys.dropLast(count) {
            do { try runtimes.of(key).clear(key) } catch {
                logger.error("cannot remove an old run", metadata: key.metadata.with("error", "\(error)"))
            }
            (try? ComponentFile(data.folder(of: instance), "outputs"))?.removeFile(key.directoryName)
        }
    }

    /// Deletes an instance's runs and its directory.
    func clear(_ instance: InstanceID) {
        let folder = data.folder(of: instance)
        do {
            // Delete the record first, so that no agent starts the instance from a half-deleted directory.
            if unlink(data.state(of: instance)) != 0, errno != ENOENT {
                throw AgentError(cannot: "remove", data.state(of: instance))
            }
            for key in try data.allRuns(of: instance) { try runtimes.of(key).clear(key) }
            try removeIfPresent(folder)
            logger.info("cleaned up", metadata: ["instance": "\(instance)"])
            emit(.cleared(instance, true))
        } catch {
            logger.error("cannot clean up", metadata: ["instance": "\(instance)", "error": "\(error)"])
            emit(.cleared(instance, false))
        }
    }

    /// Measures the disk use of an instance's directory.
    func measure(_ instance: InstanceID) {
        let folder = data.folder(of: instance)
        let bytes = ComponentFile.diskUse(of: folder)
        logger.info(
            "the instance is not assigned to this node any more; its directory is kept (megam volumes shows it)",
            metadata: ["instance": "\(instance)", "path": "\(folder)", "bytes": "\(bytes)"])
        emit(.measured(instance, bytes))
    }

    /// Moves an instance's directory to `kept/`, to free its name for another launch.
    func moveAway(_ instance: InstanceID, _ record: InstanceRecord) {
        do throws(AgentError) {
            var kept = record.kept ?? KeptDirectory(since: .now)
            if kept.bytes == nil { kept.bytes = ComponentFile.diskUse(of: data.folder(of: instance)) }
            var record = record
            record.kept = kept
            // Save the record before the move, so that every directory in `kept/` describes itself.
            try replaceFile(data.state(of: instance), record.json)
            let id = try data.keep(instance, token: record.token)
            for runtime in runtimes.all { runtime.forgetRuns(of: instance) }
            logger.info(
                "a directory is moved aside for another launch of that name; it is kept (megam volumes shows it)",
                metadata: ["instance": "\(instance)", "path": "\(data.keptDirectory(id))"])
            emit(.movedAway(id, kept))
            emit(.cleared(instance, true))
        } catch {
            logger.error("cannot move a directory", metadata: ["instance": "\(instance)", "error": "\(error)"])
            emit(.cleared(instance, false))
        }
    }

    /// Rewrites the description of a directory that was moved away.
    func save(_ kept: KeptDirectory, of id: KeptDirectory.ID) {
        let path = "\(data.keptDirectory(id))/state"
        do {
            var record = try InstanceRecord(json: try readSmallFile(path) ?? [])
            record.kept = kept
            try replaceFile(path, record.json)
        } catch {
            logger.error("cannot note a directory's time", metadata: ["directory": "\(id)", "error": "\(error)"])
        }
    }

    /// Deletes a directory that was moved away.
    func remove(_ id: KeptDirectory.ID) {
        do {
            let path = data.keptDirectory(id)
            try removeIfPresent(path)
            logger.info("deleted, as ordered", metadata: ["directory": "\(id)"])
            emit(.removed(id, true))
        } catch {
            logger.error("cannot delete a directory", metadata: ["directory": "\(id)", "error": "\(error)"])
            emit(.removed(id, false))
        }
    }
}
