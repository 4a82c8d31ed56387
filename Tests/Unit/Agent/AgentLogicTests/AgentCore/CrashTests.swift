import LaunchModel
import RunModel
import Testing

@testable import AgentCore

@Suite struct CrashTests {
    private typealias H = PlanHarness

    @Test func aReportKeepsTheLatestCrashesBetweenTwoOfThemAndUntilTheNextRevision() throws {
        var h = H()
        let wish = H.wish()
        _ = h.register([H.instance: wish])
        for attempt in 1...12 {
            _ = h.started(H.run(attempt))
            // Runs of more than a minute are no failures in a row, but they are crashes.
            _ = h.pass(.seconds(70))
            _ = h.send(.ended(H.run(attempt), h.end(.exited(code: Int32(attempt)))))
            _ = h.pass(.seconds(1))
        }
        _ = h.started(H.run(13))
        _ = h.pass(.seconds(1))
        let report = try #require(h.report)
        #expect(report.state == .running && report.crashes?.count == 12)
        #expect(report.crashes?.latest.map(\.code) == Array(3...12))
        #expect(report.crashes?.latest.last?.upMilliseconds == 70_000)
        #expect(h.pass(.seconds(100_000)).isEmpty && h.report == report)

        guard case .assigned(let token, var assignment) = wish else { return }
        assignment.revision = 2
        _ = h.send(.changed([H.instance: .assigned(token: token, assignment)]))
        _ = h.send(.ended(H.run(13), h.end(.signalled(15), .stopRequested)))
        #expect(h.report?.revision == 2 && h.report?.crashes == nil)
    }

    @Test(arguments: [
        (["lifecycle: db.create", "old", "lifecycle: app.create", "no disk", "lifecycle: db.stop", "bye"], "no disk"),
        (["1", "2", "3", "4", "lifecycle: any words"], "2 | 3 | 4"),
    ])
    func theReasonQuotesTheScriptThatTheRunnerNames(lines: [String], quoted: String) {
        var h = H()
        _ = h.register([H.instance: H.wish { $0.runsLifecycle = true }])
        _ = h.started(H.run(1))
        let outputs = [
            LifecycleContract.failureOutput: "any words", LifecycleContract.failedScriptOutput: "app.create",
        ]
        _ = h.send(
            .outputs(H.run(1), outputs), .lastLines(H.run(1), lines),
            .ended(H.run(1), h.end(.exited(code: LifecycleContract.finalExitCode))))
        #expect(h.report?.reason == "ended because any words, after \"\(quoted)\"" && h.report?.outputs == [:])
    }
}
