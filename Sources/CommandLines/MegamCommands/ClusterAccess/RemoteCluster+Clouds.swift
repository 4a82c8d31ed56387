import APIRequests
import CloudOperations
import GatewayClient

extension GatewayClient {
    /// The clouds, pools and machines behind this gateway.
    package var clouds: any CloudAccess { RemoteClouds(gateway: self) }
}

private struct RemoteClouds: CloudAccess {
    let gateway: GatewayClient

    func clouds() async throws -> [CloudSummary] { try await gateway.list(["clouds"]) }

    func addCloud(_ name: String, _ definition: CloudDefinition) async throws -> CheckedCloud {
        try await gateway.send(.put, ["clouds", name], body: definition, mayRepeat: true)
    }

    func checkCloud(_ name: String) async throws -> CheckedCloud {
        try await gateway.send(.post, ["clouds", name, "check"], mayRepeat: true)
    }

    func removeCloud(_ name: String, skipsCloud: Bool) async throws -> CloudSummary {
        try await gateway.send(.delete, ["clouds", name], query: ["force": "\(skipsCloud)"])
    }

    func pools() async throws -> [PoolSummary] { try await gateway.list(["pools"]) }
    func pool(_ name: String) async throws -> PoolDetail { try await gateway.get(["pools", name]) }

    func setPool(_ name: String, _ change: PoolChange, isDryRun: Bool) async throws -> ChangedPool {
        try await gateway.send(.post, ["pools", name, isDryRun ? "plan" : "set"], body: change, mayRepeat: true)
    }

    func removePool(_ name: String) async throws -> PoolDetail { try await gateway.send(.delete, ["pools", name]) }

    func machines() async throws -> [MachineSummary] { try await gateway.list(["machines"]) }
    func machine(_ name: String) async throws -> MachineSummary { try await gateway.get(["machines", name]) }

    func removeMachine(_ name: String, losing volumes: [String]) async throws -> MachineSummary {
        try await gateway.send(.post, ["machines", name, "delete"], body: MachineRemoval(volumes: volumes))
    }

    func adoptMachine(_ name: String) async throws -> MachineSummary {
        try await gateway.send(.post, ["machines", name, "adopt"])
    }
}
