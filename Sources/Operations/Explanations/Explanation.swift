import EtcdClient
import IngressModel
import LaunchModel
import PoolPlanning

/// Everything about an assembly that is not as wanted.
public struct Explanation: Codable, Sendable {
    /// The topics, from causes to consequences.
    public enum Topic: String, Codable, Sendable, CaseIterable {
        case engine, brake, state
        case notPlaced = "not-placed"
        case notHealthy = "not-healthy"
        case failing
        case notReachable = "not-reachable"
        case waiting, rollout, policy
    }

    /// One reason, with its figures and the next step.
    public struct Finding: Codable, Sendable {
        public var topic: Topic
        public var instance: InstanceID?
        public var node: String?
        public var text: String
        /// The obstacle of each node, for an instance that is not placed.
        public var nodes: [String: String]?
        /// The causes of ``nodes``.
        public var obstacles: [String: Cause]?
        /// The end of the log of a run that failed.
        public var lastLines: [String]?
        public var next: String
        /// The cause of ``text``; nil in the answer of a gateway of release 0.2.
        public var cause: Cause?
        /// The steps that ``next`` describes.
        public var steps: [NextStep]?

        /// - Parameter steps: nil for those of the cause.
        public init(_ topic: Topic, _ cause: Cause, instance: InstanceID? = nil, steps: [NextStep]? = nil) {
            let steps = steps ?? cause.nextSteps
            self.topic = topic
            self.instance = instance ?? cause.instance
            node = cause.node
            text = cause.fact
            next = NextStep.describe(steps)
            self.cause = cause
            self.steps = steps
        }
    }

    public var name: String
    public var revision: Int
    public var state: AssemblyState?
    /// Empty if all is as wanted.
    public var findings: [Finding]
}

extension LaunchStore {
    /// Tries a TCP connection, and returns why it failed; nil if it was accepted or cannot be tried from here.
    public typealias Probe = @Sendable (_ host: String, _ port: Int) async -> String?

    /// Explains an assembly, and probes up to 256 declared ports of its running instances.
    public func why(_ name: String, probe: @escaping Probe) async throws -> Explanation {
        let ranges = Inventory.clusterRanges + Inventory.engineRanges + CloudView.ranges
        let ofRoutes: [KeyRange] = [.prefix(Keys.doors), .prefix(HostKeys.names)]
        let (assembly, inventory) = try await read(name, with: ranges + ofRoutes + Inventory.publicAddressRanges)
        let dryRun = inventory.dryRun
        let forecast = MachineForecast(dryRun.view, inventory.cloud, at: .now)
        let diagnosis = Diagnosis(
            assembly, inventory, dryRun, forecast, remoteNode: inventory.firstRemoteNode, ways: dryRun.view.pathFaults()
        )
        let closed = await withTaskGroup(of: Explanation.Finding?.self) { group in
            for port in diagnosis.ports.prefix(256) {
                group.addTask { await probe(port.host, port.number).map(port.finding) }
            }
            return await group.compactMap { $0 }.reduce(into: [Explanation.Finding]()) { $0.append($1) }
        }
        return Explanation(assembly, diagnosis.findings + closed.sorted { $0.text < $1.text })
    }
}

extension Explanation {
    init(_ assembly: Assembly, _ findings: [Finding]) {
        self.init(
            name: assembly.name, revision: assembly.specification.revisionNumber, state: assembly.record?.state,
            findings: Explanation.Topic.allCases.flatMap { topic in findings.filter { $0.topic == topic } })
    }
}
