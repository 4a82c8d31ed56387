import Operations
import REST

/// The routes for the private network and the isolation between organisations.
extension Launches {
    var networkRoutes: [Route] {
        [
            .json(
                .get, "/v2/network",
                "Shows the private network, network isolation, and the connections that it blocks.", access: .admin
            ) {
                call in
                try await explaining { try await self.store(as: call.caller).network() }
            },
            .json(
                .patch, "/v2/network", "Switches the private network or network isolation.", access: .admin,
                body: NetworkOrder.self, handler: setNetwork
            ).described(
                "A feature goes `on` only from a `preview` without problems or crossings, unless `force` is set."),
            .json(
                .get, "/v2/checks",
                "Lets all nodes test their network paths, a container and the bucket, and shows their clocks, disks and ports.",
                access: .admin
            ) {
                call in
                try await explaining { try await self.store(as: call.caller).checkNodes() }
            }.auditingReads(),
            .json(
                .get, "/v2/assemblies/{name}/ways", "Tests the network paths of an assembly's visitors now.",
                parameters: [Parameters.name], handler: checkVisitors),
        ]
    }

    private func checkVisitors(_ call: Call) async throws -> VisitorCheck {
        let name = call[Parameters.name]
        return try await read(name, as: call.caller) { try await $0.checkVisitors(of: name) }
    }

    private func setNetwork(_ call: Call, _ order: NetworkOrder) async throws -> NetworkStatus {
        let status = try await explaining { try await store(as: call.caller).setNetwork(order) }
        call.audit(detail: "private network \(status.privateNetwork), walls \(status.walls)")
        return status
    }
}
