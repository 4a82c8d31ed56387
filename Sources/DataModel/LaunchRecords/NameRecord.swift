/// The names of one assembly's components and where they lead, as the engine publishes them for the agents.
public struct NameRecord: Record {
    /// The first byte of the addresses of all names. 240.0.0.0/4 is reserved, so no network routes it.
    package static let network: UInt8 = 242

    /// An instance that takes connections.
    public struct Target: Record {
        public var instance: InstanceID
        public var node: String
        /// The address of that node.
        public var host: String
        /// The port at the node's address for each ``NetworkPort`` of the name. nil: each port leads to the same one.
        public var ports: [String: Int]?
        /// It is a container with a network of its own; nil for false.
        public var isOnBridge: Bool?
        /// The container's own address, as its node reports it.
        public var address: String?

        public init(instance: InstanceID, node: String, host: String, ports: [String: Int]?, isOnBridge: Bool? = nil) {
            self.instance = instance
            self.node = node
            self.host = host
            self.ports = ports
            self.isOnBridge = isOnBridge
        }
    }

    /// An instance of a container, whether it takes connections or not.
    public struct Place: Record {
        public var node: String
        /// The container's own address, as its node reports it.
        public var address: String?
        /// The ``NetworkPort``s at the node's address that stand for its exposed ones; nil unless networks keep services apart.
        public var exposed: [String]?

        public init(node: String, address: String?, exposed: [String]? = nil) {
            self.node = node
            self.address = address
            self.exposed = exposed
        }
    }

    public struct Component: Record {
        public var name: String
        public var aliases: [String]?
        public var targets: [Target]
        /// It has no targets, but may run on a node that does not report. Agents then keep the last targets.
        public var isUnreported: Bool?
        /// Its target is the primary, so connections to any other instance must end; nil for false.
        public var isExclusive: Bool?
        /// The assembly's components that share one of these reach all its ports; nil if only the declared ones are open.
        public var networks: [String]?
        /// Set if it has networks.
        public var places: [Place]?

        public init(name: String, aliases: [String]? = nil, targets: [Target] = []) {
            self.name = name
            self.aliases = aliases
            self.targets = targets
        }
    }

    /// Only assemblies of this organisation see the names.
    public var organisation: String
    public var components: [Component]
    /// The addresses of the nodes that have instances of the assembly. They may call the organisation's exposed ports.
    public var hosts: [String]
    /// The addresses of lost nodes that have had instances of the assembly; nil for none.
    public var lostHosts: [String]?
    /// The addresses of both kinds of nodes by their names; nil from an engine that gives no subnets, or without containers.
    public var nodes: [String: String]?
    /// Components that share no network reach each other's declared ports all the same; nil for false.
    public var crossesNetworks: Bool?
    /// Set for a trial copy: the assembly under whose name its components are known too.
    public var original: String?

    public init(organisation: String, components: [Component], hosts: [String] = []) {
        self.organisation = organisation
        self.components = components
        self.hosts = hosts
    }
}
