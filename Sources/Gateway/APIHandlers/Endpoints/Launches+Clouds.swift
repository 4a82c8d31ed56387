import APIRequests
import CloudModel
import CloudOperations
import Foundation
import Operations
import REST

/// The routes for clouds, pools and machines. All are for admins, and none answers with a credential.
extension Launches {
    private struct CloudKinds: Codable {
        var kinds: [CloudKindSummary]
        /// false in an open cluster.
        var storesCredentials: Bool
    }

    private static let cloud = Parameter.path("cloud", "The cloud.", example: "lab")
    private static let pool = Parameter.path("pool", "The pool.", example: "workers")
    private static let machine = Parameter.path("machine", "The machine.", example: "workers-k3x9q2")
    private static let force = Parameter.flag("force", "Do not call the cloud, and leave its firewall rules there.")

    var cloudRoutes: [Route] {
        let one = "/v2/clouds/{cloud}"
        return [
            .json(
                .get, "/v2/cloud-kinds", "Lists the kinds of cloud with their settings.", access: .admin, handler: kinds
            ),
            .json(
                .get, "/v2/clouds", "Lists the clouds.", access: .admin, parameters: Paging.parameters,
                handler: listClouds),
            .json(
                .put, one, "Adds a cloud, or replaces its settings and credentials.", access: .admin,
                parameters: [Self.cloud], body: CloudDefinition.self, handler: addCloud
            ).described("The credentials are tried at once. An open cluster stores none."),
            .json(
                .post, "\(one)/check", "Tries a cloud's credentials.", access: .admin, parameters: [Self.cloud],
                handler: checkCloud
            ).unaudited(),
            .json(
                .delete, one, "Removes a cloud that has no pool and no machine.", access: .admin,
                parameters: [Self.cloud, Self.force], handler: removeCloud),
        ]
    }

    var poolRoutes: [Route] {
        let one = "/v2/pools/{pool}"
        return [
            .json(
                .get, "/v2/pools", "Lists the pools.", access: .admin, parameters: Paging.parameters, handler: listPools
            ),
            .json(
                .get, one, "Shows a pool with its machines.", access: .admin, parameters: [Self.pool], handler: showPool
            ),
            .json(
                .post, "\(one)/set", "Makes or changes a pool.", access: .admin, parameters: [Self.pool],
                body: PoolChange.self, handler: setPool
            ).described("A missing field keeps its value. Size, image and zones are checked at the cloud."),
            .json(
                .post, "\(one)/plan", "Checks a change of a pool, and names the machines that it would replace.",
                access: .admin, parameters: [Self.pool], body: PoolChange.self, handler: planPool
            ).unaudited(),
            .json(.delete, one, "Removes a pool.", access: .admin, parameters: [Self.pool], handler: removePool)
                .described("The engine drains and deletes its machines, except those with a volume."),
        ]
    }

    var machineRoutes: [Route] {
        let one = "/v2/machines/{machine}"
        return [
            .json(
                .get, "/v2/machines", "Lists the machines of all pools.", access: .admin,
                parameters: Paging.parameters, handler: listMachines),
            .json(.get, one, "Shows a machine.", access: .admin, parameters: [Self.machine], handler: showMachine),
            .json(
                .post, "\(one)/delete", "Orders the deletion of a machine.", access: .admin, parameters: [Self.machine],
                body: MachineRemoval.self, handler: removeMachine
            ).described("It is refused if the machine has a volume that `volumes` does not name."),
            .json(
                .post, "\(one)/adopt", "Counts an unclaimed machine as one of its pool's.", access: .admin,
                parameters: [Self.machine], handler: adoptMachine),
        ]
    }

    /// Calls the store and the clouds in the caller's name, but never with the gateway's own cloud credentials.
    package func withClouds<Answer>(_ call: Call, _ body: (CloudStore) async throws -> Answer) async throws -> Answer {
        let environment = ProcessInfo.processInfo.environment
        let clouds = CloudStore(store(as: call.caller), environment: environment, isServer: true)
        return try await explaining { try await body(clouds) }
    }

    private func kinds(_ call: Call) async throws -> CloudKinds {
        CloudKinds(
            kinds: Cloud.Kind.allCases.map { CloudKindSummary($0) },
            storesCredentials: try await withClouds(call) { try await $0.storesCredentials() })
    }

    private func listClouds(_ call: Call) async throws -> Listing<CloudSummary> {
        try call.page(await withClouds(call) { try await $0.clouds() }, by: \.cloud.name)
    }

    private func addCloud(_ call: Call, _ definition: CloudDefinition) async throws -> CheckedCloud {
        call.audit(detail: "kind=\(definition.kind.rawValue)")
        let added = try await withClouds(call) { try await $0.addCloud(call[Self.cloud], definition) }
        call.audit(detail: "kind=\(definition.kind.rawValue) account=\(added.facts.account.prefix(200))")
        return added
    }

    private func checkCloud(_ call: Call) async throws -> CheckedCloud {
        try await withClouds(call) { try await $0.checkCloud(call[Self.cloud]) }
    }

    private func removeCloud(_ call: Call) async throws -> CloudSummary {
        if call[Self.force] { call.audit(detail: "force") }
        return try await withClouds(call) { try await $0.removeCloud(call[Self.cloud], skipsCloud: call[Self.force]) }
    }

    private func listPools(_ call: Call) async throws -> Listing<PoolSummary> {
        try call.page(PoolSummary.all(in: await snapshot().inventory.cloud), by: \.pool.name)
    }

    private func showPool(_ call: Call) async throws -> PoolDetail {
        try await explaining { try PoolDetail(call[Self.pool], in: await snapshot().inventory) }
    }

    private func setPool(_ call: Call, _ change: PoolChange) async throws -> ChangedPool {
        let set = try await withClouds(call) { try await $0.setPool(call[Self.pool], change) }
        let (pool, template) = (set.pool, set.pool.template)
        call.audit(
            detail: "cloud=\(pool.cloud) size=\(template.size) image=\(template.image) minimum=\(pool.minimum) "
                + "maximum=\(pool.maximum) voters=\(template.mayVote)")
        return set
    }

    private func planPool(_ call: Call, _ change: PoolChange) async throws -> ChangedPool {
        try await withClouds(call) { try await $0.setPool(call[Self.pool], change, isDryRun: true) }
    }

    private func removePool(_ call: Call) async throws -> PoolDetail {
        try await withClouds(call) { try await $0.removePool(call[Self.pool]) }
    }

    private func listMachines(_ call: Call) async throws -> Listing<MachineSummary> {
        try call.page(MachineSummary.all(in: await snapshot().inventory), by: \.machine.name)
    }

    private func showMachine(_ call: Call) async throws -> MachineSummary {
        try await explaining { try MachineSummary(call[Self.machine], in: await snapshot().inventory) }
    }

    private func removeMachine(_ call: Call, _ removal: MachineRemoval) async throws -> MachineSummary {
        let ordered = try await withClouds(call) {
            try await $0.removeMachine(call[Self.machine], losing: removal.volumes ?? [])
        }
        if !ordered.volumes.isEmpty { call.audit(detail: "with the volumes \(ordered.volumes.joined(separator: " "))") }
        return ordered
    }

    private func adoptMachine(_ call: Call) async throws -> MachineSummary {
        try await withClouds(call) { try await $0.adoptMachine(call[Self.machine]) }
    }
}
