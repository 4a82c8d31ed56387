import Controllers
import Logging
import Prometheus
import REST
import RESTServer

/// The routes, hooks and background work that make a gateway.
struct Parts: Sendable {
    let controllers: ControllerBoard
    var routes: [Route] = []
    var authenticator: (any Authenticator)?
    var auditor: (any Auditor)?
    var uploads: (any UploadStore)?
    var probes: [Problem.Part: HealthReport.Probe] = [:]
    /// They run until the server has stopped. An error of one ends the gateway.
    var tasks: [@Sendable () async throws -> Void] = []
    var onListening: [@Sendable (_ url: String) async -> Void] = []

    /// Serves until the task is cancelled.
    func serve(_ settings: Settings, _ logger: Logger) async throws {
        let metrics = RequestMetrics()
        let server = RESTServer(try table(metrics), configuration: settings.server, metrics: metrics, logger: logger)
        // The calls that finish during the shutdown still need these tasks, so they are cancelled after the server.
        let (failures, failure) = AsyncThrowingStream.makeStream(of: Void.self)
        let background = tasks.map { work in Task { do { try await work() } catch { failure.finish(throwing: error) } }
        }
        defer { for task in background { task.cancel() } }
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { for try await _ in failures {} }
            try await server.run { port in
                var bound = settings
                bound.server.listen.port = port
                logger.info(
                    "serving the page and the API",
                    metadata: ["listen": "\(bound.server.listen)", "url": "\(bound.url)"])
                for notify in onListening { await notify(bound.url) }
            }
        }
    }

    private func table(_ requests: RequestMetrics) throws -> RouteTable {
        let metrics = Route.metrics { page in
            requests.add(to: &page, prefix: "megam_gateway")
            await HealthReport(probes).add(to: &page)
        }
        let all = routes + [HealthReport.route(probes), metrics]
        // The document lists its own route too.
        let document = try RouteTable(all + [openAPIRoute([])]).openAPI(title: "Megam", version: "2")
        return try RouteTable(
            all + [openAPIRoute(document)], authenticator: authenticator, auditor: auditor, uploads: uploads)
    }

    private func openAPIRoute(_ document: [UInt8]) -> Route {
        .raw(.get, "/v2/openapi.json", "Describes this API.", access: .anyone, produces: ["application/json"]) { _ in
            Reply(contentType: "application/json", bytes: document)
        }
    }
}
