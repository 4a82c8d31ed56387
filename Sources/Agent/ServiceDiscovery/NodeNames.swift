import AgentCore
import Controllers
import Dispatch
import EtcdClient
import Glibc
import Guard
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// The agent's service for names. It follows the store while an instance with names is on the node, and keeps the kernel and
/// the hosts files up to date.
package final class NodeNames: AgentService {
    package typealias Locator = @Sendable (RunKey) -> ContainerPlace.State

    private struct Knowledge {
        var state: NameState
        /// The store's revision that the records have reached.
        var revision: Int64 = 0
        /// The members that had left the node at the last check.
        var absent: Set<InstanceID> = []
        /// Until then, a container that has not started is looked for often.
        var expectsStartUntil = ContinuousClock.now + .seconds(60)
        /// The route and the addresses of host names are to be checked, although no record has changed.
        var isCheckDue = false
    }

    /// Whether this agent can give names: it needs root, mount namespaces and nftables.
    package static var isPossible: Bool { geteuid() == 0 && MountNamespace.isPossible && PacketFilter.isUsable }

    /// The members, the route and the nodes' host names are checked this often.
    private static let checkInterval: Duration = .seconds(30)

    private let context: NodeContext
    private let knowledge: Mutex<Knowledge>
    private let installer: Mutex<NameInstaller>
    private let queue = DispatchQueue(label: "agent.names")
    private let changes = Wakeup()
    private let storeNews = StateChanges()
    private let locate: Locator
    /// nil on a node that other nodes cannot route to.
    private let overlay: Overlay?
    private let bridge: SubnetBridge

    /// - Parameter locate: finds a run's container. It must answer at once.
    package init(_ context: NodeContext, locate: @escaping Locator) async {
        let installer = NameInstaller(context, locate: locate)
        self.context = context
        self.installer = Mutex(installer)
        knowledge = Mutex(Knowledge(state: installer.saved))
        self.locate = locate
        overlay = await Overlay(context)
        bridge = SubnetBridge(context)
    }

    /// The report for the node's record; nil if it needs no subnet.
    package var report: AddressReport? { overlay?.report(bridgeProblem: bridge.problem) }

    var state: NameState { knowledge.withLock { $0.state } }

    // MARK: Runs

    /// Gives a run its names, and closes its exposed ports to strangers. It is the last step of a preparation.
    package func admit(_ run: inout PreparedRun) async throws {
        guard run.component.hasOwnNames else { return }
        let instance = run.key.instance
        if run.component.kind != .container {
            let path = "\(context.data.folder(of: instance))/hosts"
            try replaceFile(path, [], mode: 0o644)
            run.hostsFile = path
        }
        let last = knowledge.withLock { $0.state.members[instance] }
        let wasRefused =
            if case .refused? = last.flatMap({ RunKey(instance, directoryName: $0.run) }).map(locate) { true } else {
                false
            }
        // The store is followed only while there is a member. Meanwhile the instance keeps its bridge attachment, so no
        // other takes it.
        run.seat = run.component.isNamedContainer ? last?.seat : nil
        knowledge.withLock { [run] in
            $0.state.members[instance] = NameState.Member(run)
            $0.absent.remove(instance)
        }
        changes.signal()
        try await awaitRecord(of: instance.assembly)
        if run.component.isNamedContainer { try await seat(&run, keepsAddress: !wasRefused) }
        try await install()
        let isSeparated = knowledge.withLock { AccessGroup.all(of: instance.assembly, in: $0.state) }.values.contains {
            !$0.excluded.isEmpty
        }
        if isSeparated { try requireSeparation() }
        if let path = run.hostsFile, try readSmallFile(path)?.isEmpty != false {
            throw AgentError("cannot write \(path)")
        }
        let (member, own) = (NameState.Member(run), run.seat?.address)
        run.hostNames = knowledge.withLock { $0.state.entries(for: instance.assembly, component: instance.component) }
            .flatMap { entry in
                entry.names.map { ($0, ((member.isOwn($0) ? own : nil) ?? entry.address).description) }
            }
    }

    private func requireSeparation() throws(AgentError) {
        guard let problem = installer.withLock({ $0.bridgeProblem }) else { return }
        throw AgentError(
            "this node cannot keep networks apart (\(problem)); write `cross-networks: true` if they need not be")
    }

    /// Gives a container its addresses. Without a subnet that works, it starts on the engine's own bridge.
    private func seat(_ run: inout PreparedRun, keepsAddress: Bool) async throws {
        var subnet = try await awaitSubnet(for: run.key.instance.assembly)
        if subnet != nil, try await !bridge.takes(hostname: run.component.container?.options?.hostname) {
            run.notices.append(
                "on Docker, other nodes reach only the declared ports of a container with a `hostname`; "
                    + "list the others in `expose`, or remove it")
            subnet = nil
        }
        if let wanted = subnet, try await !bridge.prepare(wanted) { subnet = nil }
        knowledge.withLock { known in
            var random = SystemRandomNumberGenerator()
            run.seat = known.state.seat(for: run.key.instance, in: subnet, keepsAddress: keepsAddress, using: &random)
            known.state.members[run.key.instance] = NameState.Member(run)
        }
        if let subnet, run.seat?.address == nil {
            bridge.problem = "its containers have all addresses of \(subnet); add a node for some of them"
        }
    }

    /// Waits up to ten seconds for the engine to give this node a subnet. It does not wait if the assembly's record lists no
    /// nodes, because an engine that writes such records gives no subnets.
    private func awaitSubnet(for assembly: String) async throws -> ContainerSubnet? {
        guard let interface = overlay?.interface else { return nil }
        let node = context.configuration.nodeName
        try await storeNews.wait(atMost: .seconds(10)) {
            self.knowledge.withLock { $0.state.subnets?[node] != nil || $0.state.records[assembly]?.nodes == nil }
        }
        return knowledge.withLock { $0.state.subnets?[node] }.flatMap { interface.isFree($0) ? $0 : nil }
    }

    /// Any run may get the ports or the container's address of one that has ended, so the rules must be checked.
    package func amend(_ run: inout PreparedRun) throws(AgentError) {
        let instance = run.key.instance
        let member = run.component.hasOwnNames ? NameState.Member(run) : nil
        let ports = Set(run.ports.values)
        knowledge.withLock { known in
            guard member != nil || !known.state.members.isEmpty else { return }
            for other in known.state.members.keys {
                known.state.members[other]?.privatePorts.removeAll { ports.contains($0.number) }
            }
            known.state.members[instance] = member
            known.absent.remove(instance)
            known.expectsStartUntil = .now + .seconds(300)
            changes.signal()
        }
    }

    /// Waits until the assembly's names are as new as the store's. Without the store, the last ones are good enough.
    private func awaitRecord(of assembly: String) async throws {
        let stored = try? await context.client.get(.key(Keys.names(assembly)), timeout: .seconds(2))
        let revision = stored?.first?.modRevision ?? 0
        try await storeNews.wait(atMost: .seconds(10)) {
            self.knowledge.withLock { $0.state.records[assembly] != nil && $0.revision >= revision }
        }
        guard knowledge.withLock({ $0.state.records[assembly] != nil }) else {
            throw AgentError("the names of \(assembly) have not reached this node; check the store and megamd")
        }
    }

    // MARK: Upkeep

    package func run() async {
        var following: Task<Void, Never>?
        if knowledge.withLock({ !$0.state.members.isEmpty }) { changes.signal() }
        let proved = knowledge.withLock { $0.state.proved ?? [] }
        async let _: Void? = overlay?.run(proved: proved) { [self] proved in
            knowledge.withLock { $0.state.proved = proved }
            changes.signal()
        }
        let loop = context.controllers.loop(.names, wakeup: changes, retries: .seconds(2) ... .seconds(8))
        await loop.run(first: .after(nil, gap: .zero)) {
            if knowledge.withLock({ $0.state.members.isEmpty }) {
                await stop(following.take())
            } else if following == nil {
                following = Task { await self.follow() }
            }
            let checks = knowledge.withLock { $0.isCheckDue }
            let awaitsContainer = try await install(again: checks)
            if checks { knowledge.withLock { $0.isCheckDue = false } }
            if awaitsContainer, knowledge.withLock({ $0.expectsStartUntil > .now }) { changes.signal() }
            // Check here that the rules that keep networks apart are loaded. A change of `networks` restarts no run, so no
            // preparation would report the failure.
            try requireSeparation()
            // Changes that come meanwhile are installed together.
            return .after(nil, gap: .milliseconds(100))
        }
        await stop(following)
    }

    private func stop(_ following: Task<Void, Never>?) async {
        following?.cancel()
        await following?.value
    }

    private func follow() async {
        async let reading: Void = NameFollower(context: context).run { self.receive($0) }
        while (try? await Task.sleep(for: Self.checkInterval)) != nil {
            dropAbsentMembers()
            knowledge.withLock { $0.isCheckDue = true }
            changes.signal()
        }
        await reading
    }

    private func receive(_ news: NameFollower.News) {
        knowledge.withLock { known in
            if news.isComplete { known.state.records = known.state.records.filter { news.records[$0.key] != nil } }
            for (assembly, record) in news.records { known.state.receive(record, of: assembly) }
            var subnets = news.isComplete ? [:] : known.state.subnets ?? [:]
            for (node, subnet) in news.subnets { subnets[node] = subnet }
            known.state.subnets = subnets
            known.revision = news.revision
        }
        storeNews.signal()
        changes.signal()
    }

    /// A member goes when two checks in a row find neither a run nor an assignment. Between its runs an instance keeps
    /// its names, because `megam run` needs them.
    private func dropAbsentMembers() {
        let (runs, data) = (context.openRuns, context.data)
        let absent = knowledge.withLock { $0.state.members }.keys.filter { instance in
            runs[instance] == nil && data.record(at: data.state(of: instance)).map { $0.isAssigned($0.token) } != true
        }
        knowledge.withLock { known in
            for instance in known.absent.intersection(absent) { known.state.members[instance] = nil }
            known.absent = Set(absent)
        }
    }

    /// Returns whether a container has yet to start.
    @discardableResult
    private func install(again: Bool = false) async throws -> Bool {
        let (awaitsContainer, commands) = try await queue.result { [self] in
            resolveHosts(again: again)
            let state = knowledge.withLock { known in
                known.state.assignAddresses()
                return known.state.saved
            }
            return try installer.withLock { installer in
                defer { overlay?.follow(installer.overlay) }
                try installer.install(state, interface: overlay?.interface, again: again)
                return (installer.awaitsContainer, installer.formerPrimaries.takeCommands())
            }
        }
        await FormerPrimaries.run(commands)
        return awaitsContainer
    }

    /// Looks up the nodes that are known by host names. A name that fails keeps its last address.
    private func resolveHosts(again: Bool) {
        let (hosts, last) = knowledge.withLock { ($0.state.hosts, $0.state.resolved) }
        var resolved: [String: IPAddress] = [:]
        for host in hosts where IPAddress(host) == nil {
            resolved[host] = (again || last[host] == nil ? IPAddress(resolving: host) : nil) ?? last[host]
        }
        knowledge.withLock { $0.state.resolved = resolved }
    }
}

extension NameState.Member {
    fileprivate init(_ run: PreparedRun) {
        let ports = run.exposedPorts.compactMap { port in
            run.ports["\(port)"].map { NetworkPort($0, isUDP: port.isUDP) }
        }
        self.init(
            run: run.key.directoryName, isContainer: run.component.kind == .container, privatePorts: ports,
            hostname: run.component.container?.options?.hostname)
        seat = run.seat
        // The further names of the container's own address need that address in advance. On the engine's own bridge it is
        // unknown until the container runs, so the container gets none of them.
        let own: [String] = run.seat?.address == nil ? [] : run.component.namesOfOwnAddress
        ownNames = own.isEmpty ? nil : own.map { $0.lowercased() }
        macAddress = run.seat.map { run.macPrefix.address(ofSeat: $0.number) }
        guard run.component.container?.network != .bridge else { return }
        // The packet filter recognises the calls of a run on the node's network by its user id. In a secure cluster, root's
        // processes also make calls for other organisations. So record no user for a run as root, or those calls would get
        // this assembly's access to undeclared ports.
        let user = run.owner?.uid ?? geteuid()
        self.user = user == 0 && run.limits != nil ? nil : user
    }
}
