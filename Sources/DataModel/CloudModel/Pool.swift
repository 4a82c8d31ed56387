import LaunchRecords

/// A set of like machines, whose number the engine keeps between two bounds.
package struct Pool: Record {
    /// The name of the pool with which a created cluster begins.
    package static let ofVoters = "voters"

    package var name: String
    package var cloud: String
    package var minimum: Int
    package var maximum: Int
    /// The machines are spread over these. Empty: the cloud chooses.
    package var zones: [String] = []
    package var template: MachineTemplate
    /// The cores and memory of the template's size, as the cloud names them. A node reports somewhat less memory.
    package var capacity: Resources
    /// A machine above the minimum is deleted when it has been without instances for this long.
    package var idleSeconds = 600
    /// A machine is replaced if it has not joined after this long.
    package var joinSeconds = 900
    /// A machine that the cloud calls running is replaced when its node has been lost for this long.
    package var lostSeconds = 300
    /// Each `megam pools set` increases it, which releases the brake.
    package var generation = 1
    /// The driver has chosen the template's image. If the cloud withdraws it, new machines get the driver's newest.
    package var hasDefaultImage: Bool?
    /// Debian's name for the CPU of the template's size, if the cloud says.
    package var architecture: String?
    /// An admin lets volumes follow to machines of the present template, and lets their originals be deleted.
    package var movesData: Bool?

    package init(
        name: String, cloud: String, minimum: Int, maximum: Int, template: MachineTemplate, capacity: Resources
    ) {
        self.name = name
        self.cloud = cloud
        self.minimum = minimum
        self.maximum = maximum
        self.template = template
        self.capacity = capacity
    }
}

/// Everything that is fixed when a machine is made. A machine whose template differs from its pool's is replaced.
package struct MachineTemplate: Record {
    /// A program that a machine runs beside gulpd. Only voters can, because only they have credentials for it.
    package enum Service: String, Codable, Sendable, CaseIterable {
        case engine, gateway, analytics
    }

    /// The cloud's name of a type of machine.
    package var size: String
    /// The cloud's id of the image. It is resolved when the pool is set, so a newly published image rolls nothing.
    package var image: String
    /// Nil in pools of 0.3. The driver then chooses.
    package var diskBytes: Int64?
    package var labels: [String: String] = [:]
    /// Whether the machines are admitted as possible voters, and not as workers.
    package var mayVote = false
    package var services: [Service] = []
    /// Whether the cloud's firewall lets the outside reach the routes of these ingress nodes. Pools of 0.3 lack it, so an
    /// upgrade opens no port.
    package var isPublic: Bool?

    /// It holds the system, the store's quota and backups, the analytics' archive, and some images.
    package static let standardDiskBytes: Int64 = 30 << 30

    /// Whether its machines are ingress nodes with gateways behind them. These gateways share their database through the store.
    package var servesPage: Bool { services.contains(.gateway) && labels[NodeRecord.doorLabel] == "true" }

    package init(size: String, image: String) {
        self.size = size
        self.image = image
    }
}

/// The engine's notes on a pool. It writes them only when they change.
package struct PoolStatus: Record {
    /// The latest failures, the oldest first. A machine that never joined is listed until another joins.
    package var failures: [MachineFailure] = []
    /// The pool's generation at which the brake stopped the making of machines; nil while it is released.
    package var brakedAt: Int?
    /// The last error of the cloud, while it keeps the pool from what is wanted.
    package var problem: CloudError?
    /// The zones that have had no capacity lately. The empty name stands for a pool without zones.
    package var fullZones: [String]?
    /// The resources and features that the pool's newest node has reported.
    package var node: NodeShape?

    package init() {}

    /// Returns why the pool makes no machine now; nil if nothing blocks it.
    package func reason(of pool: Pool) -> PoolReason? {
        if brakedAt == pool.generation { return PoolReason(.braked, pool: pool.name, failure: failures.last) }
        if let problem { return PoolReason(.cloud, pool: pool.name, error: problem) }
        return openZones(of: pool).isEmpty ? PoolReason(.zonesFull, pool: pool.name, names: pool.zones) : nil
    }

    /// Returns the zones that are not full. A pool without zones has the one zone nil.
    package func openZones(of pool: Pool) -> [String?] {
        let all: [String?] = pool.zones.isEmpty ? [nil] : pool.zones
        return all.filter { fullZones?.contains($0 ?? "") != true }
    }
}

/// The part of a node's record that every machine of one template shares.
package struct NodeShape: Record {
    package var template: MachineTemplate
    package var capacity: Resources
    package var features: [String]?
    package var onlyUser: [String]?
    package var architecture: String?
    /// The machine that has reported it, and its ``PoolMachine/release``.
    package var machine: String?
    package var release: String?
    /// Set if the disk has been full ever since the machine joined, so that the template's is too small.
    package var fullDisk: FullDisk?

    package init(of node: NodeRecord, madeFrom template: MachineTemplate) {
        self.template = template
        capacity = node.capacity
        features = node.features
        onlyUser = node.onlyUser
        architecture = node.architecture
    }
}
