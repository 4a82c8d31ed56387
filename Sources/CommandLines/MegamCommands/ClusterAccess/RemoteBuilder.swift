import GatewayClient
import Operations

extension Session {
    var builder: any BuilderAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): RemoteBuilder(gateway: gateway)
        case (_, let store?): store
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }
}

private struct RemoteBuilder: BuilderAccess {
    let gateway: GatewayClient

    func builder() async throws -> BuilderStatus { try await gateway.get(["builder"]) }

    func renewBuilder(_ renewal: BuilderRenewal) async throws -> BuilderStatus {
        try await gateway.send(.post, ["builder", "renew"], body: renewal, mayRepeat: true)
    }
}
