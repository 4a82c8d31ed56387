import LaunchModel

/// An incident as one reader may see it: in `megam incidents`, in the web UI, and in a message.
package struct IncidentReport: Record {
    /// An assembly that stays broken because of a lost node or a broken network path.
    package struct Affected: Record {
        package var assembly: String
        package var text: String
        package var next: String
    }

    /// A message has no space for more, and `megam list` has all.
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
    /// Since when the fault has been gone, also while the incident is still open.
    package var recoveredAt: Timestamp?
    package var closedAt: Timestamp?
    package var relapses: Int
    package var reopenedAt: Timestamp?
    /// Set only while the silence lasts.
    package var silencedUntil: Timestamp?
    package var silencedBy: String?

    /// - Parameter sees: whether the reader may see an organisation's assemblies, or the cluster's own things for nil.
    package init(_ incident: Incident, at now: Timestamp, sees: (String?) -> Bool) {
        let finding = incident.finding
        id = incident.number
        kind = finding.kind
        name = finding.name
        organisation = finding.organisation
        title = finding.title
        text = finding.cause.fact
        steps = sees(finding.organisation) ? finding.steps : []
        next = sees(finding.organisation) ? NextStep.describe(steps) : "that is the work of the cluster's admins"
        cause = finding.cause
        lastLines = finding.lastLines ?? []
        affected = finding.affected.filter { sees($0.organisation) && !$0.hasRecovered }.prefix(Self.mostAffected).map {
            Affected(assembly: $0.assembly, text: $0.cause.fact, next: NextStep.describe($0.steps))
        }
        openedAt = incident.openedAt
        recoveredAt = incident.recoveredAt
        closedAt = incident.closedAt
        reopenedAt = incident.reopenedAt
        relapses = incident.relapses
        guard incident.isSilenced(at: now) else { return }
        silencedUntil = incident.silencedUntil
        silencedBy = incident.silencedBy
    }
}

extension IncidentReport {
    /// Names the fault in the message about its end, where ``title`` would read as a new alarm.
    package var matter: String {
        let subject = name ?? "the cluster"
        return switch kind {
        case .down, .routeWithoutInstances: "the outage of \(subject)"
        case .degraded: "the lack of instances in \(subject)"
        case .crashLoop: "the crash loop of \(subject)"
        case .rolledBack: "the failed update of \(subject)"
        case .routePassword: "the public password of a route of \(subject)"
        case .jobFailed: "the failure of the job \(cause.instance?.component ?? "") of \(subject)"
        case .backupFailed, .backupOverdue: "the gap in the backups of \(subject)"
        case .backupsLost: "the loss of backups of \(subject)"
        case .drillFailed: "the failed drill of \(subject)"
        case .pushFailed: "the failed push to \(subject)"
        case .gitFailed: "the trouble with the repository of \(subject)"
        case .certificate: "the trouble with the certificate of \(subject)"
        case .nodeLost: "the loss of the node \(subject)"
        case .doorFailed: "the failure of the ingress node on \(subject)"
        case .diskFilling: "the lack of disk space on \(subject)"
        case .networkBroken: "the fault of the private network"
        case .wayBroken: organisation == nil ? "the broken network path on \(subject)" : "the closed port of \(subject)"
        case .storeNearQuota: "the lack of space in the store"
        case .noSpareVoter: "the lack of a spare voter"
        case .memberSick: "the fault of the store's member \(subject)"
        case .poolBlocked: "the trouble of the pool \(subject)"
        case .cloudCredentials: "the trouble with the credentials for the cloud \(subject)"
        case .controllerFailing: "the failure of the \(subject) controller"
        case .reportedFault, .other: "the fault of \(subject)"
        }
    }
}

extension Incident.Finding {
    fileprivate var title: String {
        let subject = name ?? "the cluster"
        return switch kind {
        case .down: "\(subject) is down"
        case .degraded: "\(subject) lacks instances"
        case .crashLoop: "\(subject) \(cause.total == 0 ? "cannot start" : "keeps crashing")"
        case .rolledBack: "the update of \(subject) was rolled back"
        case .routeWithoutInstances: "a route of \(subject) has no instance"
        case .routePassword: "a route of \(subject) had a public password"
        case .jobFailed: "the job \(cause.instance?.component ?? "") of \(subject) has not succeeded"
        case .backupFailed: "the backup of \(subject) has failed"
        case .backupOverdue: "the backup of \(subject) is overdue"
        case .backupsLost: "backups of \(subject) have vanished"
        case .drillFailed: "the backup of \(subject) has failed its drill"
        case .pushFailed: "the last push to \(subject) was not deployed"
        case .gitFailed: "\(subject) cannot use its repository"
        case .certificate: "\(subject) needs a new certificate"
        case .nodeLost: "the node \(subject) is lost"
        case .doorFailed: "the ingress node on \(subject) has failed"
        case .diskFilling: "the disk of \(subject) is \(cause.kind == .diskFilling ? "filling" : "full")"
        case .networkBroken: "the private network is broken"
        case .wayBroken:
            organisation == nil ? "a network path on \(subject) is broken" : "\(subject) refuses its visitors"
        case .storeNearQuota: "the store is near its quota"
        case .noSpareVoter: "the store has no spare voter"
        case .memberSick: "the store's member \(subject) is sick"
        case .poolBlocked: "the pool \(subject) cannot make machines"
        case .cloudCredentials: "the credentials for the cloud \(subject) fail"
        case .controllerFailing: "the \(subject) controller keeps failing"
        case .reportedFault: "\(subject) reports a fault"
        case .other: "\(subject) has a fault"
        }
    }
}
