import GatewayClient
import Incidents
import Operations

extension Session {
    var incidents: any IncidentAccess {
        switch (gateway, directStore) {
        case (let gateway?, _): RemoteIncidents(gateway: gateway)
        case (_, let store?): store
        case (nil, nil): preconditionFailure("a session has a gateway or a store")
        }
    }
}

private struct RemoteIncidents: IncidentAccess {
    let gateway: GatewayClient

    func incidents(all: Bool) async throws -> [IncidentReport] {
        try await gateway.list(["incidents"], query: ["all": "\(all)"])
    }

    func incident(_ id: Int) async throws -> IncidentReport { try await gateway.get(["incidents", "\(id)"]) }

    func silence(_ id: Int, seconds: Int) async throws -> IncidentReport {
        try await gateway.send(.post, ["incidents", "\(id)", "silence"], body: ["seconds": seconds], mayRepeat: true)
    }

    func channels() async throws -> [ListedChannel] { try await gateway.list(["channels"]) }

    func addChannel(_ given: ChannelOrder) async throws -> TestedChannel {
        var order = given
        order.page = order.page ?? gateway.address.description
        return try await gateway.send(.post, ["channels"], body: order)
    }

    func testChannel(_ name: String, organisation: String?) async throws -> TestedChannel {
        try await gateway.send(.post, ["channels", name, "test"], query: ["organisation": organisation])
    }

    func removeChannel(_ name: String, organisation: String?) async throws -> ListedChannel {
        try await gateway.send(.delete, ["channels", name], query: ["organisation": organisation])
    }

    func forecast(lossOf names: [String]) async throws -> LossForecast {
        try await gateway.get(["what-if"], query: ["lose": names.joined(separator: ",")])
    }

    func status() async throws -> ClusterStatus { try await gateway.get(["status"]) }
}
