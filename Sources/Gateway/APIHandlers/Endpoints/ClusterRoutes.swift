import CloudModel
import CloudOperations
import ClusterPlanning
import EtcdClient
import Foundation
import REST

/// The routes for the clusters that this platform creates. All are for admins.
struct ClusterRoutes: Sendable {
    private static let name = Parameter.path("cluster", "The cluster.", example: "staging")
    private static let forget = Parameter.flag("forget", "Delete only the record, and leave the machines alone.")

    private let register: ClusterRegister

    init(client: EtcdClient) { register = ClusterRegister(client: client) }

    var routes: [Route] {
        let one = "/v2/clusters/{cluster}"
        return [
            .json(
                .get, "/v2/clusters", "Lists the clusters that this platform has created.", access: .admin,
                parameters: Paging.parameters, handler: list),
            .json(
                .post, "/v2/clusters", "Orders a cluster.", access: .admin, body: ClusterOrder.self, status: 202,
                handler: create
            ).described("The engine creates it. Read it until its state is ready or failed. An open platform refuses."),
            .json(.get, one, "Shows a cluster.", access: .admin, parameters: [Self.name], handler: show),
            .json(
                .get, one + "/machines", "Asks the cloud for a cluster's machines.", access: .admin,
                parameters: [Self.name] + Paging.parameters, handler: machines),
            .json(
                .delete, one, "Deletes a cluster with all its machines and their data.", access: .admin,
                parameters: [Self.name, Self.forget], status: 202, handler: destroy
            ).described("The engine deletes it. Read it until the answer is 404."),
            .json(
                .post, one + "/entry", "Hands out a cluster's SSH key, authority and first login link.", access: .admin,
                parameters: [Self.name], handler: enter
            ).described("It changes nothing, and is a POST so that the audit records it."),
        ]
    }

    private func list(_ call: Call) async throws -> Listing<ClusterSummary> {
        try call.page(await explaining { try await register.list() }.map(ClusterSummary.init)) { $0.name }
    }

    private func create(_ call: Call, _ order: ClusterOrder) async throws -> ClusterSummary {
        if let mistake = order.mistake { throw Problem.invalid(mistake.field, mistake.fix) }
        call.audit(subject: order.name, detail: "in the cloud \(order.cloud)")
        return ClusterSummary(try await explaining { try await register.create(order, caller: call.caller.email) })
    }

    private func show(_ call: Call) async throws -> ClusterSummary {
        ClusterSummary(try await explaining { try await register.read(call[Self.name]) })
    }

    private func machines(_ call: Call) async throws -> Listing<CloudMachine> {
        let environment = ProcessInfo.processInfo.environment
        let machines = try await explaining {
            try await register.machines(of: call[Self.name], environment: environment)
        }
        return try call.page(machines) { $0.id }
    }

    private func destroy(_ call: Call) async throws -> ClusterSummary {
        let forgets = call[Self.forget]
        call.audit(subject: call[Self.name], detail: forgets ? "only its record" : nil)
        return ClusterSummary(try await explaining { try await register.destroy(call[Self.name], forgetting: forgets) })
    }

    private func enter(_ call: Call) async throws -> ClusterEntry {
        call.audit(subject: call[Self.name])
        let record = try await explaining { try await register.read(call[Self.name]) }
        guard let entry = ClusterEntry(record) else { throw Problem.conflict("\(record) has no running machine") }
        return entry
    }
}

extension ClusterOrder: Exemplified {
    package static let examples = [#"{"name": "staging", "cloud": "frankfurt", "machines": 3}"#]
}
