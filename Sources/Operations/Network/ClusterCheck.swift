import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Scheduler
import Trust

/// The results of all nodes' probes, which were run for this answer.
package struct ClusterCheck: Codable, Sendable {
    /// One network path, as the node at its start has found it.
    package struct Result: Codable, Sendable {
        package var way: NetworkPath
        package var state: PathResult.State
        package var failure: PathResult.Failure?
        /// Set if the path is broken, or is unknown for a reason. Its `node` is the one at fault.
        package var cause: Cause?
        package var steps: [NextStep] = []
        /// The sentences of ``cause`` and ``steps``.
        package var text, next: String?
    }

    /// The reasons why a node has no results.
    package enum Gap: String, Codable, Sendable, CaseIterable {
        /// Its lease has expired.
        case down
        /// Its gulpd is of release 0.4 or earlier, or has its probes switched off.
        case cannotProbe = "cannot-probe"
        /// Its agent has not answered the call.
        case noAnswer = "no-answer"
    }

    /// A port at which a node expects callers from outside.
    package struct Port: Codable, Sendable {
        /// The instance that publishes it; nil for a port of the ingress.
        package var instance: InstanceID?
        package var verdict: PortVerdict
        /// The firewall that the cluster keeps in its cloud does not open it to the internet.
        package var isClosedByCloud = false
    }

    /// An address at which visitors arrive, and its TCP ports.
    package struct IngressNode: Codable, Sendable {
        /// nil if the cluster does not know to which of a cloud's machines the address leads.
        package var node: String?
        /// An IP address, or a node's host name.
        package var address: String
        package var ports: [Int]
        /// The one of ``ports`` that serves HTTPS; nil from release 0.5, which lists it first.
        package var httpsPort: Int?

        /// Whether the ingress node serves HTTPS at a port.
        package func servesHTTPS(at port: Int) -> Bool { port == (httpsPort ?? ports.first) }
    }

    package struct Node: Codable, Sendable {
        package var name: String
        /// The node's own address, and the version of its gulpd.
        package var address = "", version = ""
        package var gap: Gap?
        /// The error of the call, for ``Gap/noAnswer``.
        package var detail: String?
        package var ways: [Result] = []
        /// The number of further network paths, which were not tested.
        package var omitted = 0
        package var disks: [NodeCheck.Disk] = []
        package var ports: [Port] = []
        /// nil on a node without a container engine.
        package var container: ContainerTest?
        /// nil unless the node is a voter, and has tried the cluster's bucket.
        package var bucket: BucketTest?
        /// True if a tunnel on the node, such as cloudflared, may bring visitors to its ingress.
        package var hasLocalTunnel: Bool?
        /// How far its clock is ahead of the one that ``ClusterCheck/time`` is from, and the largest error of that.
        package var clockAheadMilliseconds, clockErrorMilliseconds: Int64?
    }

    /// The clock of the gateway or of megam when the last node had answered.
    package var time: Timestamp
    /// In the order of their names.
    package var nodes: [Node]
    package var doors: [IngressNode] = []
}

/// An agent's answer, or the reason why there is none.
struct NodeAnswer: Sendable {
    var check: NodeCheck?
    var failure: String?
    /// This machine's clock before and after the call.
    var askedAt = Timestamp.now, answeredAt = Timestamp.now
}

extension LaunchStore {
    private static let mostCallsAtOnce = 32

    /// Lets each node test all its network paths now, and start a container. Voters try the bucket. It adds their clocks,
    /// disks and ports.
    package func checkNodes() async throws -> ClusterCheck {
        let inventory = try await inventory(
            Inventory.clusterRanges + [.prefix(Keys.doors)] + Inventory.publicAddressRanges)
        let ports = inventory.outerPorts
        let places = ports.mapValues { $0.map(\.verdict.place) }
        let answers = await ask(Array(inventory.nodes.keys), in: inventory, NodeCheck.Query(), judging: places)
        var check = ClusterCheck(inventory, answers, at: .now)
        check.add(ports, judgedIn: answers, of: inventory)
        return check
    }

    /// Asks those of the nodes that are up and can probe.
    func ask(
        _ nodes: [String], in inventory: Inventory, _ query: NodeCheck.Query,
        judging ports: [String: [PortVerdict.Place]] = [:]
    ) async -> [String: NodeAnswer] {
        await withTaskGroup(of: (String, NodeAnswer).self) { group in
            var answers: [String: NodeAnswer] = [:]
            let able = nodes.filter {
                inventory.presences[$0] != nil && inventory.nodes[$0]?.value.has(.probes) == true
            }
            for (index, name) in able.enumerated() {
                if index >= Self.mostCallsAtOnce, let (node, answer) = await group.next() { answers[node] = answer }
                let address = inventory.nodes[name]?.value.agentAddress ?? ""
                var own = query
                own.ports = ports[name].map { Array($0.prefix(PortVerdict.mostPorts)) }
                group.addTask { [own] in (name, await ask(name, at: address, own)) }
            }
            for await (node, answer) in group { answers[node] = answer }
            return answers
        }
    }

    private func ask(_ node: String, at address: String, _ query: NodeCheck.Query) async -> NodeAnswer {
        var answer = NodeAnswer()
        do {
            let agent = try await client.connect(toAgentOf: node, at: EtcdEndpoint(address), timeout: .seconds(3))
            defer { Task { await agent.close() } }
            answer.askedAt = .now
            let json = try await agent.unary(
                path: NodeCheck.method, message: query.json, timeout: .seconds(query.assembly == nil ? 24 : 10))
            answer.answeredAt = .now
            answer.check = try NodeCheck(json: json)
        } catch {
            answer.failure = ((error as? RPCError)?.message ?? "\(error)").printable(limit: 300)
        }
        return answer
    }
}

extension ClusterCheck {
    private static let mostDisks = 8

    init(_ inventory: Inventory, _ answers: [String: NodeAnswer], at time: Timestamp) {
        let all = inventory.clusterView.pathFaults(with: answers.compactMapValues { $0.check?.report })
        let faults = Dictionary(grouping: all, by: \.tester)
        self.time = time
        nodes = inventory.nodes.keys.sorted().map { name in
            guard let answer = answers[name] else {
                return Node(name: name, gap: inventory.presences[name] == nil ? .down : .cannotProbe)
            }
            guard let check = answer.check else { return Node(name: name, gap: .noAnswer, detail: answer.failure) }
            var node = Node(name: name, omitted: check.omitted, disks: Array(check.disks.prefix(Self.mostDisks)))
            node.container = check.container.map { ContainerTest($0.outcome, detail: $0.detail) }
            node.bucket = check.bucket.map {
                BucketTest(failure: $0.failure?.printable(limit: 400), newestBackup: $0.newestBackup)
            }
            node.hasLocalTunnel = check.hasLocalTunnel
            node.ways = check.ways.prefix(NodeCheck.mostPaths).map { result in
                Result(result, on: name, faults[name]?.first { $0.result == result })
            }
            // The node's work between its two times drops out, as in NTP (RFC 5905, 8).
            let out = check.askedAt.milliseconds - answer.askedAt.milliseconds
            let back = answer.answeredAt.milliseconds - check.answeredAt.milliseconds
            node.clockAheadMilliseconds = (out - back) / 2
            node.clockErrorMilliseconds = abs(out + back) / 2 + 1
            return node
        }
    }
}

extension ClusterCheck.Result {
    /// A path to a lost node or to a run that has ended has no fault of its own, and counts as unknown.
    fileprivate init(_ result: PathResult, on node: String, _ fault: PathFault?) {
        self.init(way: result.way, state: result.state == .broken && fault == nil ? .unknown : result.state)
        failure = result.failure
        guard result.failure != nil || result.obstacle != nil else { return }
        let cause =
            fault?.cause
            ?? Cause.wayBroken(
                result, from: node, to: result.way.peer?.printable(limit: 64), faultOf: node, obstacle: result.obstacle)
        self.cause = cause
        steps = cause.nextSteps
        text = cause.fact
        next = NextStep.describe(steps)
    }
}
