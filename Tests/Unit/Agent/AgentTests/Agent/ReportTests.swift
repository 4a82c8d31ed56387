import LaunchModel
import RunModel
import Testing

@testable import Agent

@Suite struct ReportTests {
    let web = Scene.instance

    @Test func reportsAreWrittenAtOnceWhenTheStateChangesAndElseOnceASecond() {
        var book = ReportTracker()
        let second = InstanceID(assembly: "hello", component: "web", index: 1)
        var report = Report(token: 7, generation: 1, state: .starting, since: Timestamp(milliseconds: 0))
        let now = BootTime(nanoseconds: 1_000_000_000_000)
        book.begin([second: StoredReport(report: nil, revision: 8)])
        typealias Write = ReportTracker.Write
        var due = book.due([web: report], now)
        #expect(
            due.writes == [
                Write(instance: web, report: report, knownRevision: 0),
                Write(instance: second, report: nil, knownRevision: 8),
            ])
        book.done(due.writes, revision: 9, now)
        report.outputs = ["a": "b"]
        due = book.due([web: report], now + .milliseconds(400))
        #expect(due.writes.isEmpty)
        #expect(due.askAgain == now + .seconds(1))
        let next = [Write(instance: web, report: report, knownRevision: 9)]
        #expect(book.due([web: report], now + .seconds(1)).writes == next)
        report.state = .running
        #expect(book.due([web: report], now + .milliseconds(400)).writes.map(\.report) == [report])
        // Reports from the lease's last registration stay valid; under another lease all is written again.
        book.begin([web: StoredReport(report: report, revision: 12)])
        #expect(book.due([web: report], now).writes.isEmpty)
        book.begin([web: StoredReport(report: nil, revision: 12)])
        #expect(book.due([web: report], now).writes == [Write(instance: web, report: report, knownRevision: 12)])
    }

    /// Traffic follows the role, and changing outputs may have made the pause half a minute long.
    @Test func aReportWhoseWriteGotNoAnswerIsDeletedAlthoughTheBookLacksIt() {
        var book = ReportTracker()
        let report = Report(token: 7, generation: 1, state: .running, since: Timestamp(milliseconds: 0))
        let now = BootTime(nanoseconds: 1_000_000_000_000)
        book.doubt(book.due([web: report], now).writes)
        let writes = book.due([:], now).writes
        #expect(writes == [ReportTracker.Write(instance: web, report: nil, knownRevision: 0)])
        book.done(writes, revision: 9, now)
        #expect(book.due([:], now).writes.isEmpty)
    }

    @Test func aChangeOfRoleIsWrittenAtOnce() {
        var book = ReportTracker()
        var report = Report(token: 7, generation: 1, state: .running, since: Timestamp(milliseconds: 0))
        let now = BootTime(nanoseconds: 1_000_000_000_000)
        for isPrimary in [nil, true, nil] {
            report.isPrimary = isPrimary
            let writes = book.due([web: report], now).writes
            #expect(writes.map(\.report) == [report])
            book.done(writes, revision: 9, now)
        }
    }

    @Test func aReportThatGoesOnChangingIsWrittenEverMoreSeldom() {
        var book = ReportTracker()
        var report = Report(token: 7, generation: 1, state: .running, since: Timestamp(milliseconds: 0))
        let begin = BootTime(nanoseconds: 1_000_000_000_000)
        var writes: [Int] = []
        for second in 0..<3_600 {
            let now = begin + .seconds(second)
            report.outputs = ["queue": "\(second)"]
            let due = book.due([web: report], now)
            guard !due.writes.isEmpty else { continue }
            book.done(due.writes, revision: Int64(second) + 2, now)
            writes.append(second)
        }
        #expect(writes.prefix(6) == [0, 1, 3, 7, 15, 31])
        #expect(writes.count < 130)
        // After some quiet it speaks as soon as it did at first.
        let later = begin + .seconds(4_000)
        report.outputs = ["queue": "a"]
        book.done(book.due([web: report], later).writes, revision: 9_000, later)
        report.outputs = ["queue": "b"]
        #expect(book.due([web: report], later + .seconds(1)).writes.count == 1)
    }

    @Test func aTransactionHasABoundedNumberOfReports() {
        let book = ReportTracker()
        let report = Report(token: 7, generation: 1, state: .starting, since: Timestamp(milliseconds: 0))
        let instances = (0..<250).map { InstanceID(assembly: "hello", component: "web", index: $0) }
        let wanted = Dictionary(uniqueKeysWithValues: instances.map { ($0, report) })
        let due = book.due(wanted, BootTime(nanoseconds: 5))
        #expect(due.writes.count == 60)
        #expect(due.askAgain == BootTime(nanoseconds: 5))
    }

    @Test func aReportWhoseAssignmentIsGoneDoesNotHoldUpOthers() {
        var book = ReportTracker()
        let second = InstanceID(assembly: "hello", component: "web", index: 1)
        let now = BootTime(nanoseconds: 5)
        let report = Report(token: 7, generation: 1, state: .starting, since: Timestamp(milliseconds: 0))
        let wanted = [web: report, second: report]
        let due = book.due(wanted, awaited: [web: 7, second: 7], now)
        #expect(due.writes.count == 2)
        book.refuse(due.writes, assigned: [web: 9, second: 7])
        #expect(book.due(wanted, awaited: [web: 7, second: 7], now).writes.map(\.instance) == [second])
        // The assignment that is there now has its own report.
        #expect(book.due(wanted, awaited: [web: 9, second: 7], now).writes.count == 2)
    }

    @Test func thePauseAfterReportsThatWereNotWrittenDoublesUpToASecond() {
        let pauses = [0, 1, 2, 5, 6, 1_000].map { NodeLoop.pause(afterMismatches: $0) }
        #expect(pauses == [20, 40, 80, 640, 1_000, 1_000].map { .milliseconds($0) })
    }

    @Test func aLateRenewalOfTheLeaseIsSeenBeforeTheGuardsDeadline() {
        let lease = Duration.seconds(5)
        let renewedWithLeft = NodeLoop.margin(lease) + .milliseconds(200)
        for phase in 0..<20 {
            var left = lease - .milliseconds(50 * phase)
            while left > renewedWithLeft { left -= NodeLoop.pause(leaseLeft: left, of: lease) }
            #expect(left > NodeLoop.margin(lease))
        }
    }

    @Test func outputsThatAreNoneAreIgnored() {
        let text = "a=1\nb = 2\n=x\nnothing\nurl=http://h:1/?a=b\r\na=3\nbell=\u{7}\n9=x\n\u{e9}=x\nlast=yes"
        #expect(Outputs.parse(Array(text.utf8)) == ["a": "3", "url": "http://h:1/?a=b", "last": "yes"])
        #expect(Outputs.parse([0x61, 0x3d, 0xff, 0x0a]).isEmpty)
        let many = (0..<100).map { "n\($0)=x\n" }.joined()
        #expect(Outputs.parse(Array(many.utf8)).count == Outputs.mostNames)
        let long = "a=1\nb=" + String(repeating: "x", count: 5_000)
        #expect(Outputs.parse(Array(long.utf8)) == ["a": "1"])
    }
}
