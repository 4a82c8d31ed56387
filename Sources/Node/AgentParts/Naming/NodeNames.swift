import AgentCore
import Controllers
import Dispatch
import EtcdClient
import Glibc
import Guard
import LaunchModel
import NodeKit
import Synchronization
import Waiting

/// The agent's part for names. It follows the store while an instance with names is on the node, and keeps the kernel and the
/// hosts files up to date.
package final class NodeNames: AgentPart {
    package typealias Locator = @Sendable (RunKey) -> ContainerPlace.State

    private struct Knowledge {
        var state: NameState
        /// The store's revision that the records have reached.
        var revision: Int64 = 0
        /// The members that had left the node at the last check.
        var absent: Set<InstanceID> = []
        /// Until then, a container that has not started is looked for often.
        var expectsStartUntil = ContinuousClock.now + .seconds(60)
        /// Another program may have deleted the rules, so they are to be loaded although they have not changed.
        var isReloadDue = false
    }

    /// Whether this agent can give names: it needs root, mount namespaces and nftables.
    package static var isPossible: Bool { geteuid() == 0 && Enclosure.isPossible && PacketFilter.isUsable }

    /// A reload of the machine's firewall drops all tables, so ours is installed again this often.
    private static let checkInterval: Duration = .seconds(30)

    private let context: NodeContext
    private let knowledge: Mutex<Knowledge>
    private let installer: Mutex<NameInstaller>
    private let queue = DispatchQueue(label: "agent.names")
    private let changes = Wakeup()

    /// - Parameter locate: finds a run's container. It must answer at once.
    package init(_ context: NodeContext, locate: @escaping Locator) {
        let installer = NameInstaller(context, locate: locate)
        self.context = context
        self.installer = Mutex(installer)
        knowledge = Mutex(Knowledge(state: installer.saved))
    }

    // MARK: Runs

    /// Gives a run its names, and closes its exposed ports to strangers. It is the last step of a preparation.
    package func admit(_ run: inout PreparedRun) async throws {
        guard run.component.hasNames == true else { return }
        let instance = run.key.instance
        let member = NameState.Member(run)
        if !member.isContainer {
            let path = "\(context.data.folder(of: instance))/hosts"
            try replaceFile(path, [], mode: 0o644)
            run.hostsFile = path
        }
        knowledge.withLock {
            $0.state.members[instance] = member
            $0.absent.remove(instance)
        }
        changes.signal()
        try await awaitRecord(of: instance.assembly)
        try await install()
        if let path = run.hostsFile, try readSmallFile(path)?.isEmpty != false {
            throw AgentError("cannot write \(path)")
        }
        run.hostNames = knowledge.withLock { $0.state.entries(for: instance.assembly) }.flatMap { entry in
            entry.names.map { ($0, entry.address.description) }
        }
    }

    /// Any run may get the ports or the container's address of one that has ended, so the rules must be checked.
    package func amend(_ run: inout PreparedRun) throws(AgentError) {
        let instance = run.key.instance
        let member = run.component.hasNames == true ? NameState.Member(run) : nil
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
        let deadline = ContinuousClock.now + .seconds(10)
        try await poll(every: .milliseconds(20)) {
            let (isKnown, isCurrent) = knowledge.withLock {
                ($0.state.records[assembly] != nil, $0.revision >= revision)
            }
            let isLate = ContinuousClock.now > deadline
            if isKnown, isCurrent || isLate { return true }
            if isLate {
                throw AgentError("the names of \(assembly) have not reached this node; check the store and megamd")
            }
            return false
        }
    }

    // MARK: Upkeep

    package func run() async {
        var following: Task<Void, Never>?
        if knowledge.withLock({ !$0.state.members.isEmpty }) { changes.signal() }
        let loop = context.controllers.loop(.names, wakeup: changes, retries: .seconds(2) ... .seconds(8))
        await loop.run(first: .after(nil, gap: .zero)) {
            if knowledge.withLock({ $0.state.members.isEmpty }) {
                await stop(following.take())
            } else if following == nil {
                following = Task { await self.follow() }
            }
            let reloads = knowledge.withLock { $0.isReloadDue }
            let awaitsContainer = try await install(again: reloads)
            if reloads { knowledge.withLock { $0.isReloadDue = false } }
            if awaitsContainer, knowledge.withLock({ $0.expectsStartUntil > .now }) { changes.signal() }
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
            knowledge.withLock { $0.isReloadDue = true }
            changes.signal()
        }
        await reading
    }

    private func receive(_ news: NameFollower.News) {
        knowledge.withLock { known in
            if news.isComplete { known.state.records = known.state.records.filter { news.records[$0.key] != nil } }
            for (assembly, record) in news.records { known.state.receive(record, of: assembly) }
            known.revision = news.revision
        }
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
                try installer.install(state, again: again)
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
    }
}
