import APIRequests
import GatewayClient
import LaunchModel
import Operations

extension RemoteCluster {
    func orderDrill(of name: String, command: DrillCommand?, keepsFailed: Bool) async throws -> Trial {
        let body = DrillOrder(command: command, keep: keepsFailed ? true : nil)
        do {
            return try await gateway.send(.post, ["assemblies", name, "drills"], body: body, mayRepeat: true)
        } catch let error as GatewayError where error.status == 404 && error.cause?.subject == .path {
            throw OperationError(
                .refused, "the gateway \(gateway.address) is too old for drills; upgrade the cluster (megam upgrade)",
                cause: .init(.upgradeNeeded))
        }
    }

    func trials(of name: String) async throws -> [Trial] {
        let list: TrialList = try await gateway.get(["assemblies", name, "trials"])
        return list.items
    }

    func drillStatus(of name: String) async throws -> DrillStatus? {
        let list: TrialList = try await gateway.get(["assemblies", name, "trials"])
        return list.status
    }

    func cancelTrial(_ id: TrialID, of name: String) async throws -> Trial {
        try await gateway.send(.delete, ["assemblies", name, "trials", "\(id)"], mayRepeat: true)
    }
}
