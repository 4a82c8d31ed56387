import APIRequests
import Foundation
import GatewayClient
import LaunchModel
import Operations

extension GatewayClient {
    /// Returns the cluster behind this gateway.
    ///
    /// - Parameter tell: gets a sentence when a stream has to wait for the gateway.
    public func cluster(tell: @escaping Cluster.Warn) -> any Cluster { RemoteCluster(gateway: self, tell: tell) }
}

/// A cluster behind a gateway. This file has the operations that are one call each.
struct RemoteCluster: Cluster {
    let gateway: GatewayClient
    let tell: Warn

    func list() async throws -> [AssemblySummary] { try await gateway.list(["assemblies"]) }
    func show(_ name: String) async throws -> AssemblyDetail { try await gateway.get(["assemblies", name]) }
    func specification(of name: String) async throws -> AssemblySpecification { try await show(name).specification }
    func revisions(of name: String) async throws -> [History.Entry] {
        try await gateway.list(["assemblies", name, "history"])
    }

    func why(_ name: String, probesLoopback: Bool) async throws -> Explanation {
        try await gateway.get(["assemblies", name, "why"], query: ["probe": "true"])
    }

    func checkVisitors(of name: String) async throws -> VisitorCheck {
        try await gateway.get(["assemblies", name, "ways"])
    }

    func cancelUpdate(_ name: String) async throws -> Revised { try await post(name, "cancel") }
    func rollBack(_ name: String, to number: Int?) async throws -> Revised {
        try await post(name, "rollback", RollbackOrder(to: number))
    }
    func scale(_ name: String, to counts: [String: Int]) async throws -> Revised {
        try await post(name, "scale", ScaleOrder(counts: counts))
    }
    func restart(_ name: String, components: [String]) async throws -> Revised {
        try await post(name, "restart", RestartOrder(components: components))
    }
    func schedules(of name: String) async throws -> ScheduleList {
        try await gateway.get(["assemblies", name, "schedules"])
    }
    func stop(_ name: String) async throws -> WantedChange { try await post(name, "stop") }
    func start(_ name: String, again: [String]) async throws -> WantedChange {
        try await post(name, "start", StartOrder(again: again))
    }

    func destroy(_ name: String, withVolumes: Bool, evenIfUsed: Bool) async throws -> WantedChange {
        // An earlier gateway refuses a parameter that it does not know.
        try await gateway.send(
            .delete, ["assemblies", name],
            query: ["volumes": "\(withVolumes)", "evenIfUsed": evenIfUsed ? "true" : nil])
    }

    func engineWarning() async -> String? {
        try? await (gateway.get(["engine"]) as EngineLeadership).warning
    }

    func hasLeadingEngine() async throws -> Bool {
        try await (gateway.get(["engine"]) as EngineLeadership).leader != nil
    }

    func requests() async throws -> [TrackedRequest] { try await gateway.list(["requests"]) }
    func request(_ id: String) async throws -> TrackedRequest { try await gateway.get(["requests", id]) }
    func policies(of name: String) async throws -> [PolicyStatus] {
        try await gateway.list(["assemblies", name, "policies"])
    }

    func setPolicies(of name: String, _ bytes: [UInt8], file: String) async throws -> Revised {
        try await post(name, "policies", PolicyOrder(base64: Data(bytes).base64EncodedString(), fileName: file))
    }

    func removePolicies(of name: String, _ policies: [String]) async throws -> Revised {
        try await post(name, "policies", PolicyOrder(remove: policies))
    }

    func replay(_ name: String, proposed: [UInt8]?, file: String, only: String?, lastMilliseconds: Int64) async throws
        -> ReplayOutcome
    {
        let body = PolicyReplayRequest(
            base64: proposed.map { Data($0).base64EncodedString() }, fileName: proposed == nil ? nil : file,
            policy: only, since: "\(lastMilliseconds)ms")
        return try await gateway.send(.post, ["assemblies", name, "policy-test"], body: body, mayRepeat: true)
    }

    func nodes() async throws -> NodeList {
        var page: NodePage = try await gateway.get(["nodes"])
        if let next = page.next {
            page.items += try await gateway.list(["nodes"], query: ["cursor": next]) as [NodeList.Node]
        }
        var list = NodeList(Inventory())
        (list.nodes, list.brake, list.refusals) = (page.items, page.brake, page.refusals)
        list.store = page.store
        list.security = page.security
        return list
    }

    func drain(_ node: String) async throws -> Draining { try await drain(node, withData: false) }

    func drain(_ node: String, withData: Bool) async throws -> Draining {
        try await gateway.send(.post, ["nodes", node, "drain"], query: ["with-data": withData ? "true" : nil])
    }
    func endDrain(of node: String) async throws { try await gateway.perform(.delete, ["nodes", node, "drain"]) }
    func forget(node: String) async throws { try await gateway.perform(.delete, ["nodes", node]) }
    func adopt(node: String) async throws { try await gateway.perform(.post, ["nodes", node, "adopt"]) }

    func retire(node: String, abandonsVolumes: Bool) async throws -> Retiring {
        let body = RetirementOrder(abandonVolumes: abandonsVolumes)
        return try await gateway.send(.post, ["nodes", node, "retire"], body: body, mayRepeat: true)
    }

    func move(_ instance: InstanceID, to node: String?, withoutData: Bool) async throws -> Moving {
        let body = InstanceMove(to: node, withoutData: withoutData)
        return try await gateway.send(.post, ["instances", "\(instance)", "move"], body: body)
    }

    func data() async throws -> [NodeData] { try await gateway.list(["volumes"]) }

    func deleteData(named names: [String], on node: String?) async throws -> [NodeData] {
        let body = DeletionOrder(directories: names, node: node)
        return try await (gateway.send(.post, ["volumes", "delete"], body: body) as GatewayClient.Page<NodeData>).items
    }

    func queues(of assembly: String?, named name: String?, group: String?) async throws -> [ListedQueue] {
        try await gateway.list(["queues"], query: ["assembly": assembly, "queue": name, "group": group])
    }

    func deleteQueue(of assembly: String, named name: String, group: String?) async throws {
        try await gateway.perform(.delete, ["queues", assembly, name], query: ["group": group])
    }

    func releaseGivenUp(of assembly: String, queue name: String, group: String?, position: Int64?, retry: Bool)
        async throws -> Int
    {
        let body = MessageChoice(position: position, all: position == nil ? true : nil, group: group)
        let counts: [String: Int] = try await gateway.send(
            .post, ["queues", assembly, name, retry ? "retry" : "discard"], body: body)
        return counts[retry ? "retried" : "discarded"] ?? 0
    }

    private func post<Answer: Decodable>(_ name: String, _ action: String, _ body: (any Encodable)? = nil) async throws
        -> Answer
    {
        try await gateway.send(.post, ["assemblies", name, action], body: body)
    }
}
