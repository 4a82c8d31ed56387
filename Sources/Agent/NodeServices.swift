import AgentCore
import Isolation
import LaunchModel
import LocalNode

/// Everything that an agent uses to act on its machine: programs, packet filters and its port. gulpd uses `HostServices`,
/// and the platform's simulator a scripted implementation.
protocol NodeServices: Sendable {
    var runtimes: Runtimes { get }
    /// In the order in which they prepare and amend a run.
    var parts: [any AgentService] { get }
    var collection: LogCollection { get }
    /// nil in an open cluster.
    var isolation: Isolation? { get }
    /// nil where the disk cannot stall.
    var diskProbe: DiskProbe? { get }

    /// Gets all of the node's assignments, or those that have changed.
    func receive(_ wishes: [InstanceID: DesiredInstance], areAll: Bool)

    /// Serves the services' calls and the metrics on the agent's port while `body` runs.
    func serve(_ metrics: MetricsService, during body: (_ port: Int) async throws -> Void) async throws

    /// Returns the node's record for a new registration.
    func record(port: Int) async -> NodeRecord

    /// Sets the fields of that record which change while the node is registered. It is called often.
    func refresh(_ record: inout NodeRecord) async
}

/// Makes an agent's ``NodeServices``. `emit` passes an event to the agent's plan.
typealias NodeServicesFactory<Equipment: NodeServices> =
    (_ context: NodeContext, _ emit: @escaping @Sendable (Event) -> Void) async throws -> Equipment
