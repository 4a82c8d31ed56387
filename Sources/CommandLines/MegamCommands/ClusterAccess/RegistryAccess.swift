import APIRequests
import GatewayClient
import Operations

/// The part of a ``Cluster`` that keeps logins at registries. No method returns a password.
public protocol RegistryAccess {
    func registries() async throws -> [ListedRegistry]
    func addRegistry(_ name: RegistryName, user: String, password: String, organisation: String?) async throws
        -> ListedRegistry
    func removeRegistry(_ name: RegistryName, organisation: String?) async throws -> ListedRegistry
}

extension LaunchStore: RegistryAccess {}

extension RemoteCluster: RegistryAccess {
    func registries() async throws -> [ListedRegistry] { try await gateway.list(["registries"]) }

    func addRegistry(_ name: RegistryName, user: String, password: String, organisation: String?) async throws
        -> ListedRegistry
    {
        let login = NewRegistryLogin(
            registry: name.description, user: user, password: password, organisation: organisation)
        return try await gateway.send(.post, ["registries"], body: login, mayRepeat: true)
    }

    func removeRegistry(_ name: RegistryName, organisation: String?) async throws -> ListedRegistry {
        try await gateway.send(
            .delete, ["registries", name.host], query: ["namespace": name.namespace, "organisation": organisation])
    }
}
