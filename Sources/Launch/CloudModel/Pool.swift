import LaunchModel

/// A set of like machines, whose number the engine keeps between two bounds.
package struct Pool: Record {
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
    /// Nil: the image's or the size's own.
    package var diskBytes: Int64?
    package var labels: [String: String] = [:]
    /// Whether the machines are admitted as possible voters, and not as workers.
    package var mayVote = false
    package var services: [Service] = []

    package init(size: String, image: String) {
        self.size = size
        self.image = image
    }
}

/// The engine's notes on a pool. It writes them only when they change.
package struct PoolStatus: Record {
    /// The failures of new machines since one last joined, the oldest first. Only the newest few are kept.
    package var failures: [MachineFailure] = []
    /// The pool's generation at which the brake stopped the making of machines; nil while it is released.
    package var brakedAt: Int?
    /// The last error of the cloud, while it keeps the pool from what is wanted.
    package var problem: CloudError?

    package init() {}
}
