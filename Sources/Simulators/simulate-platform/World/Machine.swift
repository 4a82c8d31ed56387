import EtcdClient
import LaunchModel
import Logging
import MachineBoot

@testable import Agent
@testable import AgentCore
@testable import Engine
@testable import LocalNode

/// A computer with its programs, which start again by themselves as under systemd.
final class Machine: SingleThreaded, @unchecked Sendable {
    /// The programs that a fault can keep down.
    enum Program: CaseIterable { case member, agent, engine }

    /// Three voters and two workers. Two of the voters have an engine, and two are ingress nodes.
    static let names = ["n1", "n2", "n3", "n4", "n5"]
    static let voters = Array(names.prefix(3))
    static let engineHosts = Array(names.prefix(2))
    static let doors = ["n2", "n3"]
    static let storePort = 2379
    static let agentPort = 2381
    static let capacity = Resources(millicores: 4_000)

    let name: String
    let address: String
    let labels: [String: String]
    /// The agent's data directory. It is a real one, and outlasts a crash with all that was written.
    let directory: String
    unowned let world: World

    private(set) var isOn = true
    private var offUntil: Microseconds = 0
    private var downUntil: [Program: Microseconds] = [:]
    /// How far its wall clock is ahead.
    var clockError: Microseconds = 0
    var losesAnswersUntil: Microseconds = 0

    private(set) var agent: SimulatedProcess?
    private(set) var engine: SimulatedProcess?
    /// The running agent's hold on ``directory``.
    private(set) var lockedDirectory: DataDirectory?
    /// The runs that have a directory, oldest first.
    var runs: [ScriptedRun] = []
    /// The routes that its HAProxy serves, by assembly.
    var servedRoutes: [String: PublishedRoutes] = [:]
    var system = NodeSystem(build: "1.0")

    /// The place of its member in the store's simulation; nil for a worker.
    var place: Int? { Self.voters.firstIndex(of: name) }

    init(_ name: String, number: Int, pool: String? = nil, in world: World) {
        self.name = name
        self.world = world
        address = "10.0.0.\(number)"
        labels =
            pool.map { [NodeRecord.poolLabel: $0] }
            ?? (Self.doors.contains(name) ? [NodeRecord.doorLabel: "true"] : [:])
        directory = "\(world.folder)/\(name)"
        if Self.engineHosts.contains(name) { system.services[PackageSet.services[0]] = system.build }
    }

    // MARK: Stopping

    func powerOff(for duration: Microseconds) {
        offUntil = max(offUntil, world.now + duration)
        guard exchange(&isOn, with: false) else { return }
        for program in Program.allCases { kill(program, for: 0) }
        for run in runs { run.end(.lost, cause: .byItself) }
        servedRoutes = [:]
        // The next boot has another id, so the agent would not resume this lease.
        try? removeIfPresent("\(directory)/lease")
    }

    func kill(_ program: Program, for duration: Microseconds) {
        downUntil[program] = max(downUntil[program] ?? 0, world.now + duration)
        switch program {
        case .member:
            if let place { world.store.crash(place) }
        case .agent:
            agent.take()?.isAlive = false
            lockedDirectory.take()?.release()
        case .engine:
            engine.take()?.isAlive = false
        }
    }

    // MARK: Starting

    func startDuePrograms() {
        guard world.now >= offUntil else { return }
        if !exchange(&isOn, with: true) { world.timeline.note(name, "the machine boots") }
        for program in Program.allCases where world.now >= downUntil[program] ?? 0 {
            switch program {
            case .member: if let place { world.store.start(place, on: self) }
            case .agent: if agent == nil { startAgent() }
            case .engine: if engine == nil, Self.engineHosts.contains(name) { startEngine() }
            }
        }
    }

    private func startAgent() {
        let configuration = AgentConfiguration(
            nodeName: name, dataDirectory: directory, endpoints: world.endpoints, guardExecutable: "/bin/true",
            advertiseHost: address, labels: labels, capacity: Self.capacity, version: "simulated")
        agent = world.spawn("agent", on: self) { [self] process, logger in
            let agent = try Agent(configuration, logger: logger)
            lockedDirectory = agent.data
            try await agent.run { context, emit in ScriptedServices(context, of: process, emit: emit) }
        }
    }

    private func startEngine() {
        var configuration = EngineConfiguration(name: name, endpoints: world.endpoints)
        configuration.standsBack = { [name] in try await ClusterControllers.mustStandBack(name, in: $0) }
        engine = world.spawn("engine", on: self) { [self, configuration] _, logger in
            let pools = try makePoolManager(logger)
            let engine = Engine(configuration: configuration, logger: logger) { [self] leading in
                world.timeline.count(.engineElections)
                async let machines: Void = pools.run(leading)
                async let policies: Void = PolicyManager.run(leading, logger: logger)
                async let incidents: Void = Notifier(
                    leading, engine: name, after: configuration.incidentAfter, environment: [:], logger: logger
                ).run()
                await ClusterControllers.run(
                    leading, engine: name, containerRanges: configuration.containerRanges, logger: logger)
                _ = await (machines, policies, incidents)
            }
            try await engine.run()
        }
    }

    /// Its packages are said to be at a URL, so that it opens no port to serve them.
    private func makePoolManager(_ logger: Logger) throws -> PoolManager {
        let packages = "\(world.folder)/packages"
        let sums = "\(String(repeating: "0", count: 64))  gulpd_1.0_amd64.deb"
        try makeDirectory(packages, mode: 0o700)
        for (file, text) in [("URL", "http://packages.example.com/"), ("BUILD", "1.0"), ("SHA256SUMS", sums)] {
            try replaceFile("\(packages)/\(file)", Array(text.utf8))
        }
        let boot = MachineBoot(packageFolder: packages, logger: logger)
        return PoolManager(boot: boot, logger: logger) { [cloud = world.cloud] _, _, _ in cloud }
    }
}
