import LaunchModel

/// Judges a restored copy, by the table of docs/contributing/decisions/trial-copies.md.
struct DrillVerdict {
    /// A volume that was filled from a backup.
    struct Volume {
        /// The original's instance.
        var saver: InstanceID
        var name: String
        /// nil until the node has restored and counted it.
        var restored: FolderSize?
        var measure: BackupMeasure?

        fileprivate var label: String { "\(saver):\(name)" }
    }

    /// An instance that does not run.
    struct Failure {
        var problem: TrialProblem
        /// The isolation rules have refused one of its connections.
        var wasRefused = false
    }

    enum Command {
        case notRun, passed
        case failed(TrialProblem)
    }

    /// Smaller losses are files that came and went during the backup.
    private static let leastMissing = FolderSize(files: 10, bytes: 64 << 10)
    private static let leastUnsavedBytes: Int64 = 1 << 20

    var volumes: [Volume] = []
    var hasArchive = false
    var failures: [Failure] = []
    var command = Command.notRun
    /// Whether a health check depends on the restored data.
    var isChecked = false
    /// A component that has started beside its restored dump. Its health check passes on an empty database too.
    var unloadedDump: String?
    /// A rehearsal is about the release, so the sizes only give it notes.
    var isRehearsal = false

    /// The sum of the restored files; nil if none were counted.
    var restored: FolderSize? {
        let counted = volumes.compactMap(\.restored)
        return counted.isEmpty ? nil : Self.sum(counted)
    }

    /// The loss that fails a drill, whatever its command would say.
    var lostFiles: TrialProblem? {
        for volume in volumes {
            guard let back = volume.restored, let saved = volume.measure?.saved,
                Self.lacks(back, of: saved, percent: 90)
            else { continue }
            let text =
                "\(volume.label) came back with \(Self.words(back)), and its backup had read \(Self.words(saved))"
            return TrialProblem(.incomplete, text, component: volume.saver.component)
        }
        return nil
    }

    /// Returns the problem, which is nil for a checked copy, and the notes for the result.
    func judge() -> (problem: TrialProblem?, notes: [String]) {
        var notes: [String] = volumes.filter { $0.measure == nil }.map {
            "the backup of \($0.label) has no measure, so its size was not compared"
        }
        var hasPassed = false
        if case .passed = command { hasPassed = true }
        let doubt = wrongSource
        if !isRehearsal, let problem = lostFiles ?? (hasPassed ? nil : doubt) { return (problem, notes) }
        for case let problem? in [lostFiles, doubt] { notes.append(problem.text) }
        if let problem = problemOfRuns { return (problem, notes) }
        if case .failed(let problem) = command { return (problem, notes) }
        if let uncounted = volumes.first(where: { $0.restored == nil }) {
            let text = "the copy's node has not confirmed the restore of \(uncounted.label)"
            return (TrialProblem(.restoreFailed, text, component: uncounted.saver.component), notes)
        }
        if let gap = gapInCheck {
            guard isRehearsal else { return (TrialProblem(.noCheck, gap), notes) }
            notes.append(gap)
        }
        if hasPassed { return (nil, notes) }
        if !hasArchive, restored?.files == 0 {
            let text = "the backup has no files"
            guard isRehearsal else { return (TrialProblem(.emptyBackup, text), notes) }
            notes.append(text)
        }
        if let unloadedDump { return (Self.noCheck(ofDumpOf: unloadedDump, isRehearsal: isRehearsal), notes) }
        return (isChecked ? nil : Self.noCheck(isRehearsal: isRehearsal), notes)
    }

    static func noCheck(ofDumpOf component: String, isRehearsal: Bool) -> TrialProblem {
        let fix = isRehearsal ? "back up that volume too" : "give the drill a command that loads and tests it"
        return TrialProblem(.noCheck, "\(component) started on an empty volume, and not on its dump; \(fix)")
    }

    static func noCheck(isRehearsal: Bool) -> TrialProblem {
        let fix = isRehearsal ? "add one" : "add one, or give the drill a command"
        return TrialProblem(.noCheck, "no health check depends on the data; \(fix)")
    }

    /// Wrong rows pass most checks, so a copy that runs proves nothing about these volumes.
    private var gapInCheck: String? {
        for volume in volumes {
            if let unchecked = volume.restored?.unchecked { return unchecked.shortened }
            guard let caveat = volume.measure?.caveat else { continue }
            return "the backup of \(volume.label) is not of one moment: \(caveat.shortened)"
        }
        return nil
    }

    private var problemOfRuns: TrialProblem? {
        if let own = failures.first(where: { !$0.wasRefused }) { return own.problem }
        guard var problem = failures.first?.problem else { return nil }
        problem.kind = .isolation
        problem.text = "the copy's isolation has refused a call, and \(problem.text)"
        return problem
    }

    /// The sign that the backup has saved another folder than the one with the data.
    private var wrongSource: TrialProblem? {
        for volume in volumes {
            guard let back = volume.restored, let whole = volume.measure?.volume,
                Self.lacks(back, of: whole, percent: 50)
            else { continue }
            let text =
                "\(volume.label) came back with \(Self.words(back)), and the volume had \(Self.words(whole)); "
                + "check what backup.before copies"
            return TrialProblem(.incomplete, text, component: volume.saver.component)
        }
        let byInstance: [InstanceID: [Volume]] = Dictionary(grouping: volumes, by: \.saver)
        for (saver, own) in byInstance.inOrder {
            let measures = own.compactMap(\.measure)
            let saved = Self.sum(measures.map(\.saved)).bytes
            let largest: Int64 = measures.compactMap { $0.unsaved?.bytes }.max() ?? 0
            let unsaved = largest.asPlausibleSize
            guard measures.count == own.count, unsaved >= Self.leastUnsavedBytes, saved * 100 < saved + unsaved else {
                continue
            }
            let text =
                "the backup of \(saver) has \(saved.asSizeText), and \(unsaved.asSizeText) of its data are outside it; "
                + "check the paths of its volumes, and backup.volumes"
            return TrialProblem(.wrongFolder, text, component: saver.component)
        }
        return nil
    }

    private static func lacks(_ back: FolderSize, of whole: FolderSize, percent: Int64) -> Bool {
        func isShort(_ amount: KeyPath<FolderSize, Int64>) -> Bool {
            let found = back[keyPath: amount].asPlausibleSize
            let expected = whole[keyPath: amount].asPlausibleSize
            return found * 100 < expected * percent && expected - found >= leastMissing[keyPath: amount]
        }
        return isShort(\.files) || isShort(\.bytes)
    }

    private static func sum(_ sizes: [FolderSize]) -> FolderSize {
        var sum = FolderSize()
        for size in sizes {
            sum.files += size.files.asPlausibleSize
            sum.bytes += size.bytes.asPlausibleSize
        }
        return sum
    }

    private static func words(_ size: FolderSize) -> String {
        "\(size.files) \(size.files == 1 ? "file" : "files") of \(size.bytes.asSizeText)"
    }
}
