import CloudModel
import LaunchRecords

/// The records with which a new cluster begins to own itself. Its description hides the credentials.
package struct Handover: Record {
    package static let voters = Pool.ofVoters
    package static let workers = "workers"

    package var owner: CloudOwner
    package var cloud: Cloud
    package var credentials: CloudCredentials
    package var pools: [Pool]
    package var founder: PoolMachine
    package var address: ClusterAddress?
    /// The public key that opens root on every machine.
    package var creatorKey: String?
    /// It names the domain and the ACME service.
    package var order: ClusterOrder?
    package var caller: String?
    /// Whether the store is a restored one, which has an id, pools and settings already.
    package var isRestore: Bool?
    /// Whether it is restored in the lost cluster's region, where the sizes and images of its pools still exist.
    package var keepsSizes: Bool?
    /// The bucket from which it is restored. The store may have a former place or former keys.
    package var bucket: BucketAccess?

    /// Returns nil before the first machine exists.
    package init?(_ record: ClusterRecord, credentials: CloudCredentials) {
        guard let plan = record.plan, let machine = record.founder else { return nil }
        let cloudName = record.restoration?.former?.name ?? record.cloud.name
        func pool(_ name: String, _ counts: ClosedRange<Int>) -> Pool {
            var pool = Pool(
                name: name, cloud: cloudName, minimum: counts.lowerBound, maximum: counts.upperBound,
                template: plan.template, capacity: plan.capacity)
            pool.zones = plan.zones
            pool.architecture = plan.architecture
            pool.joinSeconds = record.order.patienceSeconds
            if record.order.image == nil { pool.hasDefaultImage = true }
            return pool
        }
        var voters = pool(Self.voters, record.order.machineCount...record.order.machineCount)
        voters.template = plan.voterTemplate
        pools = [voters, pool(Self.workers, 0...record.order.mostWorkers)]
        owner = record.owner
        cloud = record.cloud
        cloud.name = cloudName
        isRestore = record.restoration == nil ? nil : true
        bucket = record.restoration?.bucket
        keepsSizes = record.restoration.map {
            $0.former?.kind == record.cloud.kind && $0.former?.settings["region"] == record.cloud.settings["region"]
        }
        cloud.settings = record.delegation?.settings ?? cloud.settings
        self.credentials = record.delegation?.role == nil ? credentials : CloudCredentials()
        address = record.address.map { ClusterAddress(cloud: cloudName, ip: $0) }
        creatorKey = record.keys?.client.line
        order = record.order
        caller = record.caller
        founder = PoolMachine(
            name: record.founderName, pool: voters.name, cloud: cloud.name, zone: machine.zone ?? record.founderZone,
            template: voters.template, purpose: .init(.founder), state: .ready, at: record.created)
        founder.id = machine.id
        founder.address = machine.address
        founder.publicAddress = record.address ?? machine.publicAddress
    }
}

/// A new cluster's answer to its creator.
package struct GrowthReport: Record {
    /// The machines of the voters' pool that have joined.
    package var readyMachines = 0
    /// The members of the store that vote.
    package var voters = 0
    package var hasAssemblies = false
    /// The status of the voters' pool.
    package var status = PoolStatus()
    /// The machines that have an address; in a cluster of servers, the live nodes. A cluster of 0.3 names none.
    package var machines: [KnownMachine]?
    /// The addresses for DNS.
    package var addresses: [String]?
    /// In a cluster of servers, the ingress nodes' further addresses of IPv6.
    package var ipv6Addresses: [String]?
    package var domain: String?
    package var hasAcme: Bool?
    /// In a cluster of servers, all that keeps the private network from working.
    package var tunnelProblems: [String]?

    package init() {}

    /// The reason why the pool will not be complete without a person's help.
    var problem: BuildProblem? {
        if let error = status.problem, !error.isPassing { return BuildProblem(.cloudFromCluster, error: error) }
        return status.failures.last { $0.error?.isPassing != true }.map(BuildProblem.init)
    }
}

/// Says how far the volumes of a restored cluster are.
package struct RefillReport: Record {
    /// These instances are being restored from their backups.
    package var pending: [InstanceID] = []
    /// These had volumes, and no backup outside the cluster.
    package var lost: [InstanceID] = []
    /// The ``lost`` instances that were copies of each other, and so may have backups of their own; nil from release 0.4.
    package var lostCopies: [InstanceID]?
    /// The instances that restore themselves from an archive; nil from release 0.4.
    package var replays: [InstanceID]?
    /// Why a restore cannot be ordered or keeps failing, by instance.
    package var refusals: [String: String] = [:]

    package init() {}
}
