/// One hop of the traffic, as the node at its start tests it.
package struct NetworkPath: Record {
    /// The kinds of hops, in the order in which a visitor's request takes them.
    package enum Hop: String, Codable, Sendable, CaseIterable {
        /// From outside through the node's packet filter to one of its ingress ports.
        case entrance
        /// From the node to its own HAProxy.
        case door
        /// From a published port of the node into its container.
        case port
        /// From an ingress node to an instance.
        case route
        /// From a container to another component of its assembly.
        case name
        /// From a container to the DNS servers that it got from its node.
        case resolver
        /// To another node: through WireGuard, through VXLAN, and to its agent's port.
        case tunnel, overlay, agent
        /// From the agent to the store, and to the container engine.
        case store, engine
        case other

        /// A later release may add hops.
        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    package var hop: Hop
    /// The target of `route` and `port`, and the caller of `name`.
    package var instance: InstanceID?
    /// The token of that instance's assignment.
    package var token: Int64?
    /// The called component for `name`, the ``Scheme`` for `entrance`, and the containers' subnet for `resolver`.
    package var name: String?
    /// The node at the other end, if the tester knows it.
    package var peer: String?
    package var address: String?
    package var port: Int?

    package init(
        _ hop: Hop, instance: InstanceID? = nil, token: Int64? = nil, name: String? = nil, peer: String? = nil,
        address: String? = nil, port: Int? = nil
    ) {
        self.hop = hop
        self.instance = instance
        self.token = token
        self.name = name
        self.peer = peer
        self.address = address
        self.port = port
    }

    /// The kinds of an ingress node's ports.
    package enum Scheme: String, Sendable {
        case http, https, tcp

        /// The kind of port at which a route's visitors arrive.
        package init(_ route: RouteSpecification) {
            self = route.tcp != nil ? .tcp : route.tls == .off ? .http : .https
        }
    }
}

/// The outcome of testing a ``NetworkPath``.
package struct PathResult: Record {
    package enum State: String, Codable, Sendable, CaseIterable {
        case ok, broken
        /// It could not be tested, or it may never have been meant to work.
        case unknown

        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .unknown }
    }

    package enum Failure: String, Codable, Sendable, CaseIterable {
        /// No answer came in time.
        case silent
        /// The other end has reset the connection, as it does if nothing listens.
        case refused
        /// There is no route, or an error of ICMP came back.
        case unreachable
        /// The node itself has answered at a port that should lead into a container.
        case notForwarded = "not-forwarded"
        case other

        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    package var way: NetworkPath
    package var state: State
    package var failure: Failure?
    /// The setting of the testing node that stops the packets, if one was found.
    package var obstacle: PathObstacle?
    /// The words of another program or of the system.
    package var detail: String?

    package init(
        _ path: NetworkPath, _ state: State, failure: Failure? = nil, obstacle: PathObstacle? = nil,
        detail: String? = nil
    ) {
        self.way = path
        self.state = state
        self.failure = failure
        self.obstacle = obstacle
        self.detail = detail
    }
}

/// A setting of a node that stops packets.
package struct PathObstacle: Record {
    package enum Kind: String, Codable, Sendable, CaseIterable {
        /// A rule of the packet filter, or a chain's policy.
        case rule
        /// `net.ipv4.ip_forward` is 0.
        case forwardingOff = "forwarding-off"
        case other

        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    package var kind: Kind
    /// The family, the table and the chain, as `nft list chain` takes them.
    package var chain: String?
    /// The rule in the words of nft or iptables, or `policy drop`.
    package var rule: String?

    package static let forwardingOff = PathObstacle(kind: .forwardingOff)

    package static func rule(_ rule: String, in chain: String) -> PathObstacle {
        PathObstacle(kind: .rule, chain: chain.printable(limit: 100), rule: rule.printable(limit: 200))
    }
}
