import Testing

@testable import Backups

struct BackupPlanTests {
    private let plan = BackupPlan(intervalSeconds: 100, keptCount: 2)
    private let earlier = [
        Backup(time: 300, revision: 9), Backup(time: 100, revision: 5), Backup(time: 200, revision: 9),
    ]

    @Test func aBackupIsDueOneIntervalAfterTheLast() {
        #expect(plan.secondsUntilDue(after: [], now: 5) == 0)
        #expect(plan.secondsUntilDue(after: earlier, now: 330) == 70)
        #expect(plan.secondsUntilDue(after: earlier, now: 9000) == 0)
    }

    @Test func aBackupFromTheFutureDelaysNoneAndGoesInItsTurn() {
        let future = Backup(time: 99_999, revision: 2)
        #expect(plan.secondsUntilDue(after: [future], now: 500) == 0)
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
