import LaunchModel
import Scheduler
import Timetable

/// All faults of a cluster at one moment, each under its ``Incident/subject``. The causes are those of `megam why`.
package struct Symptoms: Sendable {
    package var all: [String: Symptom] = [:]

    /// - Parameters:
    ///   - unit: the milliseconds of ``Symptom/Patience/brief``.
    ///   - zones: finds a time zone by its name.
    package init(
        _ view: ClusterView, _ around: Surroundings, _ book: IncidentView, at now: Timestamp, unit: Int64,
        zones: @escaping (String) -> ZoneRules?
    ) {
        var examination = Examination(view: view, around: around, book: book, now: now, unit: unit, zones: zones)
        for entry in book.incidents.values where entry.incident.isOpen {
            examination.openFindings[entry.incident.subject] = entry.incident.finding
        }
        for name in view.assemblies.keys.sorted() { examination.examineAssembly(name) }
        examination.examineGitSources()
        examination.examineCluster()
        examination.examineControllers()
        all = examination.found
    }
}

/// The work of finding ``Symptoms``.
struct Examination {
    let view: ClusterView
    let around: Surroundings
    let book: IncidentView
    let now: Timestamp
    let unit: Int64
    let zones: (String) -> ZoneRules?
    /// The findings of the open incidents, by subject.
    var openFindings: [String: Incident.Finding] = [:]
    var found: [String: Symptom] = [:]
    /// The number of instances that have no other place than a lost node, by node.
    var stranded: [String: Int] = [:]
    var affected: [String: [Incident.Affected]] = [:]
    var dependants: [String: Set<String>] = [:]

    /// The node on which an upgrade or a round of reboots works.
    var maintainedNode: String? { view.rollout?.value.flatMap { $0.state == .running ? $0.step?.node : nil } }

    func isAlive(_ node: String) -> Bool { view.alive[node] != nil }

    func age(of time: Timestamp) -> Int64 { now.milliseconds - time.milliseconds }

    /// The first symptom of a subject counts, so the gravest must come first.
    mutating func add(
        _ subject: String, _ finding: Incident.Finding, _ patience: Symptom.Patience, assembly: String? = nil
    ) {
        if found[subject] == nil { found[subject] = Symptom(finding: finding, patience: patience, assembly: assembly) }
    }

    static func subject(ofNode node: String) -> String { "node/\(node)" }
}
