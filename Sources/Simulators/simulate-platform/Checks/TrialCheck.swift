import Foundation
import LaunchModel
import LocalNode

/// Judges ``Promise/truthful`` for drills and rehearsals, and finds what is left of their copies.
final class TrialCheck {
    private unowned let world: World
    private let records: StoredRecords
    /// The runs of each trial's copy, oldest first, and whether each began on a backup's data.
    private var runs: [TrialID: [(run: ScriptedRun, hasBackupData: Bool)]] = [:]
    private var ended: Set<TrialID> = []

    init(in world: World, _ records: StoredRecords) {
        self.world = world
        self.records = records
    }

    /// Whether a copy has run a flawed release, which is the only reason for a drill to fail.
    var hasTriedFlaw: Bool { runs.values.joined().contains { $0.run.release.flaw != .sound } }

    func willStart(_ run: ScriptedRun, of trial: TrialID) {
        let content = try? readSmallFile("\(run.volume ?? "")/\(Application.dataFile)")
        runs[trial, default: []].append((run, world.bucket.contains { $0.content == content }))
    }

    func trialChanged(at key: String) {
        guard let trial: Trial = records.value(key), let result = trial.result, ended.insert(trial.id).inserted else {
            return
        }
        let name = "the \(trial.purpose.rawValue) \(trial.id)"
        world.timeline.note(
            "store", "\(name) is \(result.outcome.rawValue)\(result.problem.map { ": \($0.text)" } ?? "")")
        world.timeline.count(result.hasPassed ? .trialsPassed : .trialsNotPassed)
        guard result.hasPassed else { return }
        let own = runs[trial.id] ?? []
        let newest = own.map(\.run.release.version).max()
        if !own.contains(where: { $0.run.release.version == newest && $0.run.hasBeenReady && $0.hasBackupData }) {
            world.fail(.truthful, "\(name) has passed, and its newest release was never ready on a backup's data")
        }
    }

    /// Describes something that an ended trial has left, or a trial that has not ended; nil if there is neither.
    var remainder: String? {
        if let open = records.values(under: Keys.trials, as: Trial.self).first(where: { $0.removedAt == nil }) {
            return "the copy \(open.copyName) is not removed"
        }
        let names =
            records.keys(under: Keys.root) + records.keys(under: "/app/")
            + world.machines.flatMap { (try? FileManager.default.subpathsOfDirectory(atPath: $0.directory)) ?? [] }
        let copies = runs.keys.map { $0.name(ofCopyOf: Application.files.rawValue) }
        return names.first { name in copies.contains { name.contains($0) } }.map { "\($0) is left of a copy" }
    }
}
