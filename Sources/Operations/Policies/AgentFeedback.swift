import AgentClient
import EtcdClient
import Feedback
import LaunchModel
import PolicyPlanning

extension LaunchStore {
    /// Reads the recent feedback of `ASSEMBLY[.COMPONENT[.INDEX]]`, or for nil that of all instances and nodes.
    public func recording(of subject: String?, lastMilliseconds: Int64) async throws -> Recording {
        if let subject { try await assembly(parts(of: subject)[0]).requireSubject(subject) }
        return try await recording(subjects: subject.map { [$0] } ?? [], lastMilliseconds: lastMilliseconds)
    }

    /// Asks the agents of all live nodes, because any of them may have run an instance in the past. Empty sets mean all.
    public func recording(subjects: Set<String>, metrics: Set<String> = [], lastMilliseconds: Int64) async throws
        -> Recording
    {
        let nodes = try await inventory([.prefix(Keys.nodes)]).nodes
        var alive: Set<String> = []
        var options = GetOptions()
        options.keysOnly = true
        for kv in try await client.get(.prefix(Keys.agents), options: options).kvs {
            if case .alive(let node) = StoreKey(key: kv.key) { alive.insert(node) }
        }
        let agents = nodes.filter { alive.contains($0.key) }.mapValues(\.value.agentAddress)
        return await Recording(
            asking: agents, doors: Set(nodes.filter(\.value.value.isDoor).keys), as: client, subjects: subjects,
            metrics: metrics, lastMilliseconds: lastMilliseconds)
    }
}

extension Recording {
    /// Asks agents, whose addresses are given by node. Empty sets mean all.
    ///
    /// - Parameter doors: the nodes among them whose figures of routes count.
    public init(
        asking agents: [String: String], doors: Set<String> = [], as store: EtcdClient, subjects: Set<String>,
        metrics: Set<String> = [], lastMilliseconds: Int64
    ) async {
        self = await withTaskGroup(of: AgentAnswer.self) { group in
            var recording = Recording()
            for (index, (node, address)) in agents.enumerated() {
                if index >= 64 { await group.next()?.add(to: &recording) }
                let agent = FeedbackClient(of: node, at: address, as: store, subjects: subjects, metrics: metrics)
                group.addTask { await AgentAnswer(of: node, agent, lastMilliseconds: lastMilliseconds) }
            }
            for await answer in group { answer.add(to: &recording) }
            recording.gaps.sort()
            if !doors.isEmpty { recording.frames = IngressFeedback.joined(recording.frames, doors: doors) }
            return recording
        }
    }
}

extension Assembly {
    /// Throws unless a subject that begins with this name is `ASSEMBLY[.COMPONENT[.INDEX]]` with a known component.
    public func requireSubject(_ subject: String) throws {
        let parts = try parts(of: subject)
        let components = specification.components.map(\.name)
        guard parts.count == 1 || components.contains(parts[1]) else {
            throw OperationError(
                .notFound, "\(parts[0]) has no component \"\(parts[1])\"; it has \(components.joined(separator: ", "))",
                cause: .init(.notFound, .component, String(parts[1])))
        }
    }
}

private func parts(of subject: String) throws -> [String] {
    let parts = subject.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
    guard parts.count < 3 || InstanceID(subject) != nil else { throw OperationError(noSubject: subject) }
    return parts
}

private struct AgentAnswer {
    private let node: String
    private var frames: [Frame] = []
    private var gap: String?

    init(of node: String, _ agent: FeedbackClient, lastMilliseconds: Int64) async {
        self.node = node
        do {
            try await agent.read(lastMilliseconds: lastMilliseconds, follow: false) { frame in
                // An empty frame matters only as the end of the runs before it.
                if frame.samples.isEmpty, frames.last?.samples.isEmpty != false { return }
                frames.append(frame)
            }
        } catch { gap = "the agent of \(node) gives no feedback: \(error)" }
    }

    func add(to recording: inout Recording) {
        recording.frames[node] = frames
        if let gap { recording.gaps.append(gap) }
    }
}
