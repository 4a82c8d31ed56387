/// The sentence and the advice for each hop of a broken network path.
extension Cause {
    private var hop: NetworkPath.Hop { name.flatMap(NetworkPath.Hop.init(rawValue:)) ?? .other }

    /// Names the hop, without the reason.
    var brokenHop: String {
        let tester = from ?? "a node"
        let peer = names?.first ?? "another node"
        let atPort = port.map { " at port \($0)" } ?? ""
        let onPeer = names?.first.map { " on \($0)" } ?? ""
        return switch hop {
        case .entrance: "visitors do not reach the ingress node on \(tester)\(atPort)"
        case .door: "HAProxy on \(tester) does not serve\(atPort)"
        case .port: "port \(port ?? 0) of \(tester) does not lead to \(instance?.description ?? "its container")"
        case .route:
            "the ingress node on \(tester) does not reach \(instance?.description ?? "an instance")\(onPeer)\(atPort)"
        case .name:
            "\(instance?.description ?? "a container") on \(tester) does not reach \(component ?? "another one")"
                + "\(onPeer)\(atPort)"
        case .resolver: "the containers on \(tester) do not reach their resolver" + (detail.map { " \($0)" } ?? "")
        case .tunnel: "\(tester) does not reach \(names?.first ?? "the other nodes") through WireGuard"
        case .overlay: "\(tester) reaches only the declared ports of the containers on \(peer)"
        case .agent: "\(tester) does not reach the agent on \(peer)\(atPort)"
        case .store: "\(tester) does not reach the store"
        case .engine: "the container engine on \(tester) does not work"
        case .other: "a probe of \(tester) fails"
        }
    }

    /// The advice for a path whose reason has none of its own.
    var stepsForHop: [NextStep] {
        guard causes?.allSatisfy(\.nextSteps.isEmpty) ?? true else { return [] }
        let isRefused = first(.nothingListens) != nil
        return switch hop {
        case .route where isRefused: [NextStep(.listenForRoute), NextStep(.readLogs, instance: instance)]
        case .agent where isRefused: [NextStep(.readAgentLog, node: node)]
        case .entrance, .port, .route, .name, .agent: [NextStep(.checkFirewalls, node: node)]
        case .door: [NextStep(.restartDoor, node: node)]
        case .resolver: [NextStep(.checkResolver, node: node)]
        case .tunnel: [NextStep(.openTunnelPort, node: node, port: NetworkSettings.port)]
        case .overlay: [NextStep(.openContainerPort, node: node, port: ContainerSubnet.port)]
        case .engine: [NextStep(.restartContainerEngine, node: node)]
        case .store, .other: [NextStep(.readAgentLog, node: node)]
        }
    }
}
