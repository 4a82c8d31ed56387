import Testing

@testable import EtcdServer

struct BackupPlanTests {
    private let plan = BackupPlan(intervalSeconds: 100, keptCount: 2)
    private let earlier = [
        Backup(time: 300, revision: 9), Backup(time: 100, revision: 5), Backup(time: 200, revision: 9),
    ]

    private func secondsUntilDue(after backups: [Backup], now: Int) -> Int64 {
        var plan = plan
        let now = BackupPlan.Moment(wall: now, uptime: .seconds(7))
        plan.found(backups, at: now)
        return plan.timeUntilDue(at: now).components.seconds
    }

    @Test(arguments: [-31_536_000, -150, 0, 31_536_000])
    func settingTheClockMovesNeitherTheNextBackupNorTheAgeOfTheLast(step: Int) {
        var plan = plan
        plan.made(earlier[0], at: BackupPlan.Moment(wall: 300, uptime: .seconds(10)))
        let now = BackupPlan.Moment(wall: 330 + step, uptime: .seconds(40))
        plan.found(earlier, at: now)
        #expect(plan.timeUntilDue(at: now) == .seconds(70))
        #expect(plan.lastTime(at: now) == now.wall - 30)
    }

    @Test func aDeletedBackupNoLongerCounts() {
        var plan = plan
        let now = BackupPlan.Moment(wall: 300, uptime: .seconds(10))
        plan.made(earlier[0], at: now)
        plan.found([earlier[1]], at: now)
        #expect(plan.timeUntilDue(at: now) == .zero && plan.lastTime(at: now) == 100)
    }

    @Test func backupsFromTheFutureDoNotPushOutLaterOnesOfTheSameRevision() {
        let future = Backup(time: 99_999, revision: 9)
        #expect(plan.outdated(among: [future, earlier[0]], by: Backup(time: 500, revision: 9)) == [future])
    }

    @Test func aBackupThatReplacedAFileOfItsNameStays() {
        #expect(BackupPlan(intervalSeconds: 100, keptCount: 1).outdated(among: [earlier[0]], by: earlier[0]).isEmpty)
    }

    @Test func aBackupIsDueOneIntervalAfterTheLast() {
        #expect(secondsUntilDue(after: [], now: 5) == 0)
        #expect(secondsUntilDue(after: earlier, now: 330) == 70)
        #expect(secondsUntilDue(after: earlier, now: 9000) == 0)
    }

    @Test func aBackupFromTheFutureDelaysNoneAndGoesInItsTurn() {
        let future = Backup(time: 99_999, revision: 2)
        #expect(secondsUntilDue(after: [future], now: 500) == 0)
        #expect(plan.outdated(among: [future, earlier[0]], by: Backup(time: 500, revision: 9)) == [future])
    }

    @Test(arguments: [(0, []), (1, [100, 200, 300]), (2, [100, 200]), (4, []), (Int.max, [])] as [(Int, [Int])])
    func theOldestGo(kept: Int, gone: [Int]) {
        let plan = BackupPlan(intervalSeconds: 100, keptCount: kept)
        #expect(plan.outdated(among: earlier, by: Backup(time: 400, revision: 9)).map(\.time) == gone)
    }

    @Test func anEmptiedStoreDoesNotPushOutTheBackupsOfItsData() {
        #expect(plan.outdated(among: earlier, by: Backup(time: 400, revision: 1)).isEmpty)
    }

    @Test func onlyExactNamesAreBackups() {
        #expect(Backup(name: "20010909T014640Z-r42.db") == Backup(time: 1_000_000_000, revision: 42))
        let others: [Substring] = [
            "", "next.part", "20010909T014640Z-r42.db.keep", "20010909T014640Z-r042.db", "20011309T014640Z-r42.db",
            "2147483647T2147483647Z-r1.db",
        ]
        for name in others { #expect(Backup(name: name) == nil) }
    }
}
