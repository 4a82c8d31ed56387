/// A node's report on the network paths that stay broken. It has no time and no count, so a lasting fault is written once.
package struct PathReport: Record {
    /// An obstacle to packets that other nodes send here. It is no fault until one of them fails to get through.
    package struct Barrier: Record {
        /// `route` stands for all calls to the node's instances.
        package var hop: NetworkPath.Hop
        package var obstacle: PathObstacle

        package init(_ hop: NetworkPath.Hop, _ obstacle: PathObstacle) {
            self.hop = hop
            self.obstacle = obstacle
        }
    }

    /// A stored report has at most this many paths.
    package static let longestList = 32

    package var broken: [PathResult]
    package var barriers: [Barrier]

    package init(broken: [PathResult] = [], barriers: [Barrier] = []) {
        self.broken = broken
        self.barriers = barriers
    }
}

/// An agent's answer when it is asked to test its network paths now.
package struct NodeCheck: Record {
    /// The request.
    package struct Query: Record {
        /// Limits the test to the paths of this assembly's visitors; nil for all paths, the disks and a container.
        package var assembly: String?
        /// An ingress node first waits a moment until it has the routes of this revision of the store.
        package var routesRevision: Int64?
        /// The ports that the node is to judge by its owner's firewall.
        package var ports: [PortVerdict.Place]?

        package init(assembly: String? = nil, routesRevision: Int64? = nil) {
            self.assembly = assembly
            self.routesRevision = routesRevision
        }
    }

    /// A file system that new instances need.
    package struct Disk: Record {
        package var path: String
        package var freeBytes, capacityBytes: Int64
        /// Set if it has little space or few inodes left.
        package var filling: FullDisk?
        /// Set if it has too little for new instances.
        package var full: FullDisk?

        package init(path: String, freeBytes: Int64, capacityBytes: Int64, filling: FullDisk?, full: FullDisk?) {
            self.path = path
            self.freeBytes = freeBytes
            self.capacityBytes = capacityBytes
            self.filling = filling
            self.full = full
        }
    }

    /// The agent's method. Both messages are JSON.
    package static let method = "/megam.Ways/Check"
    /// An answer has at most this many paths.
    package static let mostPaths = 256

    /// The node's clock when the request came, and when the answer left.
    package var askedAt, answeredAt: Timestamp
    package var ways: [PathResult] = []
    /// The number of further paths, which were not tested.
    package var omitted = 0
    package var barriers: [PathReport.Barrier] = []
    package var disks: [Disk] = []
    /// The verdicts on those of the query's ports that it could judge.
    package var ports: [PortVerdict] = []
    /// nil on a node without a container engine.
    package var container: ContainerTest?
    /// nil unless the node is a voter, and the cluster has a bucket.
    package var bucket: BucketTest?
    /// True if a tunnel on the node, such as cloudflared, may bring visitors to its ingress.
    package var hasLocalTunnel: Bool?

    package init(at time: Timestamp) { (askedAt, answeredAt) = (time, time) }

    /// The answer in the form that a node stores.
    package var report: PathReport { PathReport(broken: ways.filter { $0.state == .broken }, barriers: barriers) }
}
