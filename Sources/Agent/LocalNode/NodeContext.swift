import AgentCore
import Controllers
import EtcdClient
import LaunchModel
import Logging
import RunModel
import Synchronization

/// The surroundings of an agent's runtimes and services.
package final class NodeContext: Sendable {
    package let configuration: AgentConfiguration
    package let data: DataDirectory
    package let client: EtcdClient
    package let logger: Logger
    /// Makes the services' loops. The node's record lists those that keep failing.
    package let controllers: ControllerBoard
    /// Loads the services' tables of nftables.
    package let tables = OwnTables()
    private let firstRunActions = Mutex<[@Sendable () -> Void]>([])
    private let runs = Mutex<[LiveRun]>([])
    private let runTokens = Mutex<[InstanceID: Int64]>([:])
    private let logins = Mutex<[InstanceID: RegistryCredentials]>([:])
    private let tenancies = Mutex<[InstanceID: Tenant]>([:])
    private let installation = Mutex<NodeSystem?>(nil)
    private let callerAdmission = Mutex<IsolatedCaller.Admission?>(nil)
    private let pauseEnds = Mutex<[InstanceID: BootTime]>([:])
    private let tcpRoutes = Mutex<[Int]>([])
    private let traffic = Mutex<[InstanceID: RouteTraffic]>([:])

    package init(_ configuration: AgentConfiguration, data: DataDirectory, client: EtcdClient, logger: Logger) {
        self.configuration = configuration
        self.data = data
        self.client = client
        self.logger = logger
        controllers = ControllerBoard(logger: logger)
    }

    /// The runs that are up, in no order. Only the agent sets them. Reading copies nothing.
    package var liveRuns: [LiveRun] {
        get { runs.withLock { $0 } }
        set {
            let wasEmpty = runs.withLock { exchange(&$0, with: newValue) }.isEmpty
            if wasEmpty, !newValue.isEmpty { for action in firstRunActions.withLock({ $0 }) { action() } }
        }
    }

    /// The token of each instance's run, also while that is being started or stopped. Only the agent sets them.
    package var openRuns: [InstanceID: Int64] {
        get { runTokens.withLock { $0 } }
        set { runTokens.withLock { $0 = newValue } }
    }

    /// Notes that a backup holds an instance's run still from now on.
    package func notePause(of instance: InstanceID, for limit: Duration) {
        let now = BootTime.now
        pauseEnds.withLock { ends in
            ends = ends.filter { now < $0.value + .seconds(3_600) }
            ends[instance] = now + limit
        }
    }

    /// Whether a run may have been paused at some time since this moment.
    package func wasPaused(_ instance: InstanceID, since moment: BootTime) -> Bool {
        pauseEnds.withLock { $0[instance] }.map { moment < $0 } ?? false
    }

    /// The logins that came with the assignments. Only the agent sets them, and it writes them to no file.
    package var registryLogins: [InstanceID: RegistryCredentials] {
        get { logins.withLock { $0 } }
        set { logins.withLock { $0 = newValue } }
    }

    /// The owners of the assigned instances. Only the agent sets them.
    package var tenants: [InstanceID: Tenant] {
        get { tenancies.withLock { $0 } }
        set { tenancies.withLock { $0 = newValue } }
    }

    /// Names the source of ``isolatedCaller(for:)``. Only the node's network calls it.
    package func admitCallers(by admission: @escaping IsolatedCaller.Admission) {
        callerAdmission.withLock { $0 = admission }
    }

    /// Returns the tag and the group for a call to an address that an organisation has chosen; nil without network
    /// isolation.
    package func isolatedCaller(for organisation: String?) async throws -> IsolatedCaller? {
        guard let admit = callerAdmission.withLock({ $0 }) else { return nil }
        return try await admit(organisation ?? Ownership.standard)
    }

    /// The state of the machine's packages. Only the maintenance sets it.
    package var system: NodeSystem? {
        get { installation.withLock { $0 } }
        set { installation.withLock { $0 = newValue } }
    }

    /// The ports at which this node serves TCP routes. Only `IngressNode` sets them.
    package var routePorts: [Int] {
        get { tcpRoutes.withLock { $0 } }
        set { tcpRoutes.withLock { $0 = newValue } }
    }

    /// The ports that ingress keeps from instances; nil if this is no ingress node, or if ingress has an address of its own.
    package var doorPorts: [Int]? {
        let ingress = configuration.door
        let isShared = ingress.http.map { ["0.0.0.0", "::", configuration.advertiseHost].contains($0.host) } ?? true
        return configuration.isDoor && isShared
            ? [ingress.http?.port ?? 80, ingress.https?.port ?? 443] + routePorts : nil
    }

    /// The traffic that this ingress node passes to each run. Only `IngressNode` sets it.
    package var routeTraffic: [InstanceID: RouteTraffic] {
        get { traffic.withLock { $0 } }
        set {
            let wasEmpty = traffic.withLock { exchange(&$0, with: newValue) }.isEmpty
            if wasEmpty, !newValue.isEmpty { for action in firstRunActions.withLock({ $0 }) { action() } }
        }
    }

    /// Calls `action` whenever ``liveRuns`` or ``routeTraffic`` stops being empty, so that a service can sleep until then.
    /// It must be quick.
    package func onFirstRun(_ action: @escaping @Sendable () -> Void) { firstRunActions.withLock { $0.append(action) } }
}
