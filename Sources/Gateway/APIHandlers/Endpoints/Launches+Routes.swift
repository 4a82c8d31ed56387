import APIRequests
import LaunchModel
import Operations
import REST

/// The routes of the API that add and remove the ingress routes of an assembly, and read their log.
extension Launches {
    private static let address = Parameter.text(
        "address", "The route, as HOST or HOST/PATH.", example: "www.example.net")
    private static let requestCount = Parameter.integer(
        "limit", "The most requests; 100 if absent.", 1...RequestLog.capacity)

    var addedRouteRoutes: [Route] {
        let (routes, name) = ("/v2/assemblies/{name}/routes", Parameters.name)
        return [
            Route.json(
                .post, routes, "Adds a route that later updates keep.", access: .role(.operator), parameters: [name],
                body: RouteOrder.self, handler: addRoute
            ).conditional(),
            Route.json(
                .delete, routes, "Removes a route that was added.", access: .role(.operator),
                parameters: [name, Self.address], handler: removeRoute
            ).conditional(),
            .json(
                .get, "\(routes)/log", "Lists the latest requests to the routes that log them.",
                parameters: [name, Self.requestCount], handler: showRequestLog),
        ]
    }

    private func addRoute(_ call: Call, _ order: RouteOrder) async throws -> Revised {
        let revised = try await change(call) { try await $0.addRoute(order, to: $1) }
        call.audit(detail: "\(order.address) to \(order.component)")
        return revised
    }

    private func removeRoute(_ call: Call) async throws -> Revised {
        let address = call[Self.address]
        let revised = try await change(call) { store, name in
            guard let address else { throw Problem.invalid("address", "name the route, as in shop.example.com") }
            return try await store.removeRoute(address, from: name)
        }
        call.audit(detail: address)
        return revised
    }

    private func showRequestLog(_ call: Call) async throws -> RequestLog {
        let name = call[Parameters.name]
        let count = call[Self.requestCount] ?? 100
        return try await read(name, as: call.caller) { try await $0.requestLog(of: name, count: count) }
    }
}
