import AgentCore
import ComponentFiles
import Isolation
import LaunchModel
import LocalNode
import Logging
import RunModel
import Timetable
import Waiting

/// Backs up the volumes of one assignment, until its task is cancelled.
struct BackupWorker: Sendable {
    /// The status of each volume, in the order of the specification. They differ only in their snapshots.
    typealias Statuses = [(key: VolumeKey, status: BackupStatus)]

    /// The due time is computed again at least this often, because the wall clock may be set during a sleep.
    private static let longestSleepMilliseconds: Int64 = 600_000
    /// After a boot, a missed backup is due before the instance runs.
    private static let readinessSeconds = 120
    /// The repository is read this often, and sooner after it has failed.
    private static let lookInterval: (usual: Duration, afterFailure: Duration) = (.seconds(3_600), .seconds(120))

    let node: NodeVolumes
    let token: Int64
    let assignment: Assignment
    let backup: BackupSpecification

    var instance: InstanceID { assignment.instance }
    private var volumes: [BackupSpecification.Volume] { assignment.component.backedUpVolumes(of: instance) }

    private func key(_ name: String) throws(AgentError) -> VolumeKey {
        try node.key(assignment.component.volumeID(name, of: instance).instance, name)
    }

    /// Whether a worker of one assignment serves for the other too.
    static func worksAlike(_ old: Assignment, _ new: Assignment) -> Bool {
        old.run == new.run && old.permissions == new.permissions && old.component.user == new.component.user
            && old.component.backup == new.component.backup
            && old.component.backedUpVolumes == new.component.backedUpVolumes
            && old.component.volumeIDs(of: old.instance) == new.component.volumeIDs(of: new.instance)
    }

    func run(beginningWith first: BackupAgenda.Step?) async {
        let zone = ZoneRules.installed(backup.timeZone ?? "UTC")
        let timetable = zone.flatMap { zone in (try? CronExpression(backup.schedule)).map { Timetable($0, in: zone) } }
        let agenda = BackupAgenda(
            timetable: timetable, isStopped: !assignment.run, beginsSoon: backup.isAutomatic == true)
        var asked = first
        var lookedAt = BootTime.now
        var checkedFiles: Int?
        while !Task.isCancelled {
            guard var statuses = await resume(), let first = statuses.first?.status else {
                try? await Task.sleep(for: .seconds(assignment.run ? 1 : 60))
                continue
            }
            var step = asked.take() ?? agenda.next(first, at: .now)
            if case .wait(let moment) = step {
                let interval =
                    first.doubt?.isOfCheck == false ? Self.lookInterval.afterFailure : Self.lookInterval.usual
                guard lookedAt + interval <= .now else {
                    let pause = min((moment?.milliseconds ?? .max) - Timestamp.now.milliseconds, interval.milliseconds)
                    try? await Task.sleep(for: .milliseconds(max(1, min(pause, Self.longestSleepMilliseconds))))
                    continue
                }
                step = .look
            }
            var failure = await attempt(step, &statuses, &checkedFiles)
            if Task.isCancelled { return }
            lookedAt = .now
            if step == .look { continue }
            if zone == nil {
                failure = failure ?? .init(step: "agent", detail: "its time zone is unknown; install tzdata")
            }
            let metadata: Logger.Metadata = ["instance": "\(instance)"]
            if let failure {
                let reason = "\(failure.step): \(failure.detail)"
                node.context.logger.error("a backup failed", metadata: metadata.with("error", reason))
            } else if step != .list {
                node.context.logger.info("backed up", metadata: metadata)
            }
            // If the disk takes no status, the same step would be due again at once.
            if await !change(&statuses, { BackupAgenda.end(&$0, failure, at: .now) }) {
                try? await Task.sleep(for: .milliseconds(Self.longestSleepMilliseconds))
            }
        }
    }

    /// Returns nil until this assignment has opened all volumes. Before that they may be old ones, or wait for a restore.
    private func resume() async -> Statuses? {
        let stored = try? await blocking {
            try volumes.map { try key($0.name) }.map { (key: $0, record: node.store.find($0)) }
        }
        guard let stored, stored.allSatisfy({ $0.record?.isOpened(under: token) == true }) else { return nil }
        let isComplete = stored.allSatisfy { $0.record?.backups?.repository == backup.to }
        // An update that adds a backup keeps the token, and only its new run makes the volumes for the copies.
        if !isComplete, await lacksCopyVolume() { return nil }
        var statuses: Statuses = stored.map {
            ($0.key, BackupAgenda.resume(isComplete ? $0.record?.backups : nil, repository: backup.to, at: .now))
        }
        if statuses.map(\.status) != stored.map(\.record?.backups) { await change(&statuses) { _ in } }
        return statuses
    }

    private func lacksCopyVolume() async -> Bool {
        let names: [String] = volumes.compactMap(\.copy)
        let isLacking: Bool? = try? await blocking { try names.contains { try node.store.find(key($0)) == nil } }
        return isLacking == true
    }

    /// Changes all statuses, and returns whether they are saved.
    @discardableResult
    func change(_ statuses: inout Statuses, _ change: (inout BackupStatus) -> Void) async -> Bool {
        for index in statuses.indices { change(&statuses[index].status) }
        do {
            try await blocking { [statuses] in
                for (key, status) in statuses {
                    try node.store.save(status, of: key, token: token, report: node.services.report)
                }
            }
            return true
        } catch {
            node.context.logger.error(
                "cannot note a backup", metadata: ["instance": "\(instance)", "error": "\(error)"])
            return false
        }
    }

    private func attempt(_ step: BackupAgenda.Step, _ statuses: inout Statuses, _ checkedFiles: inout Int?) async
        -> BackupStatus.Failure?
    {
        let start = Timestamp.now
        if step.backsUp {
            await change(&statuses) {
                $0.attemptedAt = start
                $0.isRunning = true
                if step != .backUp(isRetry: true) { $0.failures = 0 }
            }
        }
        var isListed = false
        do {
            let sources = try volumes.map { try key($0.copy ?? $0.name) }
            var limits = ToolLimits()
            // Asking for each volume's limits also checks that it is a directory. All volumes belong to the run's user, so
            // the limits of the first one serve for all.
            for source in sources.reversed() {
                limits = try await node.limits(forReading: source, callsOut: backup.callsOut)
            }
            let inherited = try await formerSnapshots(under: limits)
            try await Repository.open(backup, of: node.owner(instance), under: limits, on: node) { repository in
                // A repository that has vanished is reported, and not replaced. But an admin may give the cluster another bucket.
                let isFirst = backup.isOffsite || step == .list || statuses.first?.status.listedAt == nil
                let listed = try await isFirst ? repository.snapshotsOrCreate() : repository.snapshots()
                await see(listed, inherited, &statuses)
                isListed = true
                if step == .look, !listed.isEmpty, statuses.first?.status.doubt == nil {
                    try await checkFiles(of: repository, unless: &checkedFiles)
                }
                guard step.backsUp else { return }
                let repairs = step == .repair
                try await repository.unlock()
                if repairs { try await repository.rebuildIndex() }
                try await runBefore()
                guard try await hasContent(in: sources) || listed.isEmpty else {
                    if repairs { try await giveUpDamagedSnapshots(in: repository, &statuses) }
                    try await repository.verify()
                    await change(&statuses) { ($0.verifiedAt, $0.doubt) = (.now, nil) }
                    return
                }
                let known = statuses.flatMap(\.status.snapshots) + listed.values.joined()
                try await upload(
                    sources, at: BackupStatus.time(after: known, at: start), to: repository, repairs: repairs, &statuses
                )
            }
            return nil
        } catch {
            let failure = error as? BackupStatus.Failure ?? .init(step: "agent", detail: "\(error)")
            // Doubt the earlier backups only if the repository could not be listed, or has failed its check. Any other
            // failure says nothing about them.
            let isNews = failure.isOfCheck || (!isListed && statuses.first?.status.doubt == nil)
            if isNews, !Task.isCancelled { await change(&statuses) { BackupAgenda.doubt(&$0, after: failure) } }
            return failure
        }
    }

    /// Saves all volumes and checks the repository, and only then deletes old snapshots. The list is read also after a failure.
    private func upload(
        _ sources: [VolumeKey], at time: Timestamp, to repository: Repository, repairs: Bool, _ statuses: inout Statuses
    ) async throws {
        // Take no snapshot of the volumes if there is a `before` command, because that command has made its own consistent
        // copy.
        var moment: VolumeSnapshot?
        if backup.before == nil {
            let timeout = Duration.milliseconds(backup.timeoutMilliseconds)
            moment = VolumeSnapshot(
                of: sources, on: node, under: try await node.limits(forReading: sources[0]), timeout: timeout)
        }
        try await moment?.take()
        var failure = await save(sources, as: moment, at: time, to: repository, readingAll: repairs, &statuses)
        await moment?.remove()
        do throws(BackupStatus.Failure) {
            if failure == nil {
                if repairs { try await giveUpDamagedSnapshots(in: repository, &statuses) }
                try await repository.verify()
                for index in statuses.indices {
                    (statuses[index].status.verifiedAt, statuses[index].status.doubt) = (.now, nil)
                }
                // After a backup with a date in the future, all later ones get the same day, and `keep` would leave only one
                // of them.
                if time.milliseconds > Timestamp.now.milliseconds + 3_600_000 {
                    node.context.logger.warning(
                        "no old backup is deleted while one is dated in the future",
                        metadata: ["instance": "\(instance)", "date": "\(time)"])
                } else {
                    try await repository.prune(volumes.map(\.name))
                }
            }
        } catch { failure = error }
        do { await note(try repository.snapshots(), &statuses) } catch { throw failure ?? error }
        if let failure { throw failure }
    }

    /// Goes on with the next volume if files of one could not be read.
    private func save(
        _ sources: [VolumeKey], as moment: VolumeSnapshot?, at time: Timestamp, to repository: Repository,
        readingAll: Bool, _ statuses: inout Statuses
    ) async -> BackupStatus.Failure? {
        var failure: BackupStatus.Failure?
        let unsaved = await unsavedSize()
        for (index, source) in zip(statuses.indices, sources) {
            let key = statuses[index].key
            let folder = moment?.folder(of: source) ?? node.store.folder(source)
            let before = await size(in: folder)
            do {
                try await repository.save(
                    "data", in: folder, as: key.id.name, at: time, ignoresCtime: moment?.hasLinks(source) == true,
                    readsAll: readingAll)
            } catch {
                guard error.step == "incomplete" else { return error }
                failure = error
            }
            var counted = await measure(key, from: folder, isCopy: source != key, before: before, at: time)
            counted?.unsaved = unsaved
            if let moment {
                let caveat = await moment.caveat(about: source)
                counted?.isOneMoment = caveat == nil
                counted?.caveat = caveat.map { node.services.hide($0, instance, []) }
            }
            statuses[index].status.measure = counted
        }
        return failure
    }

    /// An empty backup would count as a success, and in time push the good ones out.
    ///
    /// - Returns: false in place of an error for an automatic backup, since nobody has said that its volumes hold anything.
    private func hasContent(in sources: [VolumeKey]) async throws -> Bool {
        let isEmpty = try await blocking {
            try sources.map { try ComponentFile(node.store.folder($0), "data").isEmpty }
        }
        if let copy = zip(volumes, isEmpty).first(where: { $0.copy != nil && $1 })?.0.copy {
            throw BackupStatus.Failure(
                step: "before", detail: "the command has written nothing into the volume \(copy)")
        }
        guard isEmpty.allSatisfy(\.self) else { return true }
        if backup.isAutomatic == true { return false }
        throw BackupStatus.Failure(
            step: "upload", detail: "there is nothing to save: \(volumes.map(\.name).joined(separator: ", ")) is empty")
    }

    private func runBefore() async throws {
        guard let command = backup.before else { return }
        func ready() -> RunKey? { node.context.liveRuns.first { $0.key.instance == instance && $0.isReady }?.key }
        try await poll(every: .seconds(1), atMost: .seconds(Self.readinessSeconds)) {
            !assignment.run || ready() != nil
        }
        var complaint: String? = "cannot run, because the instance is not running"
        do {
            if let key = ready() {
                complaint = try await node.services.command(key, command, .milliseconds(backup.timeoutMilliseconds))
            }
        } catch { complaint = "cannot run: \(error)" }
        if let complaint { throw BackupStatus.Failure(step: "before", detail: "the command \(complaint)") }
    }
}
