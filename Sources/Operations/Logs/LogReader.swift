import EtcdClient
import LaunchModel

/// Reads the lines of an assembly, a component or an instance from the agents that have them.
public struct LogReader: Sendable {
    /// Takes the updates of a reader, one at a time. A slow receiver slows the agents down.
    public typealias Receiver = @Sendable (LogUpdate) async throws -> Void

    /// The assembly, as the reader has found it.
    public let assembly: Assembly
    private let client: EtcdClient
    private let origin: LogFollow.Origin
    private let inventory: Inventory
    private let wants: @Sendable (InstanceID) -> Bool
    private let slots: [Slot]
    private let placed: Set<InstanceID>
    private let tail: Int64?
    private let progress: LogProgress

    /// Finds the lines' nodes in the store, and asks no agent yet.
    ///
    /// - Parameters:
    ///   - subject: `ASSEMBLY[.COMPONENT[.INDEX]]`.
    ///   - tail: only the last so many lines of each instance.
    ///   - progress: of an earlier reader with the same subject and tail.
    public init(
        _ store: LaunchStore, subject: String, tail: Int64? = nil, after progress: LogProgress = LogProgress()
    ) async throws {
        let (assembly, inventory) = try await store.read(
            String(subject.prefix { $0 != "." }),
            with: [Keys.nodes, Keys.agents, Keys.reports, Keys.kept].map { .prefix($0) })
        try self.init(store.client, .store(store), assembly, inventory, subject, tail, progress)
    }

    /// Makes a reader that never calls the store, for a program that keeps a copy of its records.
    ///
    /// - Parameters:
    ///   - client: gives the credentials for a secure cluster.
    ///   - latest: returns the assembly's specification, assignments and nodes as they are now.
    public init(
        _ assembly: Assembly, in inventory: Inventory, as client: EtcdClient, subject: String, tail: Int64?,
        after progress: LogProgress = LogProgress(), latest: @escaping @Sendable () async -> Inventory
    ) throws {
        try self.init(client, .copy(latest), assembly, inventory, subject, tail, progress)
    }

    private init(
        _ client: EtcdClient, _ origin: LogFollow.Origin, _ assembly: Assembly, _ inventory: Inventory,
        _ subject: String, _ tail: Int64?,
        _ progress: LogProgress
    ) throws {
        let parts = subject.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard progress.launch ?? assembly.launch == assembly.launch else {
            throw OperationError(.notFound, "\(assembly.name) was destroyed meanwhile")
        }
        let wants: @Sendable (InstanceID) -> Bool = { [$0.assembly, $0.component, "\($0.index)"].starts(with: parts) }
        let present = inventory.slots(of: assembly.name).filter { wants($0.instance) }
        let placed = Set(present.map(\.instance))
        // The last lines of an instance are on its present node.
        let former = inventory.retiredSlots(of: assembly).filter {
            wants($0.instance) && (tail == nil || !placed.contains($0.instance) || progress[$0] != nil)
        }
        slots = Set(present + former).sorted()
        if progress.launch == nil, slots.isEmpty, !assembly.steered.instances.contains(where: wants) {
            try Self.refuse(parts, assembly.steered)
        }
        self.client = client
        (self.origin, self.assembly, self.inventory, self.wants) = (origin, assembly, inventory, wants)
        (self.placed, self.tail, self.progress) = (placed, tail, progress)
    }

    /// Tells the past in the order of time, and with `follow` all new lines until the assembly is gone.
    ///
    /// - Parameter since: earlier lines are left out, by the clocks of their nodes.
    public func read(
        follow: Bool, since: Timestamp? = nil, connectTimeout: Duration = .seconds(5), receive all: @escaping Receiver
    ) async throws {
        let receive: Receiver = { news in
            guard let since, case .lines(var batch) = news else { return try await all(news) }
            batch.lines.removeAll { $0.nanoseconds / 1_000_000 < since.milliseconds }
            try await all(.lines(batch))
        }
        let instances = assembly.steered.instances.filter(wants)
        try await receive(
            .sources(LogSources(launch: assembly.launch, instances: instances, slots: slots)))
        for instance in instances where progress.launch == nil && !placed.contains(instance) {
            try await receive(.notice("\(instance) is on no node"))
        }
        let agents = AgentLogs(as: client, connectTimeout: connectTimeout)
        defer { Task { await agents.close() } }
        let merge = LogMerge(
            agents: agents, tail: progress.isCaughtUp ? 0 : tail ?? 0, showsUnfinished: !follow, progress: progress,
            receive: receive)
        let ends = try await merge.run(slots, addresses: inventory.nodes.mapValues(\.value.agentAddress))
        try await receive(.caughtUp(isWhole: !ends.values.contains(where: \.isAgentAway)))
        guard follow else { return }
        let serial = SerialReceiver(receive)
        try await LogFollow(
            origin: origin, agents: agents, assembly: assembly.name, launch: assembly.launch, wants: wants,
            progress: progress, receive: { try await serial.pass($0) }
        ).run(from: inventory, ends)
    }

    /// Throws why `ASSEMBLY[.COMPONENT[.INDEX]]` names no instance.
    private static func refuse(_ parts: [String], _ specification: AssemblySpecification) throws {
        guard parts.count <= 3 else { throw OperationError(noSubject: parts.joined(separator: ".")) }
        guard parts.count > 1 else { return }
        let last = max(1, try specification.requireComponent(parts[1]).count) - 1
        guard parts.count > 2, parts[2] != "0" else { return }
        throw OperationError(.notFound, "\(parts[0]).\(parts[1]) has the instances 0 to \(last), not \(parts[2])")
    }
}

extension OperationError {
    init(noSubject text: String) {
        self.init(.invalid, "\"\(text)\" is not ASSEMBLY, ASSEMBLY.COMPONENT or ASSEMBLY.COMPONENT.INDEX")
    }
}

/// Lets many tasks call one receiver in turn.
private actor SerialReceiver {
    private let receive: LogReader.Receiver
    private var isBusy = false
    private var waiting: [CheckedContinuation<Void, Never>] = []

    init(_ receive: @escaping LogReader.Receiver) { self.receive = receive }

    func pass(_ news: LogUpdate) async throws {
        if isBusy { await withCheckedContinuation { waiting.append($0) } }
        isBusy = true
        defer { if waiting.isEmpty { isBusy = false } else { waiting.removeFirst().resume() } }
        try await receive(news)
    }
}
