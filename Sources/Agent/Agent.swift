import AgentCore
import Controllers
import EtcdClient
import LaunchModel
import LocalNode
import Logging
import SecretRedaction
import Trust

/// # Agent: the components on one node
///
/// An agent registers its node in the store, reads the node's assignments, runs them, and reports their state. A
/// runtime holds each run, and runs outlive the agent: the next agent adopts them and goes on.
///
/// ```
///   store ◄── alive, reports ──┐                       ┌──► Runtime: ProcessRuntime ──► guards ──► components
///     │                        │                       │
///     └─ Registrar ─── news ───► NodeLoop ◄────► RunSupervisor
///                                  │  ▲                │
///                           events ▼  │ effects        └──► InstanceStore ──► DataDirectory ◄── AgentServer
///                           NodePlan (AgentCore)
/// ```
///
/// **Decisions** are made without I/O, clock or tasks: `NodePlan` decides about runs, and `ReportTracker` and `KeptDataTracker` about
/// writes to the store. `NodeLoop` connects them to the store, the disk and time. `NodeServices` is all
/// that acts on the machine.
///
/// `Preparer` does the slow work before a run, and `HealthMonitor` probes it afterwards. `PreflightLoop` tries that work
/// beforehand, while the run that is to be replaced still serves.
///
/// **Subjects.** Each of these folders has an `AgentService`. ServiceList.swift lists the services, and `HostServices` adds
/// those marked with *.
///
/// | folder | subject |
/// | --- | --- |
/// | BundleStorage | stores the components' files, and keeps three copies of them in the cluster |
/// | ClusterBackups | backs the whole cluster up to a bucket |
/// | Exec | serves `megam exec`, `run` and `forward` |
/// | Firewall | lets containers and nodes work beside the owner's firewall |
/// | Git* | calls repositories and forges |
/// | ImageBuilds | builds images, and loads those that another node has built |
/// | Ingress | controls the HAProxy of an ingress node |
/// | Maintenance | upgrades and reboots the machine |
/// | Messaging | serves queues and events to components over HTTP |
/// | Network* | sets up the private network and network isolation, and probes network paths |
/// | ServiceDiscovery | gives components the names by which they reach each other |
/// | Telemetry | samples the metrics of the node and its runs |
/// | Volumes* | backs up, restores, exports, imports and moves volumes |
///
/// **Promises.**
/// - Attempt n+1 of an instance starts only when attempt n is certainly dead.
/// - A component with `on-disconnect: stop` runs only until a deadline before the end of the node's lease. The agent
///   extends the deadline only for assignments that it has seen under the current registration, so the component never
///   runs here while the engine may start it elsewhere. It starts only after its report was written on the condition
///   that the assignment exists. An engine that removes the assignment therefore sees the run, and sees when it ends.
/// - Other components keep running while the store is unreachable. The agent restarts them by their policies and
///   reports later.
/// - An agent that has found another one registered as its node starts no run until it is registered itself, also after a
///   restart. It stops its runs when it has seen that the other one is alive.
/// - While the node is registered, the first run of every assignment waits for such a report. So the store shows each
///   starting instance as an assignment, a report, or both.
/// - If the node itself fails (a full disk, a port in use, a process that does not die), the agent retries until it
///   succeeds. Other instances do not wait for that.
/// - The agent saves its state before each step that depends on it, so it may be killed at any point.
/// - A report is deleted only when the instance's last process is dead and its directory is gone.
/// - The agent writes to the store only while the node's key carries its lease. Components cannot make it write without
///   bound.
///
/// The engine decides where instances run and whether they move. The guard (module Guard) holds the processes.
public final class Agent: Sendable {
    private let configuration: AgentConfiguration
    let data: DataDirectory
    private let claims: ClaimFile
    private let logger: Logger
    private let secrets = LogSecrets()

    /// Locks the data directory.
    ///
    /// - Throws: ``AgentError`` if the configuration is invalid, or if another agent uses the directory.
    public init(_ configuration: AgentConfiguration, logger: Logger) throws {
        try configuration.validate()
        self.configuration = configuration
        var logger = secrets.redacting(logger)
        logger[metadataKey: "node"] = "\(configuration.nodeName)"
        self.logger = logger
        data = try DataDirectory(configuration.dataDirectory)
        claims = ClaimFile(in: data, logger: logger)
        do { try data.write(nodeName: configuration.nodeName) } catch {
            // The agent can go on, because the lease file has the name too.
            logger.error("cannot note the node's name", metadata: ["error": "\(error)"])
        }
    }

    /// Runs the agent until the task is cancelled, and then throws `CancellationError`. Call it once. The components
    /// and the lease stay alive for the next agent.
    ///
    /// The store may be unreachable at any time. While its port is in use, the agent supervises its runs but does not
    /// register the node. Any other error is fatal, such as a data directory that cannot be read.
    public func run() async throws { try await run(equip: HostServices.init) }

    func run(equip: NodeServicesFactory<some NodeServices>) async throws {
        var options = EtcdClientOptions.ofPlatform(followsMembers: configuration.followsMembers)
        options.isInBackground = true
        // Cap the pause between reconnections to the store. A longer one could use up the rest of a short lease.
        let longestPause = RegistrationRules.longestPause(within: configuration.leaseTTL)
        options.backOff = (.zero...longestPause).clamped(to: options.backOff)
        // The client then ends the lease, so the agent registers again.
        options.onStoreReplaced = { [logger] in logger.warning("\($0); reading everything again") }
        configuration.access.apply(to: &options, endpoints: configuration.endpoints)
        options.sealSecrets()
        let client = try EtcdClient(endpoints: configuration.endpoints, options: options)
        let context = NodeContext(configuration, data: data, client: client, logger: logger)
        let result: Result<Void, any Error>
        do { result = .success(try await work(context, equip)) } catch { result = .failure(error) }
        await client.close()
        data.release()
        try result.get()
    }

    private func work(_ context: NodeContext, _ equip: NodeServicesFactory<some NodeServices>) async throws {
        let inbox = AsyncInbox<NodeLoop.Message>()
        let equipment = try await equip(context) { inbox.post(.plan($0)) }
        let (runtimes, parts, isolation) = (equipment.runtimes, equipment.parts, equipment.isolation)
        let runs = RunSupervisor(
            context, runtimes: runtimes, parts: parts, collection: equipment.collection, isolation: isolation
        ) {
            inbox.post(.plan($0))
        }
        let standing = claims.claim.standing
        if standing != .sole {
            logger.warning(
                "another agent was this node when the store last answered; no instance starts until this one is registered"
            )
        }
        let loop = NodeLoop(context, runs: runs, inbox: inbox, standing: standing)
        let preflights = PreflightLoop(
            PreflightChecks(context: context, runtimes: runtimes, parts: parts, needsPermissions: runs.isolates))
        let metrics = MetricsService(loop: loop, dataDirectory: data.path)
        do {
            // Adoption comes first, because it must not depend on an answer from the store.
            let found = try await runs.findInstances()
            for assignment in found.compactMap(\.assignment) {
                secrets.add(assignment)
                context.tenants[assignment.instance] = Tenant(assignment)
            }
            await loop.adopt(
                found, kept: data.movedAway(), volumes: try await runs.findVolumes())
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask { await loop.run() }
                for part in parts { group.addTask { await part.run() } }
                group.addTask { await preflights.run() }
                group.addTask { await isolation?.run() }
                group.addTask {
                    try await self.serveAndRegister(context, equipment, metrics) { news in
                        let news = news.movingLogins(to: &context.registryLogins)
                        self.noteSecrets(in: news)
                        if let (wishes, areAll) = news.wishes {
                            context.noteTenants(wishes, areAll: areAll)
                            equipment.receive(wishes, areAll: areAll)
                        }
                        inbox.post(.news(news))
                        preflights.receive(news)
                    }
                }
            }
            throw CancellationError()
        } catch {
            await runs.close()
            throw error
        }
    }

    private func noteSecrets(in news: Registrar.News) {
        switch news {
        case .all(_, let wishes, _), .changes(_, let wishes, _):
            for case .assigned(_, let assignment) in wishes.values { secrets.add(assignment) }
        default: break
        }
    }

    /// Starts the agent's service, and keeps the node registered with that service's address.
    private func serveAndRegister(
        _ context: NodeContext, _ equipment: some NodeServices, _ metrics: MetricsService,
        tell: @escaping @Sendable (Registrar.News) -> Void
    ) async throws {
        try await equipment.serve(metrics) { port in
            let registrar = Registrar(
                client: context.client, configuration: configuration, data: data, claims: claims,
                disk: equipment.diskProbe, describe: { await equipment.record(port: port) },
                refresh: { record in
                    await equipment.refresh(&record)
                    record.doorPorts = context.doorPorts
                    record.system = context.system
                    let failures = context.controllers.failures
                    record.failingControllers = failures.isEmpty ? nil : failures
                },
                logger: logger, tell: tell)
            try await registrar.run()
        }
    }
}
