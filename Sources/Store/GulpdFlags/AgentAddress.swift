import HostPort
import MemberIdentity

/// Where an agent's service (logs) listens, and where others are told to look for it and for the components on its machine.
public struct AgentAddress: Hashable, Sendable {
    /// Port 0 takes a free port.
    public var listen: HostAndPort
    /// The machine, for those who look for its components.
    public var node: String
    /// Port 0 stands for the port that the service listens on.
    public var service: HostAndPort
    /// Names an address that others cannot reach, and the fix.
    public var warning: String?
}

extension MemberConfiguration {
    /// The agent's addresses; nil without an agent.
    ///
    /// Without address flags of its own, an agent uses the hosts of the member in the same gulpd. Other machines reach the
    /// member there, so they reach the agent too.
    public var agentAddress: AgentAddress? {
        guard let agent else { return nil }
        let member = memberAddress
        let listen = agent.listen ?? HostAndPort(host: member?.listen ?? Self.loopback, port: 0)
        // A specific host in `--agent-listen-address` also serves as the node's address, unless another one is advertised.
        let named = agent.listen.flatMap { $0.isLocalhost || $0.isUnspecified ? nil : $0.host }
        let node = agent.advertise?.host ?? named ?? member?.advertised ?? listen.host
        let service = agent.advertise ?? HostAndPort(host: listen.isLocalhost ? listen.host : node, port: 0)
        var address = AgentAddress(listen: listen, node: node, service: service)
        if HostAndPort(host: node, port: 0).isLocalhost {
            if hasOtherMachines {
                address.warning =
                    "this machine is announced as \(node), where others find neither its components nor their logs; "
                    + "name its address by --agent-listen-address ADDRESS:0"
            }
        } else if listen.isLocalhost, service.port == 0 {
            address.warning =
                "the logs of this machine's components are served at \(listen.host), where others cannot read them; "
                + "name the machine's address by --agent-listen-address ADDRESS:0"
        }
        return address
    }

    /// Refuses an agent that listens on all addresses and has no address to advertise.
    func checkAgentAddress() throws(ConfigurationError) {
        guard let agent, let listen = agent.listen, listen.isUnspecified, agent.advertise == nil, memberAddress == nil
        else { return }
        throw ConfigurationError(
            "--agent-listen-address \(listen) is no address that others can reach; name one by --agent-advertise-address"
        )
    }

    private static let loopback = "127.0.0.1"

    /// Where this gulpd's member is found by other machines, and the host that it listens on for them; nil if it runs none, or
    /// one for this machine alone.
    private var memberAddress: (advertised: String, listen: String)? {
        guard runsMember else { return nil }
        for (advertised, listening) in [
            (advertiseClientURLs, listenClientURLs), (initialAdvertisePeerURLs, listenPeerURLs),
        ] {
            guard let host = advertised.compactMap(\.reachableHost).first else { continue }
            let hosts = listening.filter { !$0.scheme.isLocalSocket }.map(\.host)
            let open = hosts.filter { !HostAndPort(host: $0, port: 0).isLocalhost }
            return (host, open.contains(host) ? host : open.first ?? Self.loopback)
        }
        return nil
    }

    /// Whether the store has members, or is looked for, elsewhere than on this machine.
    private var hasOtherMachines: Bool {
        if let endpoints = agent?.endpoints {
            return endpoints.contains { endpoint in
                (try? MemberURL(endpoint.contains("://") ? endpoint : "http://\(endpoint)"))?.reachableHost != nil
            }
        }
        return initialCluster.members.contains { $0.peerURLs.contains { $0.reachableHost != nil } }
    }
}

extension MemberURL {
    /// The host, if others can find it there.
    fileprivate var reachableHost: String? {
        let place = HostAndPort(host: host, port: 0)
        return scheme.isLocalSocket || place.isLocalhost || place.isUnspecified ? nil : host
    }
}
