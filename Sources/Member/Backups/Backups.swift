import Dispatch
import Glibc
import Logging
import MemberRuntime
import Raft
import Snapshots
import Storage
import Synchronization

/// A member's scheduled backups: a thread that writes snapshots into a folder and deletes old ones.
///
/// The names of the files are the only record, so a restart keeps the schedule. ``BackupPlan`` decides from them when
/// a backup is due and which files go, and ``BackupFolder`` reads and writes. A failure is logged, counted and tried
/// again; it never stops the member and never deletes a backup.
package final class Backups: Sendable {
    /// The longest wait, both after a failure and before another look at the folder and the wall clock.
    private static let longestWaitSeconds = 60

    private let port: MemberPort
    private let plan: BackupPlan
    private let folder: BackupFolder
    private let logger: Logger
    private let thread = Mutex<WorkerThread?>(nil)
    private let wakeUp = DispatchSemaphore(value: 0)
    private let isReady = Atomic(false)
    private let isStopped = Atomic(false)
    private var metrics: SnapshotMetrics { port.metrics.snapshots }

    /// Starts the thread; nil if the member is to make no backups. The first backup waits until the member is ready.
    package init?(of member: LocalMember, port: MemberPort, logger: Logger) {
        guard let settings = port.configuration.backups else { return nil }
        self.port = port
        self.logger = logger
        plan = BackupPlan(intervalSeconds: settings.intervalSeconds, keptCount: settings.keptCount)
        folder = BackupFolder(
            path: settings.directory,
            memberDirectories: [port.configuration.dataDirectory, port.configuration.logDirectory].compactMap(\.self),
            prefix: "gulp-\(String(port.clusterID, radix: 16))-\(String(port.memberID.rawValue, radix: 16))-")
        metrics.makesBackups.store(true, ordering: .relaxed)
        let worker = WorkerThread(name: "backup") { [self] in run() }
        thread.withLock { $0 = worker }
        Task { [self] in
            guard await member.whenReady() else { return }
            isReady.store(true, ordering: .relaxed)
            wakeUp.signal()
        }
    }

    /// Gives up a backup that is under way, and waits until the thread has released the state.
    package func stop() async {
        isStopped.store(true, ordering: .relaxed)
        wakeUp.signal()
        guard let worker = thread.withLock({ $0.take() }) else { return }
        await withCheckedContinuation { continuation in
            WorkerThread.run(name: "stop") {
                worker.join()
                continuation.resume()
            }
        }
    }

    private func run() {
        WorkerThread.lowerOwnPriority()
        while !isStopped.load(ordering: .relaxed) {
            var seconds = plan.intervalSeconds
            do {
                seconds = try backUpIfDue()
            } catch is CancellationError {
                return
            } catch {
                logger.error("a backup failed", metadata: ["folder": "\(folder.path)", "error": "\(error)"])
                metrics.backupFailures.add(1, ordering: .relaxed)
            }
            _ = wakeUp.wait(timeout: .now() + .seconds(min(seconds, Self.longestWaitSeconds)))
        }
    }

    /// Returns the seconds to wait.
    private func backUpIfDue() throws -> Int {
        let (existing, now) = (try folder.list(), time(nil))
        metrics.lastBackupTime.store(plan.lastTime(of: existing, now: now) ?? 0, ordering: .relaxed)
        guard isReady.load(ordering: .relaxed) else { return Self.longestWaitSeconds }
        let seconds = plan.secondsUntilDue(after: existing, now: now)
        guard seconds == 0 else { return seconds }
        guard port.status.leadership.leader != .none else {
            throw SnapshotError("this member has no leader, so its state may be old; `snapshot save` still works")
        }
        let backup = try folder.write(port.snapshotSource(), time: now) { [self] in
            if isStopped.load(ordering: .relaxed) { throw CancellationError() }
        }
        logger.info("wrote a backup", metadata: ["file": "\(folder.path(of: backup))"])
        metrics.lastBackupTime.store(now, ordering: .relaxed)
        metrics.backups.add(1, ordering: .relaxed)
        for old in plan.outdated(among: existing, by: backup) { try folder.delete(old) }
        return 0
    }
}
