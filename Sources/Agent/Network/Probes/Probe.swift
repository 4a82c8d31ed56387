import HostPort
import LaunchModel

/// The test of one network path.
struct Probe: Hashable, Sendable {
    /// One socket's part in a probe.
    struct Call: Hashable, Sendable {
        enum Kind: Hashable, Sendable {
            /// The first two packets of a TCP connection.
            case handshake
            /// The same at the node's own address, where a container must answer and not the node.
            case forwardedHandshake
            /// A request of HTTP without a host, which HAProxy answers itself.
            case request
            /// A question of DNS.
            case question
        }

        var kind: Kind
        /// Its host is an IP address.
        var target: HostAndPort
    }

    enum Method: Hashable, Sendable {
        /// The path works if one of them gets an answer.
        case calls([Call])
        /// Nothing on this machine can send a packet from outside, so the packet filter is read. It has the ingress node's
        /// IP addresses.
        case filter(listeningAt: [String])
        /// Another part of the agent has tested it.
        case known(PathResult.Failure?, detail: String? = nil)
        case engine, store
    }

    /// The container from whose network the calls are made.
    struct Origin: Hashable, Sendable {
        var pid: Int32
        var address: IPAddress
    }

    /// The place at which the packets arrive, after the node has translated their address.
    struct Destination: Hashable, Sendable {
        enum Passage: Hashable, Sendable {
            /// Beside the private network.
            case direct
            /// Through the private network if that is on.
            case betweenNodes
            case overlay
        }

        /// nil if it is not known.
        var address: IPAddress?
        var port: Int
        var isUDP = false
        var isTranslated = false
        var passage = Passage.direct
    }

    var way: NetworkPath
    var method: Method
    /// nil for the node's own network.
    var origin: Origin?
    var destination: Destination?

    /// Says what the outcome of its calls means for the path.
    ///
    /// - Parameter hasResolved: whether a resolver has ever answered a container of this node.
    func result(of failure: PathResult.Failure?, obstacle: PathObstacle?, hasResolved: Bool) -> PathResult {
        let state: PathResult.State =
            switch (way.hop, failure) {
            case (_, nil): .ok
            // A reset shows that the path works. Whether a component listens is for its health check to say.
            case (.name, .refused) where obstacle == nil: .ok
            case (.port, .refused): .ok
            // The ingress nodes and the other containers test the rest of this path.
            case (.port, .silent), (.port, .unreachable): .unknown
            // A machine without DNS is not broken.
            case (.resolver, _) where obstacle == nil && !hasResolved: .unknown
            default: .broken
            }
        return state == .ok ? PathResult(way, .ok) : PathResult(way, state, failure: failure, obstacle: obstacle)
    }
}
