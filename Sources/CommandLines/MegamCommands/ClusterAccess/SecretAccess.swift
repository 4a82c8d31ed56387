import APIRequests
import GatewayClient
import Operations
import SecretRedaction

/// The part of a ``Cluster`` that keeps secrets. No method returns a value.
public protocol SecretAccess {
    func secrets(of assembly: String?) async throws -> [ListedSecret]
    func setSecret(_ id: SecretID, to value: String, organisation: String?) async throws -> ListedSecret
    func removeSecret(_ id: SecretID) async throws -> ListedSecret
}

extension LaunchStore: SecretAccess {
    public func removeSecret(_ id: SecretID) async throws -> ListedSecret {
        try await removeSecret(id, organisation: nil)
    }
}

extension RemoteCluster: SecretAccess {
    func secrets(of assembly: String?) async throws -> [ListedSecret] {
        try await gateway.list(["secrets"], query: ["assembly": assembly])
    }

    func setSecret(_ id: SecretID, to value: String, organisation: String?) async throws -> ListedSecret {
        try await gateway.send(
            .put, ["secrets", id.assembly, id.name], body: SecretValue(value: value, organisation: organisation))
    }

    func removeSecret(_ id: SecretID) async throws -> ListedSecret {
        try await gateway.send(.delete, ["secrets", id.assembly, id.name])
    }
}
