import LaunchModel

/// A cluster as lists show it. It holds nothing secret.
package struct ClusterSummary: Record {
    package enum State: String, Codable, Sendable, CaseIterable {
        case creating, ready, destroying, failed, destroyed
    }

    package var name: String
    package var cloud: String
    package var state: State
    /// The present step, for people.
    package var doing: String
    /// The number that was ordered. The cluster's own pools may have changed it since.
    package var machines: Int
    package var url: String?
    package var created: Timestamp
    package var by: String?
    package var failure: BuildProblem?
    package var blocker: BuildProblem?
    /// The failure or the blocker as a sentence.
    package var message: String?

    package init(_ record: ClusterRecord) {
        name = record.name
        cloud = record.cloud.name
        state =
            switch record.step {
            case .ready: .ready
            case .failed: .failed
            case .destroyed: .destroyed
            default: record.step.isEnding ? .destroying : .creating
            }
        doing = Self.sentence(for: record)
        machines = record.order.machineCount
        url = record.step == .ready ? record.url : nil
        created = record.created
        by = record.caller
        failure = record.failure
        blocker = record.blocker
        message = (blocker ?? failure)?.description
    }

    private static func sentence(for record: ClusterRecord) -> String {
        let founder = record.founderName
        return switch record.step {
        case .checking: "checking the credentials, the size, the image and the packages"
        case .creating: "creating the machine \(founder)" + (record.founderZone.map { " in \($0)" } ?? "")
        case .booting: "waiting for \(founder) to start"
        case .discarding: "deleting \(founder), because its zone is full"
        case .connecting: "waiting for SSH at \(record.host ?? founder)"
        case .rekeying: "replacing the host key"
        case .installing: "installing the packages and founding the cluster"
        case .handingOver: "handing over the cloud and the pools"
        case .growing: "the cluster makes its machines: \(record.readyMachines) of \(record.order.machineCount) joined"
        case .loggingIn: "trying the login at \(record.url ?? founder)"
        case .ready: "ready"
        case .diagnosing: "reading the console of \(founder)"
        case .stopping: "stopping the pools"
        case .deleting: "deleting the machines, until the cloud's list stays empty"
        case .cleaning: "deleting what the machines have shared"
        case .failed, .destroyed: "nothing is left in the cloud"
        }
    }
}

/// The secrets with which an admin gets into a cluster.
package struct ClusterEntry: Record {
    package var name: String
    package var machine: String
    package var host: String
    package var url: String
    package var keys: ShellKeys
    /// The certificates of the cluster's authority at its creation, as PEM.
    package var authority: String?
    /// The link of the first login. It works once, within a day of the creation.
    package var link: String?

    /// Returns nil while the cluster has no machine with an address.
    package init?(_ record: ClusterRecord) {
        guard let host = record.host, let url = record.url, let keys = record.keys else { return nil }
        name = record.name
        machine = record.founderName
        self.host = host
        self.url = url
        self.keys = keys
        authority = record.authority
        link = record.link
    }
}
