import LaunchModel
import Operations

/// Something that needs a person, with its reason and the next step.
public struct ClusterProblem: Codable, Hashable, Sendable {
    public enum Severity: String, Codable, Sendable, CaseIterable { case bad, warn }

    public var severity: Severity
    /// A topic of `megam why`, or `node`.
    public var topic: String
    public var assembly: String?
    public var instance: InstanceID?
    public var node: String?
    public var text: String
    public var next: String
    public var lastLines: [String]?
    /// The number of the assembly's further findings.
    public var more: Int?
}

extension ClusterProblem {
    private init(_ severity: Severity, _ finding: Explanation.Finding) {
        self.init(
            severity: severity, topic: finding.topic.rawValue, instance: finding.instance, node: finding.node,
            text: finding.text, next: finding.next, lastLines: finding.lastLines)
    }

    init(unreadable name: String) {
        self.init(
            severity: .bad, topic: "state", assembly: name, text: "the specification of \(name) cannot be read",
            next: "megam destroy \(name) removes the assembly")
    }

    /// Returns an assembly's first cause for concern. Starting, stopping and a healthy update are none.
    init?(of assembly: Assembly, _ findings: [Explanation.Finding]) {
        guard assembly.wanted?.state ?? .running == .running else { return nil }
        let isError = [.preerror, .posterror].contains(assembly.record?.state)
        let concerns = findings.filter { finding in
            switch finding.topic {
            case .engine, .brake: false
            case .notPlaced, .notHealthy, .failing, .notReachable, .policy: true
            case .state, .waiting: isError
            case .rollout: assembly.specification.revision?.cause == .failure || assembly.record?.isRolloutStuck == true
            }
        }
        guard let first = concerns.first else { return nil }
        self.init(isError || first.topic == .failing ? .bad : .warn, first)
        self.assembly = assembly.name
        more = concerns.count > 1 ? concerns.count - 1 : nil
    }

    /// Returns the troubles of the engine and the nodes.
    static func ofCluster(_ inventory: Inventory, _ list: NodeList, withRefusals: Bool) -> [ClusterProblem] {
        var troubles = inventory.engineFindings.map { ClusterProblem(.bad, $0) }
        func add(_ node: String?, _ text: String, next: String) {
            troubles.append(ClusterProblem(severity: .warn, topic: "node", node: node, text: text, next: next))
        }
        if list.nodes.isEmpty { add(nil, "there is no node yet", next: "start gulpd with --agent on a machine") }
        for node in list.nodes where !node.up {
            let name = node.record.name
            let load = node.instances == 1 ? "1 instance is" : "\(node.instances) instances are"
            add(
                name, "\(name) is lost, and \(node.instances == 0 ? "nothing is" : "\(load) still") assigned to it",
                next: "bring it back, or megam nodes forget \(name) if it is gone for good")
        }
        for (name, refusal) in list.refusals.sorted(by: { $0.key < $1.key }) where withRefusals {
            add(
                name, "\(name) at \(refusal.address) does not work for this cluster: \(refusal.reason)",
                next: "stop its agent, point it at its own store, or megam nodes adopt \(name)")
        }
        return troubles
    }
}
