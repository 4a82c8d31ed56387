import LaunchRecords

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
    /// The addresses for DNS. With a domain also its records, and the web UI's URL below it.
    package var addresses: [String]?
    package var dns: [String]?
    package var page: String?
    package var warnings: [String]?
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
        machines = record.servers?.count { $0.hasLeft != true } ?? record.order.machineCount
        let entry = record.step == .ready ? ClusterEntry(record) : nil
        url = entry?.url
        addresses = entry?.addresses
        dns = entry?.dns
        page = entry?.page
        warnings = record.warnings.isEmpty || record.step.isEnding ? nil : record.warnings
        created = record.created
        by = record.caller
        failure = record.failure
        blocker = record.blocker
        message = (blocker ?? failure)?.description
    }

    private static func sentence(forServersAt step: ClusterRecord.Step, founder: String) -> String? {
        switch step {
        case .installing: "installing the packages on \(founder), and founding the cluster"
        case .growing: "installing the packages on the other servers, and letting them join"
        case .deleting: "removing the packages from the servers"
        default: nil
        }
    }

    private static func sentence(for record: ClusterRecord) -> String {
        let founder = record.founderName
        if record.servers != nil, let own = sentence(forServersAt: record.step, founder: founder) { return own }
        return switch record.step {
        case .checking: "checking the credentials, the size, the image, the quota and the packages"
        case .creating where record.plan?.isUnprepared == true:
            "preparing the cluster's " + (record.plan?.wantsAddress == true ? "address and its " : "")
                + "access to the cloud"
        case .creating: "creating the machine \(founder)" + (record.founderZone.map { " in \($0)" } ?? "")
        case .booting: "waiting for \(founder) to start"
        case .discarding: "deleting \(founder), because its zone is full"
        case .connecting: "waiting for SSH at \(record.host ?? founder)"
        case .rekeying: "replacing the host key"
        case .installing:
            "installing the packages and founding the cluster" + (record.founderStep.map { ": \($0)" } ?? "")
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
