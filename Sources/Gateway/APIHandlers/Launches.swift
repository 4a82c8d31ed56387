import CloudOperations
import EtcdClient
import FairShares
import Logging
import MachineBoot
import Operations
import REST

/// The handlers of the REST API for assemblies and the cluster, and the state that they share. `Endpoints` has the routes.
public final class Launches: Sendable {
    let client: EtcdClient
    let view: LiveView
    let commands: CommandClient
    let broadcast: Broadcast
    let outlooks: Outlooks
    let boot: MachineBoot
    let forecasts = Shares(each: 2, assured: 1)
    let organisationExists: @Sendable (String) async throws -> Bool
    let graphs = SharedAnswers<Encoded<FeedbackSeries>>()
    let recordings = SharedAnswers<Recording>()
    let entries = SharedAnswers<SealedEntry>()
    let outputs = SharedAnswers<[String: String]?>()

    /// - Parameter organisationExists: checks the organisation of a launch.
    public init(
        client: EtcdClient, logger: Logger, organisationExists: @escaping @Sendable (String) async throws -> Bool
    ) {
        self.client = client
        self.organisationExists = organisationExists
        view = LiveView(client: client, logger: logger)
        broadcast = Broadcast(view, client: client, logger: logger)
        outlooks = Outlooks(client: client, view: view)
        commands = CommandClient(as: client)
        boot = MachineBoot(packageFolder: MachineBoot.standardFolder, logger: logger)
    }

    /// Follows the store and feeds the streams until the task is cancelled.
    ///
    /// - Parameter probe: tells the state of the database or of the analytics.
    public func run(probe: @escaping @Sendable (Problem.Part) async -> PartHealth.State) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.view.run() }
            group.addTask { await self.outlooks.run() }
            group.addTask { await self.broadcast.run(probe: probe) }
        }
    }

    /// The routes under `/v2`.
    public var routes: [Route] {
        [
            overviewRoutes, fileRoutes, readingRoutes, changeRoutes, logRoutes, feedbackRoutes, policyRoutes,
            deploymentRoutes, [settingListRoute], gitRoutes, previewRoutes,
            workflowRoutes, volumeRoutes, drillRoutes, commandRoutes,
            nodeRoutes, dataRoutes, secretRoutes, registryRoutes, requestRoutes, commandLineRoutes, organisationRoutes,
            cloudRoutes, [joiningRoute],
            poolRoutes, machineRoutes, certificateRoutes, addedRouteRoutes, issuerRoutes, upkeepRoutes,
            incidentRoutes, networkRoutes, builderRoutes, [metricsRoute], ClusterRoutes(client: client).routes,
        ].joined().map(KeyVerbs.applied)
    }
}
