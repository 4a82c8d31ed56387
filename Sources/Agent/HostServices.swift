import AgentCore
import Containers
import Glibc
import HostPort
import Isolation
import LaunchModel
import LocalNode

/// The runtimes and services of an agent on a real machine.
struct HostServices: NodeServices {
    let runtimes: Runtimes
    let parts: [any AgentService]
    let collection: LogCollection
    let isolation: Isolation?
    let diskProbe: DiskProbe?
    private let context: NodeContext
    private let volumes: NodeVolumes
    private let network: NetworkService?
    private let disks: DiskWatch

    /// The pause between two attempts to listen.
    private static let listenInterval: Duration = .seconds(2)

    private var configuration: AgentConfiguration { context.configuration }

    init(_ context: NodeContext, emit: @escaping @Sendable (Event) -> Void) async throws {
        self.context = context
        let process = try ProcessRuntime(context.data, context.configuration, logger: context.logger)
        isolation = Isolation(context)
        let isolatedEngine = IsolatedEngine(context, filter: isolation?.filter)
        runtimes = Runtimes(
            process: process,
            others: try ServiceList.runtimes(context, process: process, isolatedEngine: isolatedEngine))
        collection = LogCollection(context)
        let commands = InstanceCommands(context, isolation: isolation)
        volumes = NodeVolumes(context, runtimes: runtimes, commands: commands, isolation: isolation, emit: emit)
        network = NetworkService(context, isolation: isolation)
        disks = DiskWatch(context)
        diskProbe = DiskProbe(in: context.data)
        let usual = try await ServiceList.all(
            context, isolatedEngine: isolatedEngine, commands: commands, volumes: volumes, runtimes: runtimes)
        let ways = NetworkProbes(
            context, beside: usual, tunnel: { [network] in network?.report }, disks: { [disks] in await disks.usage() })
        let walls = TrialIsolation(context, isolation: isolation, volumes: volumes, beside: usual)
        let git = NodeGit(context, isolation: isolation)
        let further: [(any AgentService)?] = [collection, volumes, network, ways, walls, git]
        parts = usual + further.compactMap(\.self)
        await isolation?.start()
    }

    func receive(_ wishes: [InstanceID: DesiredInstance], areAll: Bool) {
        network?.noteGuests()
        volumes.receive(wishes, areAll: areAll)
    }

    // MARK: The agent's port

    func serve(_ metrics: MetricsService, during body: (_ port: Int) async throws -> Void) async throws {
        let service = try await listen(parts + [metrics])
        context.logger.info("the agent works", metadata: ["logs": "\(configuration.listenHost):\(service.port)"])
        async let _: Void = disks.findEngineStorage()
        // The other nodes must know this one's key and tags before it gets an instance.
        try? await network?.settle()
        let result: Result<Void, any Error>
        do { result = .success(try await body(service.port)) } catch { result = .failure(error) }
        await service.close()
        try result.get()
    }

    /// Retries until the port is free. Giving up would abandon the components, and end a store member in this process.
    private func listen(_ parts: [any AgentService]) async throws -> AgentServer {
        var failures = 0
        while true {
            do { return try await AgentServer(context, parts: parts) } catch {
                try Task.checkCancellation()
                failures += 1
                context.logger.log(
                    level: failures == 1 || failures % 30 == 0 ? .error : .debug,
                    "the node is not registered before its agent can listen; trying again",
                    metadata: ["error": "\(error)", "failures": "\(failures)"])
                try await Task.sleep(for: Self.listenInterval)
            }
        }
    }

    // MARK: The node's record

    func refresh(_ record: inout NodeRecord) async {
        record.fullDisk = await disks.fullDisk()
        record.fillingDisk = await disks.filling
        for case let door as IngressNode in parts { record.doorIPv6 = door.ipv6Address }
        record.isolationGaps = isolation?.gaps
        record.network = network?.report
        for case let names as NodeNames in parts { record.addresses = names.report }
        for case let ways as NetworkProbes in parts { record.ways = ways.report }
        for case let walls as TrialIsolation in parts {
            record.trials = walls.report
            record.features?.removeAll { $0 == Capability.trialWalls.name }
            if walls.isPossible { record.features?.append(Capability.trialWalls.name) }
        }
    }

    func record(port: Int) async -> NodeRecord {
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
        if !configuration.probesPaths { record.features?.removeAll { $0 == Capability.probes.name } }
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
