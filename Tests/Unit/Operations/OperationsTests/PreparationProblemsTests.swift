import LaunchModel
import Testing

@testable import Operations

@Suite struct PreparationProblemsTests {
    private let web = InstanceID(assembly: "shop", component: "web", index: 0)
    private let refusal = "pulling a:1, but docker.io answers HTTP 429"

    @Test func aRefusalBeforeTheFirstRunIsShownOnce() {
        var news = PreparationProblems()
        var report = Report(token: 1, generation: 1, state: .starting, since: .now)
        report.reason = refusal
        let lines = (1...2).map { _ in news.line(about: web, report: report) }
        #expect(lines == ["shop.web.0: \(refusal)", nil])
        report.reason = "it has started"
        report.pid = 7
        #expect(news.line(about: web, report: report) == nil)
    }

    @Test func aRefusalInAPreflightIsShown() {
        var news = PreparationProblems()
        let line = news.line(aboutUpdate: Cause.preparing(instance: web, node: "n1", detail: refusal))
        #expect(line == "shop.web.0: \(refusal)")
    }
}
