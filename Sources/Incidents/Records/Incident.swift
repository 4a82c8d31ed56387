import LaunchModel

/// A fault that has lasted. The leading engine opens and closes it, and people silence it.
package struct Incident: Record {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        /// No instance of some component runs.
        case down
        /// Some instances cannot run, but each component has one that does.
        case degraded
        case crashLoop = "crash-loop"
        case rolledBack = "rolled-back"
        case routeWithoutInstances = "route-without-instances"
        case routePassword = "route-password"
        /// An instance says that something is wrong with it.
        case reportedFault = "reported-fault"
        case jobFailed = "job-failed"
        case backupFailed = "backup-failed"
        case backupOverdue = "backup-overdue"
        case backupsLost = "backups-lost"
        case drillFailed = "drill-failed"
        /// A repository that was followed cannot be read any more, or its forge refuses the token.
        case gitFailed = "git-failed"
        case pushFailed = "push-failed"
        case certificate
        case nodeLost = "node-lost"
        case doorFailed = "door-failed"
        case diskFilling = "disk-filling"
        case networkBroken = "network-broken"
        /// A probe keeps failing. It is about a node, or about an assembly whose instance does not listen.
        case wayBroken = "way-broken"
        case storeNearQuota = "store-near-quota"
        case noSpareVoter = "no-spare-voter"
        case memberSick = "member-sick"
        case poolBlocked = "pool-blocked"
        case cloudCredentials = "cloud-credentials"
        case controllerFailing = "controller-failing"
        case other

        /// A later release may add kinds.
        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// An assembly that stays broken because of a lost node or a broken network path.
    package struct Affected: Record {
        package var assembly: String
        package var organisation: String
        package var cause: Cause
        package var steps: [NextStep]
        /// The assembly no longer depends on the node, so the incident has ended for it.
        package var hasRecovered = false
    }

    /// The fault, and the organisation whose business it is.
    package struct Finding: Record {
        package var kind: Kind
        /// The assembly, node, host name, pool, cloud or controller, as the kind says; nil for the store, the network and the cluster's backup.
        package var name: String?
        /// nil for a fault of the cluster.
        package var organisation: String?
        package var cause: Cause
        package var steps: [NextStep]
        package var lastLines: [String]?
        package var affected: [Affected] = []

        init(_ kind: Kind, _ name: String?, _ cause: Cause, steps: [NextStep]? = nil, organisation: String? = nil) {
            self.kind = kind
            self.name = name
            self.organisation = organisation
            self.cause = cause
            self.steps = steps ?? cause.nextSteps
        }
    }

    package var number: Int
    /// Identifies the thing that is broken, such as one launch or one node. Each has at most one open incident.
    package var subject: String
    package var finding: Finding
    package var openedAt: Timestamp
    /// Since when the fault has been gone. The incident stays open for a while, in case it returns.
    package var recoveredAt: Timestamp?
    package var closedAt: Timestamp?

    /// How often it was opened again soon after its end.
    package var relapses = 0
    package var reopenedAt: Timestamp?

    package var silencedUntil: Timestamp?
    package var silencedBy: String?
    /// The channels that were told of the incident and not yet of its end, each with the time of its last message.
    package var told: [String: Timestamp] = [:]
    /// Counts the transactions that have queued messages, so that each message has an id of its own.
    package var mailings = 0

    package var isOpen: Bool { closedAt == nil }

    package func isSilenced(at now: Timestamp) -> Bool { silencedUntil.map { now < $0 } ?? false }

    /// Whether it still needs the attention of an organisation, or of the admins for nil.
    package func isOpen(for organisation: String?) -> Bool {
        guard let organisation, organisation != finding.organisation else { return isOpen }
        return isOpen && finding.affected.contains { $0.organisation == organisation && !$0.hasRecovered }
    }

    /// Whether it is an organisation's own, or has broken one of its assemblies.
    package func concerns(_ organisation: String) -> Bool {
        finding.organisation == organisation || finding.affected.contains { $0.organisation == organisation }
    }
}
