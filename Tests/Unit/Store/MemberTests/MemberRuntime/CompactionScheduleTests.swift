import GulpdFlags
import StateMachine
import Testing

@testable import MemberRuntime

@Suite struct CompactionScheduleTests {
    private let second: Int64 = 1_000_000_000

    /// Plays a member whose revision is the second of its run, plus 1.
    /// - Returns: when it compacts (in seconds), and to which revision.
    private func play(
        _ rule: AutoCompaction, seconds: Int64, isLeader: (Int64) -> Bool = { _ in true },
        isLost: (Int64) -> Bool = { _ in false }
    ) -> [[Int64]] {
        var schedule = CompactionSchedule(rule, now: 0, revision: 1)
        var compacted: Int64 = -1
        var done: [[Int64]] = []
        while schedule.nextTurn <= seconds * second {
            let now = schedule.nextTurn
            let time = now / second
            guard
                let target = schedule.turn(
                    now: now, revision: time + 1, compacted: compacted, isLeader: isLeader(time))
            else { continue }
            done.append([time, target])
            if !isLost(time) { compacted = target }
        }
        return done
    }

    /// The revision was looked at a tenth of a period before, so that is how much more is kept than was asked for.
    @Test func aPeriodOfMinutesIsKeptAndCompactedOnceInEach() {
        let done = play(.periodic(nanoseconds: 600 * second), seconds: 2_500)
        #expect(done == [[600, 1], [1_200, 541], [1_800, 1_141], [2_400, 1_741]])
    }

    @Test func aLongPeriodIsCompactedEveryHourAfterTheFirst() {
        let hour: Int64 = 3_600
        let done = play(.periodic(nanoseconds: 24 * hour * second), seconds: 27 * hour)
        #expect(done == [[86_400, 1], [90_000, 3_241], [93_600, 6_841], [97_200, 10_441]])
    }

    @Test func aNewLeaderGoesOnWithWhatItHasSeenAsAFollower() {
        let done = play(.periodic(nanoseconds: 600 * second), seconds: 1_500, isLeader: { $0 >= 900 })
        #expect(done == [[900, 241], [1_500, 841]])
    }

    @Test func aCompactionThatWasLostIsAskedForAgainSoon() {
        let done = play(.periodic(nanoseconds: 600 * second), seconds: 1_300, isLost: { $0 == 600 })
        #expect(done == [[600, 1], [660, 1], [1_260, 601]])
    }

    @Test func soManyRevisionsAreKept() {
        let done = play(.revision(count: 500), seconds: 1_200)
        #expect(done == [[600, 101], [900, 401], [1_200, 701]])
        #expect(play(.revision(count: 5_000), seconds: 3_000) == [])
        #expect(play(.off, seconds: 3_000) == [])
    }

    /// Ten instances whose outputs never rest, each of which is written every half a minute.
    @Test func aMonthOfAgentsStaysInBounds() throws {
        var store = try Store(history: MemoryHistory())
        var schedule = CompactionSchedule(.ofPlatform, now: 0, revision: store.revision)
        func put(_ key: String, _ value: [UInt8]) throws {
            _ = try store.apply(.put(PutCommand(key: Array(key.utf8), value: value)))
            _ = store.takeEvents()
        }
        #expect(!store.carriesPlatform)
        try put("/megam/nodes/vm1", [1])
        #expect(store.carriesPlatform)
        var most = 0
        var compactions = 0
        var writtenAt: Int64 = 0
        while schedule.nextTurn < 30 * 86_400 * second {
            let now = schedule.nextTurn
            while writtenAt < now {
                writtenAt += 30 * second
                for index in 0..<10 { try put("/megam/reports/vm1/a.b.\(index)", [UInt8](repeating: 7, count: 600)) }
            }
            let target = schedule.turn(
                now: now, revision: store.revision, compacted: store.compactedRevision, isLeader: true)
            if let target {
                _ = try store.apply(.compact(CompactCommand(revision: target)))
                while store.compactStep(budget: 10_000) {}
                compactions += 1
            }
            most = max(most, store.storedBytes)
        }
        #expect(compactions > 700)
        // Two hours and a bit of it, where a month would be 600 MB.
        #expect(most < 3 << 20)
    }

    @Test func withoutWritesNothingIsCompactedTwice() {
        var schedule = CompactionSchedule(.revision(count: 10), now: 0, revision: 100)
        #expect(schedule.turn(now: 300 * second, revision: 100, compacted: -1, isLeader: true) == 90)
        #expect(schedule.turn(now: 600 * second, revision: 100, compacted: 90, isLeader: true) == nil)
        #expect(schedule.turn(now: 601 * second, revision: 200, compacted: 90, isLeader: true) == nil)
    }
}
