import LaunchRecords

/// The driver through which one cluster makes all its calls to a cloud. It sees and touches only what has
/// that cluster's ``CloudOwner`` id.
///
/// A driver follows pages, renews its tokens and repeats a throttled call a few times. It never repeats a creation
/// whose answer was lost, unless the cloud honours tokens.
package protocol Provisioner: Sendable {
    /// The limits within which callers must stay.
    var habits: CloudTiming { get }

    /// Tries the credentials, and changes nothing.
    func check() async throws(CloudError) -> CloudFacts
    /// Returns the cores and memory of a type of machine.
    func capacity(ofSize size: String) async throws(CloudError) -> Resources
    /// Returns the id of the image with this name or id; for nil, that of the newest Debian that suits the size.
    func image(named name: String?, forSize size: String) async throws(CloudError) -> String

    /// Makes a machine and its tags at once, and first whatever the cluster's machines share, such as firewall rules.
    /// A second call with the same name returns the same machine if the cloud can tell. Some clouds make a second one.
    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine
    /// Returns all machines of the cluster. A new one may be missing for ``CloudTiming/listingDelaySeconds``.
    func list() async throws(CloudError) -> [CloudMachine]
    /// Asks for one machine by its id. Nil: the cloud does not know it, or it is not this cluster's.
    func machine(id: String) async throws(CloudError) -> CloudMachine?
    /// Begins to delete a machine and its disks. A missing machine counts as deleted, and a machine of another owner is refused.
    func delete(id: String) async throws(CloudError)
    /// Returns the end of a machine's console output, which may be empty.
    func console(id: String) async throws(CloudError) -> String
    /// Deletes what the cluster's machines have shared, with its address and its role. It throws
    /// ``CloudError/Kind/busy`` while a machine uses them.
    func cleanUp() async throws(CloudError)

    /// Returns Debian's name for the CPU of a type of machine, such as `amd64`; nil if the cloud does not say.
    func architecture(ofSize size: String) async throws(CloudError) -> String?
    /// Refuses a cluster that is known to fail, as by a quota, and changes nothing.
    func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook
    /// Prepares the access with which a new cluster calls the cloud by itself. Nil: with a copy of the creator's settings and
    /// credentials, which were made for that purpose. It may be repeated.
    func delegate() async throws(CloudError) -> Delegation?

    /// Opens exactly these TCP ports to the outside, on all machines that were made with ``MachineRequest/doorPorts``.
    func setDoorPorts(_ ports: [Int]) async throws(CloudError)
    /// Returns the cluster's public address; nil if it has none.
    func address() async throws(CloudError) -> CloudAddress?
    /// Returns the cluster's public address, and first takes one from the cloud if it has none.
    func reserveAddress() async throws(CloudError) -> CloudAddress
    /// Lets the cluster's public address lead to this machine, also if it leads to another.
    func moveAddress(to machineID: String) async throws(CloudError)
    /// Returns the ids of all clusters that have machines, in any order and perhaps repeated. Only this call looks
    /// beyond the cluster's own id.
    func owners() async throws(CloudError) -> [CloudOwner]
}

/// The answers of a cloud without quotas, roles, a firewall or addresses that move.
extension Provisioner {
    package func architecture(ofSize size: String) async throws(CloudError) -> String? { nil }
    package func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook {
        ClusterOutlook(zones: needs.zones)
    }
    package func delegate() async throws(CloudError) -> Delegation? { nil }
    package func setDoorPorts(_ ports: [Int]) async throws(CloudError) {}
    package func address() async throws(CloudError) -> CloudAddress? { nil }
    package func reserveAddress() async throws(CloudError) -> CloudAddress { throw lackOfAddresses }
    package func moveAddress(to machineID: String) async throws(CloudError) { throw lackOfAddresses }

    package func owners() async throws(CloudError) -> [CloudOwner] {
        throw CloudError(.refused, detail: "it cannot list its clusters", advice: "name the cluster by its id")
    }

    private var lackOfAddresses: CloudError { CloudError(.refused, detail: "it has no address that can be moved") }
}

/// A kind of cloud: how its settings are found, and how its driver is made.
package protocol ProvisionerKind {
    /// The settings that `megam clouds add --set` takes.
    static var settings: [CloudSetting] { get }

    /// Completes the given settings and finds the credentials, in the variables and files that the cloud's own tools
    /// read. It calls no cloud, and never a metadata address.
    static func discover(given: [String: String], environment: [String: String]) throws(CloudError)
        -> (settings: [String: String], credentials: CloudCredentials)

    /// Checks the settings and makes the driver. It calls no cloud.
    static func provisioner(
        settings: [String: String], credentials: CloudCredentials, owner: CloudOwner, environment: [String: String]
    ) throws(CloudError) -> any Provisioner
}

/// A setting or a credential of a kind of cloud, for help texts and forms.
package struct CloudSetting: Record {
    package var name: String
    package var help: String
    /// Whether it belongs to the ``CloudCredentials``.
    package var isSecret: Bool

    package init(_ name: String, _ help: String, isSecret: Bool = false) {
        self.name = name
        self.help = help
        self.isSecret = isSecret
    }
}

/// The delays and rate limits of a cloud's API.
package struct CloudTiming: Record {
    /// The longest time for which a new machine may be unknown to `list` and `machine`.
    package var listingDelaySeconds: Int
    /// The pause between two lists while a machine comes or goes.
    package var pollSeconds: Int
    /// Creations, and apart from them deletions, are limited by a bucket of this size.
    package var burst: Int
    /// The bucket refills at this rate.
    package var changesPerMinute: Int

    package init(listingDelaySeconds: Int, pollSeconds: Int, burst: Int, changesPerMinute: Int) {
        self.listingDelaySeconds = listingDelaySeconds
        self.pollSeconds = pollSeconds
        self.burst = burst
        self.changesPerMinute = changesPerMinute
    }
}

/// The answer of a cloud that has accepted the credentials.
package struct CloudFacts: Record {
    /// The account, project or host, for people.
    package var account: String
    /// The zones in which machines can be made; empty if the cloud has none.
    package var zones: [String]
    /// A type of machine that is large enough for a cluster's first machines, if the driver knows one.
    package var defaultSize: String?
    /// Sentences for the person who adds or checks the cloud, such as that its credentials will expire.
    package var warnings: [String]?

    package init(account: String, zones: [String], defaultSize: String? = nil) {
        self.account = account
        self.zones = zones
        self.defaultSize = defaultSize
    }
}

/// The request to create one machine. Its description hides the user data, which holds a secret.
package struct MachineRequest: Record, CustomStringConvertible {
    /// The host name, the tag and the token.
    package var name: String
    /// Stored as a tag, so that a machine without a record can be put back into its pool.
    package var pool: String
    package var size: String
    package var image: String
    package var zone: String?
    package var diskBytes: Int64?
    /// For cloud-init; at most 16 KiB.
    package var userData: String
    /// The TCP ports that the ranges of `allow-from` must reach. The cluster's machines reach each other at every port.
    package var publicPorts: [Int] = []
    /// Set for a public ingress node: the TCP ports that the ranges of `routes-from` must reach from the start. All ingress nodes share
    /// their rules, so a creation closes no port that ``Provisioner/setDoorPorts(_:)`` has opened.
    package var doorPorts: [Int]?
    /// The outside reaches it through the cluster's address, so it needs no floating address of its own.
    package var sharesAddress: Bool?
    /// Voters get the cloud's role, if it has one, and are kept on different hosts.
    package var isVoter: Bool?
    /// ``Delegation/role``, for the first machine. Later voters get the role that the cloud's settings name.
    package var role: String?

    package init(name: String, pool: String, template: MachineTemplate, zone: String?, userData: String) {
        self.name = name
        self.pool = pool
        size = template.size
        image = template.image
        self.zone = zone
        diskBytes = template.diskBytes
        if template.mayVote { isVoter = true }
        if template.isPublic == true { doorPorts = Self.webPorts }
        self.userData = userData
    }

    /// The ports that are open on every public ingress node.
    package static let webPorts = [80, 443]

    package var description: String { "\(name) (\(size), \(image))" }
}

/// A machine as its cloud describes it.
package struct CloudMachine: Record {
    package enum State: String, Codable, Sendable, CaseIterable {
        case starting, running, stopped
        /// The cloud could not make or keep it. It must still be deleted.
        case failed
        case deleting
        /// Some clouds list a deleted machine for a while.
        case gone
    }

    package var id: String
    /// ``MachineRequest/name``.
    package var name: String
    package var pool: String?
    package var state: State
    package var zone: String?
    /// The address at which the cluster's other machines reach it.
    package var address: String?
    /// The address at which people reach it, if that is another.
    package var publicAddress: String?
    /// Why it has failed.
    package var fault: CloudError?

    package init(id: String, name: String, pool: String?, state: State, zone: String? = nil, address: String? = nil) {
        self.id = id
        self.name = name
        self.pool = pool
        self.state = state
        self.zone = zone
        self.address = address
    }
}
