import AgentCore
import AgentParts
import Containers
import Controllers
import EtcdClient
import Glibc
import HostPort
import Isolation
import LaunchModel
import Logging
import NodeKit
import NodeNetwork
import SecretHiding
import Trust

/// # Agent: the components on one node
///
/// An agent registers its node in the store, reads the node's assignments, runs them, and reports their state. A
/// runtime holds each run, and runs outlive the agent: the next agent adopts them and goes on.
///
/// ```
///   store ◄── alive, reports ──┐                       ┌──► Runtime: ProcessRuntime ──► guards ──► components
///     │                        │                       │
///     └─ Registrar ── wishes ──► NodeLoop ◄────► RunSupervisor
///                                  │  ▲                │
///                           events ▼  │ effects        └──► InstanceStore ──► DataDirectory ◄── AgentServer
///                           NodePlan (AgentCore)
/// ```
///
/// **Decisions** are made without I/O, clock or tasks: `NodePlan` decides about runs, and `ReportBook` and `KeptBook` about
/// writes to the store. `NodeLoop` connects them to the store, the disk and time. `Parts` lists the extensions.
///
/// `Preparer` does the slow work before a run, and `HealthMonitor` probes it afterwards. `PreflightLoop` tries that work
/// beforehand, while the run that is to be replaced still serves.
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
    private let data: DataDirectory
    private let claims: ClaimFile
    private let logger: Logger
    private let secrets = LogSecrets()

    /// The pause between two attempts to listen.
    private static let listenInterval: Duration = .seconds(2)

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
    public func run() async throws {
        var options = EtcdClientOptions.ofPlatform(followsMembers: configuration.followsMembers)
        options.isInBackground = true
        // After a cut, the pause before the next connection must not use up the rest of a short lease.
        let longestPause = RegistrationRules.longestPause(within: configuration.leaseTTL)
        options.backOff = (.zero...longestPause).clamped(to: options.backOff)
        // The client then ends the lease, so the agent registers again.
        options.onStoreReplaced = { [logger] in logger.warning("\($0); reading everything again") }
        configuration.access.apply(to: &options, endpoints: configuration.endpoints)
        options.sealSecrets()
        let client = try EtcdClient(endpoints: configuration.endpoints, options: options)
        let context = NodeContext(configuration, data: data, client: client, logger: logger)
        let result: Result<Void, any Error>
        do { result = .success(try await work(context)) } catch { result = .failure(error) }
        await client.close()
        data.release()
        try result.get()
    }

    private func work(_ context: NodeContext) async throws {
        let inbox = AsyncInbox<NodeLoop.Message>()
        let process = try ProcessRuntime(data, configuration, logger: logger)
        let isolation = Isolation(context)
        let walled = WalledEngine(context, filter: isolation?.filter)
        let runtimes = Runtimes(process: process, others: try Parts.runtimes(context, process: process, walled: walled))
        let collection = LogCollection(context)
        let commands = InstanceCommands(context, isolation: isolation)
        let volumes = NodeVolumes(context, runtimes: runtimes, commands: commands, isolation: isolation) {
            inbox.post(.plan($0))
        }
        let network = NetworkPart(context, isolation: isolation)
        let disks = DiskWatch(context)
        let usual = try await Parts.all(
            context, walled: walled, commands: commands, volumes: volumes, runtimes: runtimes)
        let ways = Ways(context, beside: usual, tunnel: { network?.report }, disks: { await disks.usage() })
        let walls = TrialWalls(context, isolation: isolation, volumes: volumes, beside: usual)
        let git = NodeGit(context, isolation: isolation)
        let further: [(any AgentPart)?] = [collection, volumes, network, ways, walls, git]
        let parts = usual + further.compactMap(\.self)
        await isolation?.start()
        let runs = RunSupervisor(
            context, runtimes: runtimes, parts: parts, collection: collection, isolation: isolation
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
        let metrics = MetricsPart(loop: loop, dataDirectory: data.path)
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
                    try await self.listenAndRegister(context, runtimes, parts + [metrics], isolation, network, disks) {
                        news in
                        let news = news.movingLogins(to: &context.registryLogins)
                        self.noteSecrets(in: news)
                        if let (wishes, areAll) = news.wishes {
                            context.noteTenants(wishes, areAll: areAll)
                            network?.noteGuests()
                        }
                        inbox.post(.news(news))
                        preflights.receive(news)
                        if let (wishes, areAll) = news.wishes { volumes.receive(wishes, areAll: areAll) }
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
    private func listenAndRegister(
        _ context: NodeContext, _ runtimes: Runtimes, _ parts: [any AgentPart], _ isolation: Isolation?,
        _ network: NetworkPart?, _ disks: DiskWatch, tell: @escaping @Sendable (Registrar.News) -> Void
    ) async throws {
        let service = try await listen(context, parts)
        logger.info("the agent works", metadata: ["logs": "\(configuration.listenHost):\(service.port)"])
        async let _: Void = disks.findEngineStorage()
        // The other nodes must know this one's key and tags before it gets an instance.
        try? await network?.settle()
        let registrar = Registrar(
            client: context.client, configuration: configuration, data: data, claims: claims,
            describe: { await self.record(port: service.port, runtimes) },
            refresh: { record in
                record.fullDisk = await disks.fullDisk()
                record.fillingDisk = await disks.filling
                record.doorPorts = context.doorPorts
                for case let door as Door in parts { record.doorIPv6 = door.ipv6Address }
                record.system = context.system
                record.isolationGaps = isolation?.gaps
                record.network = network?.report
                for case let names as NodeNames in parts { record.addresses = names.report }
                for case let ways as Ways in parts { record.ways = ways.report }
                for case let walls as TrialWalls in parts {
                    record.trials = walls.report
                    record.features?.removeAll { $0 == Capability.trialWalls.name }
                    if walls.isPossible { record.features?.append(Capability.trialWalls.name) }
                }
                let failures = context.controllers.failures
                record.failingControllers = failures.isEmpty ? nil : failures
            },
            logger: logger, tell: tell)
        let result: Result<Void, any Error>
        do { result = .success(try await registrar.run()) } catch { result = .failure(error) }
        await service.close()
        try result.get()
    }

    /// Retries until the port is free. Giving up would abandon the components, and end a store member in this process.
    private func listen(_ context: NodeContext, _ parts: [any AgentPart]) async throws -> AgentServer {
        var failures = 0
        while true {
            do { return try await AgentServer(context, parts: parts) } catch {
                try Task.checkCancellation()
                failures += 1
                logger.log(
                    level: failures == 1 || failures % 30 == 0 ? .error : .debug,
                    "the node is not registered before its agent can listen; trying again",
                    metadata: ["error": "\(error)", "failures": "\(failures)"])
                try await Task.sleep(for: Self.listenInterval)
            }
        }
    }

    private func record(port: Int, _ runtimes: Runtimes) async -> NodeRecord {
        let host = configuration.advertiseServiceHost ?? configuration.advertiseHost
        var record = NodeRecord(
            name: configuration.nodeName, address: configuration.advertiseHost,
            agentAddress: HostAndPort(host: host, port: configuration.advertisePort ?? port).description,
            zone: configuration.zone, labels: configuration.labels, capacity: configuration.capacity,
            version: configuration.version, onlyUser: ComponentUser.canBeChanged ? nil : ComponentUser.ownNames)
        var features = [Feature.revisions]
        for runtime in runtimes.all { features += await runtime.features() }
        record.features = features.map(\.rawValue) + Capability.names(of: .agent) + NodeFiles.features(configuration)
        if configuration.isDoor { record.features?.append(Capability.doors.name) }
        if !NodeNames.isPossible { record.features?.removeAll { $0 == Capability.servesNames.name } }
        if !ProcessRuntime.enforcesLimits { record.features?.removeAll { $0 == Capability.limits.name } }
        if !configuration.probesWays { record.features?.removeAll { $0 == Capability.probes.name } }
        record.architecture = AgentConfiguration.architecture
        record.sshHostKey = Self.sshHostKey
        return record
    }

    /// `megam clusters ssh` verifies a machine by this key. Only machines that cloud-init has set up report it.
    private static var sshHostKey: String? {
        guard access("/var/lib/cloud/instance", F_OK) == 0,
            let bytes = try? readSmallFile("/etc/ssh/ssh_host_ed25519_key.pub", limitBytes: 1_024)
        else { return nil }
        return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace).prefix(2).joined(
            separator: " ")
    }
}
