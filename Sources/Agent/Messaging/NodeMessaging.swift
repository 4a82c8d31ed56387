import GRPC
import LaunchModel
import LocalNode

/// # NodeMessaging: queues and events over plain HTTP
///
/// ```
///   component ── MEGAM_QUEUES, MEGAM_EVENTS ──▶ ComponentPort ──▶ QueueRoutes, EventRoutes ──▶ the store
///   anybody who may read logs ── /events ──▶ the agent's own port ──▶ EventRoutes
/// ```
///
/// The agent keeps nothing about a queue: it is a client of the store on the component's behalf. A component's URLs contain a
/// key that fits only its assembly, so the port gives nobody else a way to write to the store. In a secure cluster the
/// port speaks TLS, and the key ends with the run.
package struct NodeMessaging: AgentService {
    private let context: NodeContext
    private let port: ComponentPort

    /// - Parameter volumes: leads to the components' archives.
    package init(_ context: NodeContext, volumes: NodeVolumes? = nil) {
        self.context = context
        port = ComponentPort(context, archives: volumes.map(ArchiveFront.init))
    }

    /// Returns the key in an assembly's URLs on this node, so that reports can hide it.
    package static func key(of assembly: String, in data: DataDirectory) -> String? {
        ComponentPort.savedKey(of: assembly, in: data)
    }

    package func amend(_ run: inout PreparedRun) throws(AgentError) {
        var host = context.configuration.listenHost
        if let loopback = ["0.0.0.0": "127.0.0.1", "::": "::1"][host] {
            // In a container's own network, loopback is not the node.
            host = run.component.container?.network == .bridge ? context.configuration.advertiseHost : loopback
        }
        let base = port.url(of: run.key, at: host)
        run.variables["MEGAM_QUEUES"] = base + "/queues"
        run.variables["MEGAM_EVENTS"] = base + "/events"
        guard run.component.archive?.place == .offsite else { return }
        run.variables.merge(port.archiveVariables(of: run.key, at: host)) { _, ours in ours }
    }

    /// The ports at which components call it.
    var ports: [Int] { port.numbers }
    /// The part of ``ports`` that trial copies may call.
    var portsForCopies: [Int] { port.numbersForCopies }

    /// Returns when trial copies have their port.
    func openForCopies() async throws { try await port.openForCopies() }

    package func run() async { await port.run() }

    package var httpPrefix: String? { "/events" }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? {
        WebService(mostRequests: 32) { [context] request in
            guard request.path.first == "events", request.path.count <= 2 else {
                throw WebReply(404, error: "there are /events and /events/ASSEMBLY")
            }
            return try await EventRoutes.answer(request, assembly: request.path.dropFirst().first, context.client)
        }
    }
}
