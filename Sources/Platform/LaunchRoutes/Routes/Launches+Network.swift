import Operations
import REST

/// The routes for the private network and the walls between organisations.
extension Launches {
    var networkRoutes: [Route] {
        [
            .json(.get, "/v2/network", "Shows the private network, the walls, and what they cut.", access: .admin) {
                call in
                try await explaining { try await self.store(as: call.caller).network() }
            },
            .json(
                .patch, "/v2/network", "Switches the private network or the walls.", access: .admin,
                body: NetworkOrder.self, handler: setNetwork
            ).described(
                "A feature goes `on` only from a `preview` without problems or crossings, unless `force` is set."),
        ]
    }

    private func setNetwork(_ call: Call, _ order: NetworkOrder) async throws -> NetworkStatus {
        let status = try await explaining { try await store(as: call.caller).setNetwork(order) }
        call.audit(detail: "private network \(status.privateNetwork), walls \(status.walls)")
        return status
    }
}
