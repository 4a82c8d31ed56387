import Certificates

/// All that the planner knows of a cluster.
package struct ClusterSurvey: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        package var id: UInt64
        /// Empty until the member has started.
        package var name: String
        package var peerURLs: [String]
        /// Whether it has answered a linearizable read.
        package var answers: Bool

        package init(id: UInt64, name: String, peerURLs: [String], answers: Bool) {
            self.id = id
            self.name = name
            self.peerURLs = peerURLs
            self.answers = answers
        }

        /// The peer URLs with `https` and `unixs`.
        package var securePeerURLs: [String] {
            peerURLs.map { url in
                let plain = ["http", "unix"].first { url.hasPrefix($0 + ":") }
                return plain.map { $0 + "s" + url.dropFirst($0.count) } ?? url
            }
        }
    }

    package struct Node: Hashable, Sendable {
        package var isAlive = true
        package var labels: [String: String] = [:]
        /// The instances that are assigned to it, and have not ended.
        package var instances: [String] = []
        /// The instances whose run has, or may have, begun in the open cluster.
        package var openRuns: [String] = []

        package init() {}
    }

    /// A component needs a permission that its organisation lacks.
    package struct MissingPermission: Hashable, Sendable {
        package var component: String
        package var organisation: String
        package var permission: String

        package init(component: String, organisation: String, permission: String) {
            self.component = component
            self.organisation = organisation
            self.permission = permission
        }
    }

    /// Nil in an open cluster.
    package var stage: Stage?
    package var order: SecuringOrder?
    package var progress: [String: MachineProgress] = [:]
    package var admitted: [String: Machine] = [:]
    /// The ids of revoked keys.
    package var revoked: Set<String> = []
    package var members: [Member] = []
    package var standbys: Set<String> = []
    package var nodes: [String: Node] = [:]
    /// Whether self-repair is at work, or a learner catches up.
    package var areMembersChanging = false
    package var hasLogins = false
    package var hasAlarm = false
    /// An engine's name, if none of them has a voter's credentials.
    package var engineWithoutCredentials: String?
    package var missingPermissions: [MissingPermission] = []
    /// Whether the command has the administrator's credentials, as root on a voter has.
    package var hasCredentials = false
    /// The number of secrets that are not sealed. It is counted only once the ports are closed.
    package var plainValues = 0

    package init() {}

    /// The gulpds that take part in the store, as members or as proxies.
    package var machines: Set<String> {
        let reporting = progress.filter { !revoked.contains($0.value.key.id) }.keys
        return standbys.union(members.map(\.name).filter { !$0.isEmpty }).union(reporting)
    }
}
