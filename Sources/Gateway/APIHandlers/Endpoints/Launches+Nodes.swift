import APIRequests
import AssemblySources
import LaunchModel
import Operations
import REST
import Voters

extension Launches {
    private struct NodeDetail: Codable {
        var node: NodeList.Node
        var instances: [AssemblyDetail.Instance]
    }

    private struct NamedNode: Codable { var node: String }

    private static let node = Parameter.path("node", "The node.", example: "m1")

    private static let withData = Parameter.flag(
        "with-data", "Move volumes too, and delete each original when its instance runs on the copy.")

    var nodeRoutes: [Route] {
        let one = "/v2/nodes/{node}"
        return [
            .json(
                .get, "/v2/nodes", "Lists the nodes with their capacity.", parameters: Paging.parameters, handler: nodes
            ),
            .json(.get, one, "Shows a node, and your instances on it.", parameters: [Self.node], handler: showNode),
            .json(
                .post, "\(one)/drain", "Drains a node.", access: .admin, parameters: [Self.node, Self.withData],
                handler: drain),
            order(.delete, "\(one)/drain", "Ends the drain of a node.") { try await $0.endDrain(of: $1) },
            order(.delete, one, "Forgets a node that is permanently down. A secure cluster revokes it.") {
                try await $0.forget(node: $1)
            },
            order(.post, "\(one)/adopt", "Adopts a node of another cluster, or takes a retired one back.") {
                try await $0.adopt(node: $1)
            },
            .json(
                .post, "\(one)/retire", "Takes a machine out permanently. Repeat it until the stage is `retired`.",
                access: .admin, parameters: [Self.node], body: RetirementOrder.self, handler: retire),
        ]
    }

    private func order(
        _ method: Route.Method, _ path: String, _ summary: String,
        _ body: @escaping @Sendable (LaunchStore, String) async throws -> Void
    ) -> Route {
        .json(method, path, summary, access: .admin, parameters: [Self.node]) { call in
            call.audit(subject: call[Self.node])
            try await explaining { try await body(self.store(as: call.caller), call[Self.node]) }
            return NamedNode(node: call[Self.node])
        }
    }

    private func nodes(_ call: Call) async throws -> NodePage {
        var list = try await snapshot().nodes
        // The live view has only the platform's keys. The nodes are worth listing without the rest.
        if let status = try? await VoterStatus(reading: client) { list.include(status) }
        let page = try call.page(list.nodes, by: \.record.name)
        // A refusal tells of another cluster's data, and only an admin can act on it.
        return NodePage(
            items: page.items, next: page.next, brake: list.brake, refusals: call.caller.isAdmin ? list.refusals : [:],
            store: list.store, security: try? await ClusterSecurity(reading: client))
    }

    private func showNode(_ call: Call) async throws -> NodeDetail {
        let (snapshot, name, scope) = (try await snapshot(), call[Self.node], call.caller.scope)
        guard let node = snapshot.nodes.nodes.first(where: { $0.record.name == name }) else {
            throw Problem.missing(.node, name, "there is no node \"\(name)\"; megam nodes lists them")
        }
        let assemblies = Set(snapshot.inventory.assignments.keys.filter { $0.node == name }.map(\.instance.assembly))
        let viewed = try assemblies.sorted().filter { scope.includes(snapshot.organisation(of: $0)) }
            .compactMap { try AssemblySnapshot($0, in: snapshot)?.detail() }
        return NodeDetail(node: node, instances: viewed.flatMap(\.instances).filter { $0.node == name })
    }

    private func drain(_ call: Call) async throws -> Draining {
        call.audit(subject: call[Self.node], detail: call[Self.withData] ? "with data" : nil)
        let snapshot = try await snapshot()
        var drain = try await explaining {
            try await store(as: call.caller).drain(call[Self.node], withData: call[Self.withData])
        }
        drain.staying = try drain.staying.map { try snapshot.redaction(of: $0.instance.assembly).hide(in: $0) }
        return drain
    }

    private func retire(_ call: Call, _ order: RetirementOrder) async throws -> Retiring {
        call.audit(subject: call[Self.node])
        let snapshot = try await snapshot()
        var retiring = try await explaining {
            try await store(as: call.caller)
                .retire(node: call[Self.node], abandonsVolumes: order.abandonVolumes == true)
        }
        retiring.staying = try retiring.staying.map { try snapshot.redaction(of: $0.instance.assembly).hide(in: $0) }
        return retiring
    }
}
