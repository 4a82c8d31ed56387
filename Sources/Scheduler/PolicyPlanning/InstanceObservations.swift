import LaunchModel

/// A healer's observations of one instance since its last remedy.
struct InstanceObservations: Sendable {
    /// This many quick ends in a row are a crash loop.
    private static let loopFailures = 3
    /// The agent, too, forgets failures after a minute of running.
    private static let steadyMilliseconds: Int64 = 60_000

    /// The observations start again when one of these changes.
    private struct Treatment: Equatable {
        var token: Int64
        var generation: Int
        var revision: Int?
        var restart: Int?
        var remedy: Steering.Remedy?
    }

    private var treatment: Treatment?
    /// Says how the instance fails at this moment.
    private(set) var symptom: String?
    /// It stays set through the short runs of a crash loop.
    private(set) var failingSince: Int64?
    private(set) var wellSince: Int64?

    mutating func observe(_ placed: Situation.Placed, remedy: Steering.Remedy?, now: Int64) {
        let assignment = placed.assignment
        let present = Treatment(
            token: placed.token, generation: assignment.generation, revision: assignment.revision,
            restart: assignment.restart, remedy: remedy)
        // A report from before a restart says nothing about its success.
        let restart = max(assignment.restart ?? 0, remedy?.restart ?? 0)
        if treatment != present { self = InstanceObservations() }
        guard assignment.run, let report = placed.report, report.generation == assignment.generation,
            report.restart ?? 0 >= restart
        else {
            self = InstanceObservations()
            return
        }
        treatment = present
        let isLooping = report.failures ?? 0 >= Self.loopFailures
        symptom = Self.symptom(in: report, isLooping: isLooping)
        wellSince = report.state == .running || report.state == .completed ? wellSince ?? now : nil
        if symptom != nil {
            failingSince = failingSince ?? now
        } else if let wellSince, !isLooping || now - wellSince >= Self.steadyMilliseconds {
            failingSince = nil
        }
    }

    private static func symptom(in report: Report, isLooping: Bool) -> String? {
        if let answer = report.unhealthy { return "its health check fails (\(answer.prefix(200)))" }
        if report.state == .failed {
            return "it has failed (\((report.lastEnd?.text ?? report.reason ?? "no reason").prefix(200)))"
        }
        guard report.state == .waiting, isLooping else { return nil }
        return "it failed \(report.failures ?? 0) times in a row (\((report.reason ?? "no reason").prefix(200)))"
    }
}
