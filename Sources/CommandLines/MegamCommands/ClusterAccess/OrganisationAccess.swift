import APIRequests
import GatewayClient
import Operations

/// The part of a ``Cluster`` that keeps the permissions and quotas of organisations.
public protocol OrganisationAccess {
    func organisation(_ name: String) async throws -> OrganisationStatus
    func grant(_ permissions: [String], to organisation: String) async throws -> OrganisationStatus
    func revoke(_ permissions: [String], from organisation: String) async throws -> OrganisationStatus
    func setQuota(of organisation: String, to change: QuotaChange) async throws -> OrganisationStatus
}

extension LaunchStore: OrganisationAccess {}

extension RemoteCluster: OrganisationAccess {
    func organisation(_ name: String) async throws -> OrganisationStatus {
        try await gateway.get(["organisations", name])
    }

    func grant(_ permissions: [String], to organisation: String) async throws -> OrganisationStatus {
        try await change(organisation, "grant", PermissionChoice(permissions: permissions))
    }

    func revoke(_ permissions: [String], from organisation: String) async throws -> OrganisationStatus {
        try await change(organisation, "revoke", PermissionChoice(permissions: permissions))
    }

    func setQuota(of organisation: String, to quota: QuotaChange) async throws -> OrganisationStatus {
        try await change(organisation, "set-quota", quota)
    }

    private func change(_ organisation: String, _ action: String, _ body: any Encodable) async throws
        -> OrganisationStatus
    {
        try await gateway.send(.post, ["organisations", organisation, action], body: body, mayRepeat: true)
    }
}
