import LaunchModel
import Testing

@testable import Scheduler

private let full = FolderSize(files: 1_000, bytes: 100 << 20)
private let tiny = FolderSize(files: 1, bytes: 100)

/// Returns the verdict on a healthy copy with one volume.
private func verdict(
    restored: FolderSize? = full, saved: FolderSize = full, volume: FolderSize? = nil, unsaved: FolderSize? = nil
) -> DrillVerdict {
    let measure = BackupMeasure(time: Timestamp(milliseconds: 0), saved: saved, volume: volume, unsaved: unsaved)
    let saver = InstanceID(assembly: "shop", component: "db", index: 0)
    var made = DrillVerdict()
    made.volumes = [DrillVerdict.Volume(saver: saver, name: "data", restored: restored, measure: measure)]
    made.isChecked = true
    return made
}

private func kind(_ verdict: DrillVerdict) -> TrialProblem.Kind? { verdict.judge().problem?.kind }

private func failure(wasRefused: Bool) -> DrillVerdict.Failure {
    DrillVerdict.Failure(problem: TrialProblem(.unhealthy, "it fails"), wasRefused: wasRefused)
}

@Suite struct DrillVerdictTests {
    @Test func checkedNeedsAHealthCheckOrTheCommand() {
        var judged = verdict()
        #expect(kind(judged) == nil)
        judged.isChecked = false
        #expect(kind(judged) == .noCheck)
        judged.command = .passed
        #expect(kind(judged) == nil)
        judged.command = .failed(TrialProblem(.commandFailed, "1"))
        #expect(kind(judged) == .commandFailed)
    }

    @Test func aTenthOfTheSavedFilesMayBeMissing() {
        #expect(kind(verdict(restored: FolderSize(files: 900, bytes: 90 << 20))) == nil)
        #expect(kind(verdict(restored: FolderSize(files: 899, bytes: 100 << 20))) == .incomplete)
        var lacking = verdict(restored: FolderSize(files: 1_000, bytes: 89 << 20))
        lacking.command = .passed
        #expect(kind(lacking) == .incomplete)
        #expect(kind(verdict(restored: tiny, saved: FolderSize(files: 10, bytes: 60_000))) == nil)
    }

    @Test func aBackupOfTheWrongFolderFailsUnlessTheCommandPasses() {
        var copied = verdict(restored: tiny, saved: tiny, volume: full)
        var mounted = verdict(restored: tiny, saved: tiny, unsaved: full)
        #expect(kind(copied) == .incomplete && kind(mounted) == .wrongFolder)
        copied.command = .passed
        mounted.command = .passed
        #expect(kind(copied) == nil && kind(mounted) == nil)
        #expect(mounted.judge().notes.count == 1)
        #expect(kind(verdict(restored: tiny, saved: tiny, unsaved: FolderSize(files: 9, bytes: 500_000))) == nil)
    }

    @Test func isolationExcusesACopyOnlyIfEachFailingInstanceWasRefused() {
        var judged = verdict()
        judged.failures = [failure(wasRefused: true)]
        #expect(kind(judged) == .isolation)
        judged.failures.append(failure(wasRefused: false))
        #expect(kind(judged) == .unhealthy)
        var wrong = verdict(restored: tiny, saved: tiny, unsaved: full)
        wrong.failures = [failure(wasRefused: true)]
        #expect(kind(wrong) == .wrongFolder)
    }

    @Test func anEmptyOrUncountedRestoreIsNotChecked() {
        #expect(kind(verdict(restored: FolderSize(), saved: FolderSize())) == .emptyBackup)
        #expect(kind(verdict(restored: nil)) == .restoreFailed)
    }

    @Test func theSizesOnlyGiveARehearsalNotes() {
        var judged = verdict(restored: FolderSize())
        judged.isRehearsal = true
        let (problem, notes) = judged.judge()
        #expect(problem == nil && notes.count == 2)
    }

    @Test func aBackupWithoutAMeasureGetsANote() {
        var judged = verdict()
        judged.volumes[0].measure = nil
        #expect(kind(judged) == nil && judged.judge().notes.count == 1)
    }

    @Test func absurdSizesOfAWorkerDoNotOverflow() {
        let huge = FolderSize(files: .max, bytes: .max)
        let negative = FolderSize(files: .min, bytes: .min)
        #expect(kind(verdict(restored: negative, saved: huge, volume: huge, unsaved: huge)) == .incomplete)
    }
}
