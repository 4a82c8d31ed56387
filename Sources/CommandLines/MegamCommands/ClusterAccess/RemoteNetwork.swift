import GatewayClient
import Operations

extension Session {
    var network: any NetworkAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): RemoteNetwork(gateway: gateway)
        case (_, let store?): store
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }
}

private struct RemoteNetwork: NetworkAccess {
    let gateway: GatewayClient

    func network() async throws -> NetworkStatus { try await gateway.get(["network"]) }

    func setNetwork(_ order: NetworkOrder) async throws -> NetworkStatus {
        try await gateway.send(.patch, ["network"], body: order, mayRepeat: true)
    }
}

extension Session {
    /// Lets all nodes test their network paths now. Through a gateway it is for admins.
    func checkNodes() async throws -> ClusterCheck {
        if let gateway { return try await gateway.get(["checks"]) }
        guard let directStore else { preconditionFailure("a session has a gateway or a store") }
        return try await directStore.checkNodes()
    }
}
