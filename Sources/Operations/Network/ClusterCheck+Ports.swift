import HostPort
import IngressModel
import LaunchModel

extension ClusterCheck {
    /// Adds the places at which the outside calls, and the nodes' verdicts on them.
    mutating func add(_ ports: [String: [Port]], judgedIn answers: [String: NodeAnswer], of inventory: Inventory) {
        doors = inventory.outerIngressNodes
        for index in nodes.indices {
            let name = nodes[index].name
            let record = inventory.nodes[name]?.value
            let verdicts = (answers[name]?.check?.ports ?? []).prefix(PortVerdict.mostPorts)
            nodes[index].address = record?.address.printable(limit: 255) ?? ""
            nodes[index].version = record?.version.printable(limit: 64) ?? ""
            nodes[index].ports = (ports[name] ?? []).map { asked -> Port in
                guard let found = verdicts.first(where: { $0.place == asked.verdict.place }) else { return asked }
                var port = asked
                port.verdict = PortVerdict(found.place, found.state, rule: found.rule?.printable(limit: 400))
                return port
            }
        }
    }
}

extension IngressStatus {
    fileprivate var allPorts: [Int] { [httpsPort, httpPort] + (tcpPorts ?? []) }
}

extension Inventory {
    /// The ingress ports and the instances' fixed ones, by node. Nobody outside calls a node on loopback.
    var outerPorts: [String: [ClusterCheck.Port]] {
        var ports: [String: [ClusterCheck.Port]] = [:]
        for (node, status) in checkedIngressNodes {
            var places = status.allPorts.map { PortVerdict.Place(NetworkPort($0)) }
            if let ipv6 = outerIPv6Address(of: node) {
                places += status.allPorts.map { PortVerdict.Place(NetworkPort($0), at: ipv6) }
            }
            ports[node] = places.map { ClusterCheck.Port(instance: nil, verdict: PortVerdict($0, .unknown)) }
        }
        for (slot, assignment) in assignments.sorted(by: { $0.key.instance < $1.key.instance }) {
            for declared in assignment.value.component.ports ?? [] {
                guard let number = declared.number else { continue }
                let place = PortVerdict.Place(NetworkPort(number, isUDP: declared.isUDP == true))
                ports[slot.node, default: []].append(
                    ClusterCheck.Port(
                        instance: slot.instance, verdict: PortVerdict(place, .unknown),
                        isClosedByCloud: hasCloudAddress))
            }
        }
        return ports.filter { entry in nodes[entry.key].map { !HostAndPort.isLoopback($0.value.address) } ?? false }
    }

    /// The addresses of the ingress nodes that are up.
    fileprivate var outerIngressNodes: [ClusterCheck.IngressNode] {
        if hasCloudAddress, let publicAddress = hosts.entrance, let first = checkedIngressNodes.first?.value {
            let ports = [first.httpsPort, first.httpPort] + (publicAddress.openPorts ?? [])
            return publicAddress.addresses.map {
                ClusterCheck.IngressNode(
                    node: publicAddress.holder, address: $0, ports: ports, httpsPort: first.httpsPort)
            }
        }
        return checkedIngressNodes.flatMap { door -> [ClusterCheck.IngressNode] in
            let addresses: [String?] = [outerAddress(of: door.key), outerIPv6Address(of: door.key)]
            return addresses.compactMap { $0 }.map {
                ClusterCheck.IngressNode(
                    node: door.key, address: $0, ports: door.value.allPorts, httpsPort: door.value.httpsPort)
            }
        }
    }
}
