/// The constructors of the causes that the nodes' probes find. A worker has written their texts.
extension Cause {
    /// - Parameters:
    ///   - tester: the node at the network path's start.
    ///   - peer: the node at its end, if that is known.
    ///   - node: the one of the two that is at fault.
    ///   - obstacle: a setting of that node.
    package static func wayBroken(
        _ result: PathResult, from tester: String, to peer: String?, faultOf node: String, obstacle: PathObstacle?
    ) -> Cause {
        let way = result.way
        let reason = obstacle.flatMap { stoppedBy($0, on: node) } ?? failure(of: result, on: node)
        var cause = Cause(
            .wayBroken, instance: way.instance, node: node, from: tester,
            component: way.hop == .name ? way.name?.printable(limit: 64) : nil, name: way.hop.rawValue,
            names: peer.map { [$0] }, port: way.port,
            detail: way.hop == .resolver ? way.address?.printable(limit: 64) : nil, because: [reason])
        // Release 0.4 does not know the kind, and shows this text.
        cause.text = cause.fact
        return cause
    }

    private static func stoppedBy(_ obstacle: PathObstacle, on node: String) -> Cause? {
        switch obstacle.kind {
        case .rule:
            Cause(
                .filterDrops, node: node, name: obstacle.chain?.printable(limit: 100),
                detail: obstacle.rule?.printable(limit: 200))
        case .forwardingOff: Cause(.forwardingOff, node: node)
        case .other: nil
        }
    }

    private static func failure(of result: PathResult, on node: String) -> Cause? {
        switch result.failure {
        case .silent: Cause(.noAnswer)
        case .refused: Cause(.nothingListens)
        case .unreachable: Cause(.packetsRejected)
        case .notForwarded: Cause(.engineRulesLost, node: node)
        case .other, nil: result.detail.map { Cause(text: $0.printable(limit: 300)) }
        }
    }

    /// An instance that has just started may need a while to open its port.
    package static func notListeningYet(instance: InstanceID, node: String, because cause: Cause) -> Cause {
        var young = Cause(.notListeningYet, instance: instance, node: node, because: [cause])
        young.text = young.fact
        return young
    }
}
