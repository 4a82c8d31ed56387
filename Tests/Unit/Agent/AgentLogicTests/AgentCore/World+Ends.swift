import LaunchModel

@testable import AgentCore

/// The world's jobs and crashes.
extension World {
    static func makeJob(_ component: inout ComponentSpecification) {
        component.isJob = true
        component.restart.when = .onFailure
    }

    /// The engine judges an update by these parts of the reports, so none may be invented or counted twice.
    mutating func checkEnds(in reports: [InstanceID: Report]) {
        for (instance, report) in reports where report.crashes != nil || report.state == .completed {
            let ends = ownEnds.filter {
                $0.key.instance == instance && $0.key.token == report.token && $0.revision == report.revision ?? 1
            }
            let crashes = ends.map(\.outcome).filter { $0.ending != .exited(code: 0) }
            if report.state == .completed {
                check(crashes.count < ends.count, "\(instance) has completed without exit code 0 in its revision")
                seen.insert("completed")
            }
            guard let told = report.crashes else { continue }
            let times = crashes.map(\.endedAt)
            check(told.count <= crashes.count, "\(instance) reports \(told.count) crashes of \(crashes.count)")
            check(told.latest.allSatisfy { times.contains($0.time.milliseconds) }, "\(instance) invents a crash")
            if told.count > 1, report.state == .running { seen.insert("crash loop") }
        }
    }
}
