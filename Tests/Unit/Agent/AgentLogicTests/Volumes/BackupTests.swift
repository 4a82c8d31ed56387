import AgentClient
import BackupBucket
import Foundation
import LaunchModel
import SeededRandom
import Testing
import Timetable

@testable import Agent

private func time(hours: Int64, seconds: Int64 = 0) -> Timestamp {
    Timestamp(milliseconds: (hours * 3_600 + seconds) * 1_000)
}

private func nightly(isStopped: Bool = false) throws -> BackupAgenda {
    BackupAgenda(timetable: Timetable(try CronExpression("0 3 * * *"), in: .utc), isStopped: isStopped)
}

@Test func aNewRepositoryIsReadAtOnceAndMissedTimesLeadToOneBackup() throws {
    let agenda = try nightly()
    var status = BackupAgenda.resume(nil, repository: "node:a", at: time(hours: 1))
    #expect(agenda.next(status, at: time(hours: 1)) == .list)
    BackupAgenda.end(&status, nil, at: time(hours: 1))
    #expect(agenda.next(status, at: time(hours: 2)) == .wait(until: time(hours: 3)))
    #expect(agenda.next(status, at: time(hours: 80)) == .backUp(isRetry: false))
    #expect(try nightly(isStopped: true).next(status, at: time(hours: 80)) == .wait(until: nil))
    status.attemptedAt = time(hours: 80)
    #expect(agenda.next(status, at: time(hours: 80)) == .wait(until: time(hours: 99)))
    #expect(
        agenda.next(BackupAgenda.resume(status, repository: "node:b", at: time(hours: 81)), at: time(hours: 81))
            == .list)
}

@Test func onlyTheFirstAutomaticBackupComesBeforeItsTime() throws {
    var agenda = try nightly()
    agenda.beginsSoon = true
    var status = BackupStatus(repository: "offsite", since: time(hours: 1))
    #expect(agenda.next(status, at: time(hours: 1)) == .wait(until: time(hours: 1, seconds: 900)))
    status.attemptedAt = time(hours: 1, seconds: 900)
    #expect(agenda.next(status, at: time(hours: 2)) == .wait(until: time(hours: 3)))
}

@Test func aFailureIsRepeatedFourTimesUnlessItLeftASnapshot() throws {
    var status = BackupStatus(repository: "node:a", since: time(hours: 0))
    status.attemptedAt = time(hours: 3)
    for pause: Int64 in [10, 60, 600, 3_600] {
        BackupAgenda.end(&status, .init(step: "upload", detail: ""), at: time(hours: 4))
        #expect(try nightly().next(status, at: time(hours: 4)) == .wait(until: time(hours: 4, seconds: pause)))
        #expect(try nightly().next(status, at: time(hours: 6)) == .backUp(isRetry: true))
    }
    BackupAgenda.end(&status, .init(step: "upload", detail: ""), at: time(hours: 6))
    #expect(try nightly().next(status, at: time(hours: 9)) == .wait(until: time(hours: 27)))
    status.failures = 0
    BackupAgenda.end(&status, .init(step: "verification", detail: ""), at: time(hours: 6))
    #expect(status.retryAt == nil)
}

@Test func anInterruptedBackupIsRepeatedAndAWrongClockHoldsNoneUp() throws {
    var status = BackupStatus(repository: "node:a", since: time(hours: 0))
    status.attemptedAt = time(hours: 90_000)
    status.isRunning = true
    let resumed = BackupAgenda.resume(status, repository: "node:a", at: time(hours: 4))
    #expect(!resumed.isRunning && resumed.failure?.step == "agent" && resumed.attemptedAt == time(hours: 4))
    #expect(try nightly().next(resumed, at: time(hours: 5)) == .backUp(isRetry: true))
}

@Test func onlySnapshotsThatNoPruningExplainsAreALoss() {
    let old = BackupStatus.Snapshot(id: "0a", time: time(hours: 1))
    let new = BackupStatus.Snapshot(id: "0b", time: time(hours: 2))
    var known = BackupStatus(repository: "offsite", since: time(hours: 0))
    BackupAgenda.see([new, old], of: "web", in: &known, at: time(hours: 3))
    func loss(_ status: BackupStatus, seeing listed: [BackupStatus.Snapshot], of saver: String = "web") -> Timestamp? {
        var status = status
        BackupAgenda.see(listed, of: saver, in: &status, at: time(hours: 4))
        return status.loss?.newest
    }
    #expect(loss(known, seeing: [new, old]) == nil)
    #expect(loss(known, seeing: [new]) == old.time && loss(known, seeing: []) == new.time)
    let moved = known.handedOver(at: time(hours: 3))
    #expect(loss(moved, seeing: [new]) == nil && loss(moved, seeing: [old]) == new.time)
    #expect(loss(moved, seeing: [], of: "app") == nil)
}

@Test func aFailedCheckCountsUntilOnePassesAlsoAfterARestore() {
    let snapshot = BackupStatus.Snapshot(id: "0a", time: time(hours: 1))
    var status = BackupStatus(repository: "offsite", since: time(hours: 0))
    BackupAgenda.see([snapshot], of: "web", in: &status, at: time(hours: 2))
    BackupAgenda.doubt(&status, after: .init(step: "repository", detail: ""))
    #expect(status.seenSnapshots.isEmpty)
    BackupAgenda.see([snapshot], of: "web", in: &status, at: time(hours: 3))
    #expect(status.seenSnapshots == [snapshot] && status.listedAt == time(hours: 2))
    BackupAgenda.doubt(&status, after: .init(step: "verification", detail: ""))
    status = status.handedOver(at: time(hours: 4))
    BackupAgenda.see([snapshot], of: "web", in: &status, at: time(hours: 4))
    #expect(status.seenSnapshots.isEmpty)
}

@Test func snapshotsAreGroupedByVolumeWithTheNewestFirst() {
    let listed = """
        [{"id": "0a", "time": "1970-01-01T01:00:00Z", "tags": ["data"]}, {"id": "0b", "time": "1970-01-01T02:00:00Z", "tags": ["data"]},
        {"id": "0c", "time": "1970-01-01T02:00:00Z"}, {"id": "--help", "time": "1970-01-01T02:00:00Z", "tags": ["data"]}]
        """
    #expect(
        Repository.parse(Array(listed.utf8)) == [
            "data": [.init(id: "0b", time: time(hours: 2)), .init(id: "0a", time: time(hours: 1))]
        ])
    #expect(Repository.parse(Array("Fatal".utf8)) == nil)
}

@Test func aRestoreTakesNoEarlierBackupThanItHasNamed() throws {
    let earlier = BackupStatus.Snapshot(id: "0a", time: time(hours: 1))
    let named = BackupStatus.Snapshot(id: "0b", time: time(hours: 2))
    var source = VolumeSeed.Source(volume: "data", snapshot: named)
    source.newest = .init(upTo: named.time, volumes: ["data"])
    #expect(try Repository.snapshot(for: source, among: ["data": [named, earlier]]) == named)
    #expect(throws: (any Error).self) { try Repository.snapshot(for: source, among: ["data": [earlier]]) }
    // The list of a lost node is out of date, so that order has only a limit.
    source.newest?.upTo = time(hours: 3)
    #expect(try Repository.snapshot(for: source, among: ["data": [earlier]]) == earlier)
}

@Test func noDamagedCallNamesAPlaceOutsideItsRepository() throws {
    let hash = String(repeating: "ab", count: 32)
    #expect(RepositoryLayout.place(of: "data/\(hash)") == "data/ab/\(hash)")
    for name in ["", "..", "data/../config", "../keys/\(hash)", "unfinished/\(hash)", "keys/\(hash)/"] {
        #expect(RepositoryLayout.place(of: name) == nil)
    }
    let call = VolumeCall(.writeFile, try #require(VolumeRecord.ID("a.db.0:data")), name: "keys/\(hash)")
    let message = call.message(with: [0, 1])
    #expect(VolumeCall.parse(message)?.call == call && VolumeCall.parse(message)?.payload == [0, 1])
    var random = SplitMix64(seed: 1)
    for _ in 0..<1_000 {
        var damaged = message
        let index = Int.random(in: damaged.indices, using: &random)
        damaged[index] = Array("./-0\0\"".utf8).randomElement(using: &random) ?? 0
        guard let read = VolumeCall.parse(damaged)?.call else { continue }
        let parts = ["\(read.instance)", read.volume ?? ""]
        #expect(read.offset >= 0 && read.length >= 0 && !parts.contains { $0.contains("/") })
        #expect(RepositoryLayout.place(of: read.name)?.contains(".") != true)
    }
}

@Test func aSecondCreationDropsTheKeyOfOneThatWasCutOff() throws {
    let storage = RepositoryStore(root: FileManager.default.temporaryDirectory.path + "/\(UUID())")
    defer { try? FileManager.default.removeItem(atPath: storage.root) }
    let keys = ["a", "b", "c"].map { String(repeating: $0, count: 64) }
    for name in ["keys/\(keys[0])", "keys/\(keys[1])", "config", "keys/\(keys[2])"] {
        var call = VolumeCall(.writeFile, InstanceID(assembly: "a", component: "db", index: 0), name: name)
        call.length = 1
        _ = try storage.answer(call, [1])
    }
    #expect(
        try FileManager.default.contentsOfDirectory(atPath: "\(storage.root)/a.db.0/keys").sorted() == [
            keys[1], keys[2],
        ])
}
