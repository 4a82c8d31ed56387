import LaunchModel

/// An incident as one reader may see it: in `megam incidents`, on the page, and in a message.
package struct IncidentReport: Record {
    /// An assembly that stays broken because of a lost node.
    package struct Affected: Record {
        package var assembly: String
        package var text: String
        package var next: String
    }

    /// A message has no room for more, and `megam list` has all.
    private static let mostAffected = 20

    package var id: Int
    package var kind: Incident.Kind
    package var name: String?
    package var organisation: String?
    package var title: String
    /// The sentences of ``cause`` and ``steps``.
    package var text, next: String
    package var cause: Cause
    package var steps: [NextStep]
    package var lastLines: [String]
    package var affected: [Affected]
    package var openedAt: Timestamp
    package var closedAt: Timestamp?
    package var relapses: Int
    /// Set only while the silence lasts.
    package var silencedUntil: Timestamp?
    package var silencedBy: String?

    /// - Parameter sees: whether the reader may see an organisation's assemblies.
    package init(_ incident: Incident, at now: Timestamp, sees: (String) -> Bool) {
        let finding = incident.finding
        id = incident.number
        kind = finding.kind
        name = finding.name
        organisation = finding.organisation
        title = finding.title
        text = finding.cause.fact
        next = NextStep.describe(finding.steps)
        cause = finding.cause
        steps = finding.steps
        lastLines = finding.lastLines ?? []
        affected = finding.affected.filter { sees($0.organisation) }.prefix(Self.mostAffected).map {
            Affected(assembly: $0.assembly, text: $0.cause.fact, next: NextStep.describe($0.steps))
        }
        openedAt = incident.openedAt
        closedAt = incident.closedAt
        relapses = incident.relapses
        guard incident.isSilenced(at: now) else { return }
        silencedUntil = incident.silencedUntil
        silencedBy = incident.silencedBy
    }
}

extension Incident.Finding {
    fileprivate var title: String {
        let subject = name ?? "the cluster"
        return switch kind {
        case .down: "\(subject) is down"
        case .degraded: "\(subject) lacks instances"
        case .crashLoop: "\(subject) keeps crashing"
        case .rolledBack: "the update of \(subject) was rolled back"
        case .routeWithoutInstances: "a route of \(subject) has no instance"
        case .jobFailed: "the job \(cause.instance?.component ?? "") of \(subject) has not succeeded"
        case .backupFailed: "the backup of \(subject) has failed"
        case .backupOverdue: "the backup of \(subject) is overdue"
        case .certificate: "\(subject) needs a new certificate"
        case .nodeLost: "the node \(subject) is lost"
        case .doorFailed: "the door on \(subject) has failed"
        case .diskFilling: "the disk of \(subject) is filling"
        case .storeNearQuota: "the store is near its quota"
        case .noSpareVoter: "the store has no spare voter"
        case .poolBlocked: "the pool \(subject) cannot make machines"
        case .cloudCredentials: "the credentials for the cloud \(subject) fail"
        case .other: "\(subject) has a fault"
        }
    }
}
