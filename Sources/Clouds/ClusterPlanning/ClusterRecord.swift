import CloudModel
import LaunchRecords

/// The state that a creator saves about a cluster. It holds secrets, so its description shows only the name.
package struct ClusterRecord: Record, CustomStringConvertible {
    package enum Step: String, Codable, Sendable, CaseIterable {
        case checking, creating, booting
        /// The first machine has failed for lack of capacity, and another zone is left to try.
        case discarding
        case connecting, rekeying, installing
        case handingOver = "handing-over"
        case growing
        case loggingIn = "logging-in"
        case ready
        case diagnosing, stopping, deleting, cleaning
        /// The creation has failed, and nothing is left in the cloud.
        case failed
        case destroyed

        /// Whether nothing is left to do.
        package var isFinal: Bool { [.ready, .failed, .destroyed].contains(self) }
        /// Whether the cluster is being deleted, or is gone.
        package var isEnding: Bool {
            [.diagnosing, .stopping, .deleting, .cleaning, .failed, .destroyed].contains(self)
        }
    }

    /// The order, as the cloud has resolved it.
    package struct Plan: Record {
        package var account: String
        package var template: MachineTemplate
        package var capacity: Resources
        package var zones: [String]
        package var architecture: String?
        /// The driver's warnings about the account.
        package var warnings: [String]?
        /// Whether the voters are public ingress nodes, and serve the web UI.
        package var hasDoors: Bool?
        /// Whether the cluster gets a public address of its own.
        package var wantsAddress: Bool?
        /// The address and the role are still to be made. They come before the first machine.
        package var isUnprepared: Bool?

        package init(account: String, template: MachineTemplate, capacity: Resources, zones: [String]) {
            self.account = account
            self.template = template
            self.capacity = capacity
            self.zones = zones
        }

        /// The template of the first machine and of the other voters.
        package var voterTemplate: MachineTemplate {
            var voter = template
            voter.mayVote = true
            voter.services = [.engine]
            if hasDoors == true {
                voter.labels[NodeRecord.doorLabel] = "true"
                voter.isPublic = true
                voter.services = [.engine, .gateway, .analytics]
            }
            return voter
        }
    }

    /// The backup from which the cluster is made. It takes the id of the lost cluster, and with it the address.
    package struct Restoration: Record {
        package var bucket: BucketAccess
        package var recoveryKey: String
        /// The id of restic's snapshot.
        package var snapshot: String
        /// The lost cluster's cloud. Its pools know it by this name.
        package var former: Cloud?
        /// The ids of its voters that a person has agreed to delete.
        package var doomed: [String]
        /// This computer's key for the lost cluster, which still opens its workers.
        package var clientKey: ShellKeys.Pair?

        package init(bucket: BucketAccess, recoveryKey: String, snapshot: String, former: Cloud?, doomed: [String]) {
            self.bucket = bucket
            self.recoveryKey = recoveryKey
            self.snapshot = snapshot
            self.former = former
            self.doomed = doomed
        }
    }

    package var order: ClusterOrder
    /// A copy, so that a later change of the cloud's region cannot hide the machines. It has no credentials.
    package var cloud: Cloud
    package var owner: CloudOwner
    package var created: Timestamp
    package var caller: String?
    package var step = Step.checking
    package var plan: Plan?
    package var keys: ShellKeys?
    /// The host through which the creator's SSH goes, as `[USER@]HOST[:PORT]`.
    package var jump: String?
    package var delegation: Delegation?
    /// The cluster's own public address.
    package var address: String?
    /// The addresses for DNS and the voters, as the cluster has reported them at its creation.
    package var doorAddresses: [String]?
    package var voters: [KnownMachine]?
    /// The number of zones that had no capacity for the first machine.
    package var fullZones = 0
    package var founder: CloudMachine?
    package var readyMachines = 0
    /// The last step that the first machine has reported while it installs. Only a platform keeps it, for its callers.
    package var founderStep: String?
    /// The certificates of the cluster's authority, as PEM.
    package var authority: String?
    /// The link of the first login.
    package var link: String?
    /// Why the creation has failed.
    package var failure: BuildProblem?
    /// Why the work cannot go on for now.
    package var blocker: BuildProblem?
    package var isDestroyOrdered = false
    /// Set until a restored cluster is ready. Its secrets then go.
    package var restoration: Restoration?
    /// Set until the volumes of a restored cluster are filled.
    package var awaitsVolumes: Bool?
    /// The random suffix of the first machine's name in a restored cluster. The usual suffix comes from the cluster's id,
    /// and the lost cluster's first machine has had that name.
    package var founderSuffix: String?
    /// The id under which the cluster's store makes machines, if a restore by hand has made that another one.
    package var otherOwner: CloudOwner?
    /// Set in a cluster of a person's own servers, which has no plan, keys or founder. The first one founds the store.
    package var servers: [Server]?

    package init(_ order: ClusterOrder, in cloud: Cloud, caller: String?, at time: Timestamp, random: (UInt64, UInt64))
    {
        self.order = order
        self.cloud = cloud
        self.caller = caller
        created = time
        owner = CloudOwner(naming: order.name, random: random.0 ^ random.1)
    }

    package var name: String { order.name }
    package var description: String { "the cluster \(name)" }

    /// The first machine's name. It differs for each zone that is tried, because a cloud may use the name as an idempotency
    /// token.
    package var founderName: String {
        if let first = servers?.first { return first.name }
        return "\(name)-\(founderSuffix ?? String(owner.id.suffix(6)))" + (fullZones == 0 ? "" : "-\(fullZones)")
    }
    package var founderZone: String? { plan?.zones.dropFirst(fullZones).first }
    /// The address at which people reach the cluster; nil until its first machine has one.
    package var host: String? {
        if let servers {
            return doorAddresses?.first ?? servers.compactMap(\.publicAddress).first ?? servers.first?.address
        }
        return (founder?.publicAddress ?? founder?.address).map { address ?? $0 }
    }
    package var url: String? { host.map(Self.url) }
    /// Sentences for the creator.
    package var warnings: [String] {
        let lacking = (voters ?? []).filter { $0.runsContainers == false }.map {
            "\($0.name) has no container engine; let the machines reach a Debian mirror, or use an image with podman"
        }
        return (plan?.warnings ?? []) + [delegation?.warning].compactMap(\.self) + lacking
    }

    package static func url(of host: String) -> String { host.contains(":") ? "https://[\(host)]" : "https://\(host)" }

    /// Returns why an order of the same name cannot go on with this record; nil if it can.
    package func refusal(of other: ClusterOrder) -> String? {
        if step.isEnding { return "\(self) is being deleted; wait until it is gone" }
        return flags == other.flags ? nil : refusalOfOtherFlags
    }

    package var refusalOfOtherFlags: String {
        "\(self) exists with \(flags); repeat those flags, choose another name, or destroy it"
    }

    /// Takes the flags of a repeated command. The ACME service stays if they name none, or if the cluster has it by now.
    package mutating func resume(with repeated: ClusterOrder, jump: String?) {
        self.jump = jump ?? self.jump
        order.joinSeconds = repeated.joinSeconds
        guard repeated.agree == true, stepThatEnds != .stopping else { return }
        let knownKey = order.releaseKey
        order = repeated
        order.releaseKey = repeated.releaseKey ?? knownKey
    }

    /// Notes a person's word to delete the cluster.
    package mutating func orderDestruction() {
        isDestroyOrdered = true
        link = nil
        blocker = nil
        restoration = nil
        awaitsVolumes = nil
        switch step {
        case .checking, .failed, .destroyed: step = .destroyed
        case .stopping, .deleting, .cleaning: break
        default: step = stepThatEnds
        }
    }

    /// The first step of a destruction. Before the handover no engine creates machines, so `stopping` is skipped.
    var stepThatEnds: Step { hasStore ? .stopping : .deleting }

    /// Whether its first machine runs the store and the services.
    package var hasStore: Bool { [.handingOver, .growing, .loggingIn, .ready].contains(step) }
}

/// The keys with which the creator and the first machine know each other, in OpenSSH's formats.
package struct ShellKeys: Record, CustomStringConvertible {
    package struct Pair: Record {
        package var secret: String
        package var line: String

        package init(secret: String, line: String) {
            self.secret = secret
            self.line = line
        }
    }

    package var client: Pair
    /// The host key that travels in user data; nil once the machine has replaced it.
    package var firstHost: Pair?
    /// The public half of the host key that the machine has made itself.
    package var ownHost: String?

    package init(client: Pair, firstHost: Pair) {
        self.client = client
        self.firstHost = firstHost
    }

    /// The host keys to accept. There are two while the machine changes over.
    package var trustedHosts: [String] { [firstHost?.line, ownHost].compactMap(\.self) }
    package var description: String { "SSH keys" }
}
