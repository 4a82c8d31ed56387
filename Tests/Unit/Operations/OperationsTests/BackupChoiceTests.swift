import LaunchModel
import Testing

@testable import Operations

@Test func aRestoreTakesTheNewestTimeThatAllVolumesShare() {
    func snapshots(_ times: Int64...) -> [BackupStatus.Snapshot] {
        times.map { .init(id: "\($0)", time: Timestamp(milliseconds: $0)) }
    }
    // The backup at 4 failed halfway, and the volume `logs` was added before 3.
    let all = ["data": snapshots(4, 3, 2, 1), "logs": snapshots(3)]
    func chosen(upTo limit: Int64?) -> [String]? {
        BackupStatus.choose(among: all, upTo: limit.map(Timestamp.init(milliseconds:)))?.sources
            .map { "\($0.volume) \($0.snapshot?.id ?? "")" }
    }
    #expect(chosen(upTo: nil) == ["data 3", "logs 3"])
    #expect(chosen(upTo: 2) == ["data 2"])
    #expect(chosen(upTo: 0) == nil)
}

@Test func aNewBackupIsLaterThanAllInTheRepositoryWhateverTheClockSays() {
    let future = [BackupStatus.Snapshot(id: "a", time: Timestamp(milliseconds: 9_000))]
    #expect(BackupStatus.time(after: future, at: Timestamp(milliseconds: 5_000)).milliseconds == 10_000)
    #expect(BackupStatus.time(after: future, at: Timestamp(milliseconds: 20_000)).milliseconds == 20_000)
}
