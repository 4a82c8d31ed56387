import AgentClient
import Bundles
import CloudOperations
import GatewayClient
import LaunchModel

extension Session {
    var upkeep: any MaintenanceAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): RemoteMaintenance(gateway: gateway)
        case (_, let store?): CloudStore(store, environment: environment)
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }

    /// Puts a bundle on the nodes, and returns warnings about too few copies.
    func send(_ bundle: PackedBundle) async throws -> [String] {
        if let directStore { return try await BundleUpload(directStore.client).send([bundle]) }
        let gateway = try requireGateway()
        let warning = try await BundleRelay.send(bundle) {
            try await gateway.send(.post, ["bundles"], body: $0, mayRepeat: true)
        }
        return warning.map { [$0] } ?? []
    }
}

private struct RemoteMaintenance: MaintenanceAccess {
    let gateway: GatewayClient

    func rollout() async throws -> MaintenanceStatus { try await gateway.get(["rollout"]) }

    func upgrade(_ order: UpgradeOrder) async throws -> MaintenanceStatus {
        try await gateway.send(.post, ["upgrade"], body: order, mayRepeat: true)
    }

    func reboot(_ order: RebootOrder) async throws -> MaintenanceStatus {
        try await gateway.send(.post, ["reboot"], body: order)
    }
    func cancelRollout() async throws -> MaintenanceStatus {
        try await gateway.send(.delete, ["rollout"], mayRepeat: true)
    }
    func offsite() async throws -> OffsiteReport { try await gateway.get(["offsite"]) }
    func setOffsite(_ order: OffsiteOrder) async throws -> OffsiteReport {
        try await gateway.send(.put, ["offsite"], body: order)
    }
    func backUpOffsite() async throws -> OffsiteReport {
        try await gateway.send(.post, ["offsite", "backup"], mayRepeat: true)
    }
    func setAutomaticBackups(_ isOn: Bool) async throws -> OffsiteReport {
        try await gateway.send(isOn ? .post : .delete, ["offsite", "automatic"], mayRepeat: true)
    }
    func drillOffsite() async throws -> OffsiteReport {
        try await gateway.send(.post, ["offsite", "drill"], mayRepeat: true)
    }
    func setDrills(_ schedule: DrillSchedule) async throws -> OffsiteReport {
        try await gateway.send(.put, ["offsite", "drills"], body: schedule, mayRepeat: true)
    }
    func endOffsite() async throws -> OffsiteReport { try await gateway.send(.delete, ["offsite"], mayRepeat: true) }
    func recoveryKey() async throws -> String { try await gateway.recoveryKey() }
    func run(_ task: StoreTask) async throws -> StoreTask.Answer {
        try await gateway.send(.post, ["errands", task.rawValue])
    }
}

extension GatewayClient {
    func recoveryKey() async throws -> String {
        struct Answer: Decodable { var recoveryKey: String }
        return try await (send(.post, ["recovery", "key"], mayRepeat: true) as Answer).recoveryKey
    }
}
