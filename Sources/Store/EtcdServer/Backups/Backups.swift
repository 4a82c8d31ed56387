import Glibc
import Logging
import MemberRuntime
import Raft
import Snapshots
import Storage
import Synchronization
import Waiting

/// A member's scheduled backups: a thread that writes snapshots into a folder and deletes old ones.
///
/// The names of the files are the only record, so a restart keeps the schedule. ``BackupPlan`` decides from them when
/// a backup is due and which files go, and ``BackupFolder`` reads and writes. A failure is logged, counted and tried
/// again; it never stops the member and never deletes a backup.
package final class Backups: Sendable {
    /// The longest wait, both after a failure and before another look at the folder and the wall clock.
    private static let longestWait = Duration.seconds(60)

    private let port: MemberPort
    private let start = ContinuousClock.now
    private let folder: BackupFolder
    private let logger: Logger
    private let thread = Mutex<WorkerThread?>(nil)
    private let wakeUp = MonotonicSemaphore()
    private let isReady = Atomic(false)
    private let isStopped = Atomic(false)
    private var metrics: SnapshotMetrics { port.metrics.snapshots }

    /// Starts the thread; nil if the member is to make no backups. The first backup waits until the member is ready.
    package init?(of member: LocalMember, port: MemberPort, logger: Logger) {
        guard let settings = port.configuration.backups else { return nil }
        self.port = port
        self.logger = logger
        let plan = BackupPlan(intervalSeconds: settings.intervalSeconds, keptCount: settings.keptCount)
        folder = BackupFolder(
            path: settings.directory,
            memberDirectories: [port.configuration.dataDirectory, port.configuration.logDirectory].compactMap(\.self),
            prefix: "gulp-\(String(port.clusterID, radix: 16))-\(String(port.memberID.rawValue, radix: 16))-")
        metrics.makesBackups.store(true, ordering: .relaxed)
        let worker = WorkerThread(name: "backup") { [self] in run(plan) }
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

    private var now: BackupPlan.Moment { BackupPlan.Moment(wall: time(nil), uptime: start.duration(to: .now)) }

    private func run(_ plan: BackupPlan) {
        var plan = plan
        WorkerThread.lowerOwnPriority()
        while !isStopped.load(ordering: .relaxed) {
            var pause = Duration.seconds(plan.intervalSeconds)
            do {
                pause = try backUpIfDue(&plan)
            } catch is CancellationError {
                return
            } catch {
                logger.error("a backup failed", metadata: ["folder": "\(folder.path)", "error": "\(error)"])
                metrics.backupFailures.add(1, ordering: .relaxed)
            }
            metrics.lastBackupTime.store(plan.lastTime(at: now) ?? 0, ordering: .relaxed)
            wakeUp.wait(atMost: min(pause, Self.longestWait))
        }
    }

    /// Returns the time to wait.
    private func backUpIfDue(_ plan: inout BackupPlan) throws -> Duration {
        let existing = try folder.list()
        let now = now
        plan.found(existing, at: now)
        guard isReady.load(ordering: .relaxed) else { return Self.longestWait }
        let pause = plan.timeUntilDue(at: now)
        guard pause == .zero else { return pause }
        guard port.status.leadership.leader != .none else {
            throw SnapshotError("this member has no leader, so its state may be old; `snapshot save` still works")
        }
        let backup = try folder.write(port.snapshotSource(), time: now.wall) { summary in
            guard let reminder = summary.trust.reminder else { return }
            logger.warning("\(reminder)")
        } checkCancellation: { [self] in
            if isStopped.load(ordering: .relaxed) { throw CancellationError() }
        }
        logger.info("wrote a backup", metadata: ["file": "\(folder.path(of: backup))"])
        plan.made(backup, at: now)
        metrics.lastBackupTime.store(backup.time, ordering: .relaxed)
        metrics.backups.add(1, ordering: .relaxed)
        for old in plan.outdated(among: existing, by: backup) { try folder.delete(old) }
        return .zero
    }
}
