import CloudModel
import LaunchModel
import Testing

@Suite struct ClusterDrillScheduleTests {
    private let now = Timestamp(milliseconds: 1_800_000_000_000)
    private let day: Int64 = 86_400_000

    private func weekly(backups: Int) -> OffsiteStatus {
        var status = OffsiteStatus(to: "s3:https://host/bucket", everySeconds: 3_600)
        status.drillSeconds = 7 * 86_400
        status.number = backups
        return status
    }

    @Test func theFirstIsDueAfterADayOfBackupsOrWhenAskedFor() {
        #expect(weekly(backups: 23).millisecondsUntilDrill(at: now) == nil)
        var status = weekly(backups: 24)
        #expect(status.millisecondsUntilDrill(at: now) == 0)
        status.drillSeconds = nil
        #expect(status.millisecondsUntilDrill(at: now) == nil)
        status.drillsAsked = 1
        #expect(status.millisecondsUntilDrill(at: now) == 0)
    }

    @Test func aFailureIsRepeatedSoonerAndAWrongClockHoldsNothingUp() {
        let week: Int64 = 7 * day
        var status = weekly(backups: 30)
        status.drill = TrialSummary(.checked, startedAt: now, endedAt: now)
        #expect(status.millisecondsUntilDrill(at: now) == week)
        status.drill?.outcome = .failed
        #expect(status.millisecondsUntilDrill(at: now) == day)
        status.drill?.endedAt = Timestamp(milliseconds: now.milliseconds + week)
        #expect(status.millisecondsUntilDrill(at: now) == 0)
    }
}
