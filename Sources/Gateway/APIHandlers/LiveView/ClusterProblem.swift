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
    /// The cause of ``text``, and the steps that ``next`` describes.
    public var cause: Cause?
    public var steps: [NextStep]?
}

extension ClusterProblem {
    private init(_ severity: Severity, _ finding: Explanation.Finding) {
        self.init(
            severity: severity, topic: finding.topic.rawValue, instance: finding.instance, node: finding.node,
            text: finding.text, next: finding.next, lastLines: finding.lastLines, cause: finding.cause,
            steps: finding.steps)
    }

    init(unreadable name: String) {
        let cause = Cause.unreadableSpecification
        self.init(.bad, Explanation.Finding(.state, cause, steps: [NextStep(.destroy, assembly: name)]))
        assembly = name
    }

    /// Returns an assembly's first cause for concern. Starting, stopping and a healthy update are none.
    init?(of assembly: Assembly, _ findings: [Explanation.Finding]) {
        guard assembly.wanted?.state ?? .running == .running else { return nil }
        let isError = [.preerror, .posterror].contains(assembly.record?.state)
        let concerns = findings.filter { finding in
            switch finding.topic {
            case .engine, .brake: false
            // Leave out recent crashes. Problems are recomputed only when a record changes, and none changes when a crash
            // becomes old, so the web UI would keep showing this one.
            case .failing: finding.cause?.kind != .recentCrashes
            case .notPlaced, .notHealthy, .notReachable, .policy: true
            case .state, .waiting: isError
            case .rollout: assembly.specification.revision?.cause == .failure || assembly.record?.isRolloutStuck == true
            }
        }
        guard let first = concerns.first else { return nil }
        let isBad = (isError || first.topic == .failing) && first.cause?.kind != .waitsForMachine
        self.init(isBad ? .bad : .warn, first)
        self.assembly = assembly.name
        more = concerns.count > 1 ? concerns.count - 1 : nil
    }

    /// Returns the problems of the engine and the nodes.
    static func ofCluster(_ inventory: Inventory, _ list: NodeList, withRefusals: Bool) -> [ClusterProblem] {
        var causes = list.nodes.isEmpty ? [Cause.noNodes] : []
        causes += list.nodes.filter { !$0.up }.map { Cause.nodeDown(node: $0.record.name, count: $0.instances) }
        causes += list.fullDisks
        for (name, refusal) in list.refusals.sorted(by: { $0.key < $1.key }) where withRefusals {
            causes.append(Cause.foreignNode(node: name, name: refusal.address, detail: refusal.reason))
        }
        let ofNodes = causes.map { cause in
            var problem = ClusterProblem(.warn, Explanation.Finding(.state, cause))
            problem.topic = "node"
            return problem
        }
        return inventory.engineFindings.map { ClusterProblem(.bad, $0) } + ofNodes
    }
}
