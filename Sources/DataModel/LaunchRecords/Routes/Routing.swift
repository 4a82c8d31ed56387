/// An assembly's routes and the runs that serve them, as the engine publishes them for the ingress nodes.
public struct PublishedRoutes: Record {
    /// A healthy run.
    public struct Server: Record {
        public var instance: InstanceID
        /// The token of its assignment.
        public var token: Int64
        /// The address of its node.
        public var host: String
        public var port: Int

        public init(instance: InstanceID, token: Int64, host: String, port: Int) {
            self.instance = instance
            self.token = token
            self.host = host
            self.port = port
        }
    }

    /// The routes that lead to one port of a component.
    public struct Target: Record {
        public var component: String
        /// The port's name.
        public var port: String
        public var routes: [RouteSpecification]
        public var servers: [Server]
        /// Its server is the primary, so connections to a former one must end; nil for false.
        public var isExclusive: Bool?

        public init(component: String, port: String, routes: [RouteSpecification], servers: [Server] = []) {
            self.component = component
            self.port = port
            self.routes = routes
            self.servers = servers
        }
    }

    /// The revision that created the assembly's specification. If two assemblies claim an address, the older one gets it.
    public var launch: Int64
    public var organisation: String
    public var targets: [Target]

    public init(launch: Int64, organisation: String, targets: [Target]) {
        self.launch = launch
        self.organisation = organisation
        self.targets = targets
    }
}

/// An ingress node's report on what it serves.
public struct IngressStatus: Record {
    /// The ingress node serves the keys under ``Keys/routes`` as they were at this revision, and has saved them.
    public var revision: Int64
    /// Whether its HAProxy runs. The engine does not wait for an ingress node that serves nothing.
    public var isServing: Bool
    public var httpPort: Int
    public var httpsPort: Int
    /// The ports at which it serves TCP routes, sorted; nil if there are none. A cloud's firewall opens only these.
    public var tcpPorts: [Int]?
    /// The thumbprint with which it answers ACME's challenges.
    public var thumbprint: String?
    /// The first things that the ingress node cannot serve; nil if there are none. A route's cause has its assembly in `names`.
    public var problems: [Cause]?
    /// The tokens of the dropped runs that still have HTTP requests under way, sorted and at most 200; nil if there are none.
    public var busyTokens: [Int64]?

    public init(revision: Int64, isServing: Bool, httpPort: Int, httpsPort: Int, problems: [Cause]? = nil) {
        self.revision = revision
        self.isServing = isServing
        self.httpPort = httpPort
        self.httpsPort = httpsPort
        self.problems = problems
    }
}

extension NodeRecord {
    /// The label that marks a node as an ingress node, with the value `true`.
    public static let doorLabel = "door"

    /// Whether the node carries routes. In a secure cluster, ask the record that has the authority's labels.
    public var isDoor: Bool { labels[Self.doorLabel] == "true" && has(.doors) }
}

/// The figures that the ingress nodes measure for each instance behind a route.
public enum RouteMetric: String, Sendable, CaseIterable {
    /// Requests a second; for a TCP route, connections.
    case requests = "route-requests"
    /// Failed requests a second: answers from 500 up, and broken connections.
    case errors = "route-errors"
    /// The mean time until the instance begins to answer, in milliseconds.
    case latency = "route-latency"
}

/// The traffic that one ingress node has passed to a run in the last second.
package struct RouteTraffic: Hashable, Sendable {
    package var token: Int64
    package var requests = 0.0
    package var errors = 0.0
    package var latency = 0.0

    package init(token: Int64) { self.token = token }

    /// In the order of ``RouteMetric``'s cases.
    package var values: [Double] { [requests, errors, latency] }

    /// An ingress node's feedback has these figures under `INSTANCE.door`. That is no instance's name, so no reader takes
    /// the ingress node for the instance's node.
    package static let subjectSuffix = ".door"
}

extension RouteMetric {
    /// Returns an instance's figure from those of several ingress nodes.
    package func combine(_ values: [Double]) -> Double { self == .latency ? values.max() ?? 0 : values.reduce(0, +) }
}
