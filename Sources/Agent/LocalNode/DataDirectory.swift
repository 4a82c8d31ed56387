import AgentCore
import EtcdClient
import Foundation
import Glibc
import LaunchModel
import Logging
import Synchronization

/// An agent's directory, held by one agent at a time.
///
/// ```
/// lock                     locked for as long as the agent lives; its pid
/// identity                 a random name, so that runs of different agents on one machine differ
/// node                     the name of the node
/// lease                    the number of the lease, for the next agent to resume
/// claim                    whether another agent is this node (NodeClaim)
/// disk-probe               one byte, whose writing shows that the disk works (DiskProbe)
/// runs/INSTANCE/           one for each instance that was assigned and is not cleaned up yet
///     state                its saved state (InstanceRecord)
///     TOKEN.ATTEMPT/       a run (Guard); the last few are kept for their logs
///     outputs/TOKEN.ATTEMPT   the component's outputs; its user owns the directory
///     work/                the working directory, kept through restarts; the component's user owns it
///     bindings/variables   the bound variables
///     secrets              the secrets of the latest run, to keep them out of reports
///     identity, credentials/, passwd, group   in a secure cluster (Isolation)
/// users, metadata          the assemblies' users and the packet filter of a secure cluster (Isolation)
/// engine-sockets/, build-runtime   for the services of podman that pull and build (IsolatedEngine)
/// git/                     the work folders of git, each for one call (GitFolder)
/// pins/                    mounts of components' files, while a container starts (MountPins)
/// backups/ORGANISATION/INSTANCE/   the repositories that this node holds (RepositoryStore)
/// backup-caches/ORGANISATION/      restic's caches, while a backup or a restore runs (RepositoryCache)
/// volumes/CLUSTER/INSTANCE.NAME/data   a volume; the component's user owns it
/// cluster                  the cluster that the agent works for (ClusterNote)
/// private-images/ID/       the organisations that may use an image which a login has fetched (PrivateImages)
/// kept/INSTANCE@TOKEN/     directories of instances that were moved away for another of that name
/// damaged/                 directories that could not be understood, for a person to look at
/// ```
///
/// Other users may pass through the directories (0711), because components can run as another user. Only the agent's
/// user can read files that contain environment variables.
package final class DataDirectory: Sendable {
    package let path: String
    /// Sixteen hexadecimal digits.
    package let identity: String
    private let lock: Mutex<CInt?>

    /// Creates the directory if it is missing, and locks it.
    package init(_ path: String) throws(AgentError) {
        var path = path
        while path.count > 1 && path.hasSuffix("/") { path.removeLast() }
        self.path = path
        do {
            try FileManager.default.createDirectory(
                atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o711])
        } catch { throw AgentError("cannot make the agent's data directory \(path): \(error.localizedDescription)") }
        let lock = try Self.acquireLock("\(path)/lock")
        do throws(AgentError) {
            identity = try Self.readIdentity("\(path)/identity")
            for name in ["runs", "kept", "damaged"] { try makeDirectory("\(path)/\(name)", mode: 0o711) }
        } catch {
            close(lock)
            throw error
        }
        self.lock = Mutex(lock)
    }

    deinit { release() }

    /// Unlocks the directory for another agent.
    package func release() {
        guard let lock = lock.withLock({ $0.take() }) else { return }
        // A process that is being started just now may have a copy of the descriptor, which would keep the lock a while longer.
        flock(lock, LOCK_UN)
        close(lock)
    }

    package var runs: String { "\(path)/runs" }
    package func folder(of instance: InstanceID) -> String { "\(runs)/\(instance)" }
    package func state(of instance: InstanceID) -> String { "\(folder(of: instance))/state" }
    package func run(_ key: RunKey) -> String { "\(folder(of: key.instance))/\(key.directoryName)" }
    package func outputs(of key: RunKey) -> String { "\(folder(of: key.instance))/outputs/\(key.directoryName)" }

    /// The marker of a run's processes: no other run on the machine has it.
    package func runID(_ key: RunKey) -> String { "\(key)@\(identity)" }

    package var pins: String { "\(path)/pins" }

    package var keptDirectories: String { "\(path)/kept" }
    package func keptDirectory(_ id: KeptDirectory.ID) -> String { "\(keptDirectories)/\(id)" }

    /// Moves an instance's directory to `kept/` and returns its name there.
    package func keep(_ instance: InstanceID, token: Int64) throws(AgentError) -> KeptDirectory.ID {
        var id = KeptDirectory.ID(instance, token: token)
        // Tokens repeat across clusters and after lost records. A higher token is safe, because no more deletion orders
        // cover it than cover the true one.
        while access(keptDirectory(id), F_OK) == 0, id.token < .max { id.token += 1 }
        let place = keptDirectory(id)
        guard rename(folder(of: instance), place) == 0 else {
            throw AgentError(cannot: "move \(folder(of: instance)) to", place)
        }
        return id
    }

    /// Moves a file or directory to `damaged/`, where a person can inspect it.
    package func setAside(_ path: String, as name: String, because reason: String, killed: Int = 0, logger: Logger) {
        let metadata: Logger.Metadata = ["path": "\(path)", "reason": "\(reason)", "killed": "\(killed)"]
        do throws(AgentError) {
            try moveToDamaged(path, as: name)
            logger.error("a damaged directory is set aside", metadata: metadata)
        } catch {
            logger.error("a damaged directory cannot be set aside", metadata: metadata.with("error", error))
        }
    }

    private func moveToDamaged(_ path: String, as name: String) throws(AgentError) {
        let place = "\(self.path)/damaged/\(name)"
        try? removeIfPresent(place)
        guard rename(path, place) == 0 else { throw AgentError(cannot: "move \(path) to", place) }
    }

    private static func acquireLock(_ path: String) throws(AgentError) -> CInt {
        let lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw AgentError(cannot: "open", path) }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            let error = errno
            close(lock)
            guard error == EWOULDBLOCK else { throw AgentError(cannot: "lock", path, error) }
            let holder = (try? String(contentsOfFile: path, encoding: .utf8)).map { " (pid \($0))" } ?? ""
            throw AgentError(
                "another agent\(holder) works in \((path as NSString).deletingLastPathComponent): "
                    + "stop it first, or give this one a data directory of its own")
        }
        let pid = Array("\(getpid())".utf8)
        if ftruncate(lock, 0) == 0 { _ = pwrite(lock, pid, pid.count, 0) }
        return lock
    }

    private static func readIdentity(_ path: String) throws(AgentError) -> String {
        if let bytes = try readSmallFile(path) {
            let text = String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
            if text.count == 16, UInt64(text, radix: 16) != nil { return text }
        }
        let identity = randomHexName()
        try replaceFile(path, Array("\(identity)\n".utf8))
        return identity
    }
}

extension DataDirectory {
    /// Returns nil if the agent has not yet worked for a cluster with an ID.
    package func readCluster() throws(AgentError) -> ClusterNote? {
        guard let bytes = try readSmallFile("\(path)/cluster") else { return nil }
        do throws(RecordError) { return try ClusterNote(json: bytes) } catch {
            throw AgentError(
                "\(path)/cluster is unreadable (\(error)); restore it, or remove it and adopt the node again")
        }
    }

    package func write(_ note: ClusterNote) throws(AgentError) {
        try replaceFile("\(path)/cluster", note.json, isDurable: true)
    }

    /// The instances that have a directory, with the tokens of their assignments as far as they are noted.
    package func tokens() -> [InstanceID: Int64?] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: runs)) ?? []
        let instances = names.compactMap { InstanceID($0) }
        return Dictionary(
            instances.map { ($0, record(at: state(of: $0))?.token) }
        ) { first, _ in first }
    }

    /// Whether an instance's directory is kept although it is not assigned to this node any more.
    package func isKept(_ instance: InstanceID) -> Bool {
        record(at: state(of: instance))?.kept != nil
    }

    /// Reads an instance's record; nil if it is missing or unreadable.
    package func record(at path: String) -> InstanceRecord? {
        (try? readSmallFile(path)).flatMap { $0 }.flatMap { try? InstanceRecord(json: $0) }
    }

    /// Lists the directories in `kept/` with their records.
    package func movedAway() -> [KeptDirectory.ID: KeptDirectory] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: keptDirectories)) ?? []
        var found: [KeptDirectory.ID: KeptDirectory] = [:]
        for id in names.compactMap({ KeptDirectory.ID($0) }) {
            found[id] = record(at: "\(keptDirectory(id))/state")?.kept ?? KeptDirectory(since: .now)
        }
        return found
    }
}

extension DataDirectory {
    /// The runs of an instance that have a directory, oldest first; none if they cannot be listed.
    package func runs(of instance: InstanceID) -> [RunKey] { (try? allRuns(of: instance)) ?? [] }

    /// Lists the runs like ``runs(of:)``, but throws if they cannot be listed.
    package func allRuns(of instance: InstanceID) throws(AgentError) -> [RunKey] {
        let folder = folder(of: instance)
        do {
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            return names.compactMap { RunKey(instance, directoryName: $0) }.sorted()
        } catch {
            if access(folder, F_OK) != 0, errno == ENOENT { return [] }
            throw AgentError("cannot list the runs in \(folder): \(error.localizedDescription)")
        }
    }
}

/// Returns sixteen random hexadecimal digits.
package func randomHexName() -> String {
    let digits = String(UInt64.random(in: .min ... .max), radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
}
