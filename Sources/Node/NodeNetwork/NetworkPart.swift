import Dispatch
import Glibc
import HostPort
import Isolation
import LaunchModel
import NodeKit
import Synchronization
import Trust
import Waiting

/// The agent's part for the private network and the walls. One task installs, and the others tell it what has changed.
package final class NetworkPart: AgentPart {
    private struct Knowledge {
        var state = NetworkState()
        /// Whether the state is the store's or the disk's.
        var isKnown = false
        var residents: [InstanceID: Resident] = [:]
        /// Counts the admissions, and those of them that the kernel has.
        var admitted = 0, installed = -1
        var isLookDue = true
        /// Looks are frequent until then, because handshakes are under way.
        var isEagerUntil = ContinuousClock.now
        var place: FilterRules.Place?
        /// The nodes without a handshake.
        var unanswering: [String] = []
        var report = NetworkReport(settings: NetworkSettings())

        var isOn: Bool { state.settings != NetworkSettings() }
    }

    /// The pause between two looks at the handshakes, the crossings, and what others may have removed from the kernel.
    private static let lookInterval = Duration.seconds(10)
    /// A new node has this long for its first handshakes, before all others rewrite their records.
    private static let grace = Duration.seconds(20)
    private static let mostProofsAtOnce = 16

    private let context: NodeContext
    private let isolation: Isolation
    private let trust: MachineTrust
    private let knowledge = Mutex(Knowledge())
    private let changes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let doubts = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// Returns nil unless gulpd is root in a secure cluster, and may change the network.
    package init?(_ context: NodeContext, isolation: Isolation?) {
        guard let isolation, let trust = context.configuration.trust, geteuid() == 0, PacketFilter.isUsable else {
            return nil
        }
        self.context = context
        self.isolation = isolation
        self.trust = trust
    }

    /// The report for the node's record; nil while both features are off.
    package var report: NetworkReport? {
        knowledge.withLock {
            $0.report.settings == NetworkSettings() && $0.report.filterProblem == nil ? nil : $0.report
        }
    }

    /// Waits until the kernel has all that is known. A new node waits for the store, but not for long.
    package func settle() async throws {
        let (began, wanted) = (ContinuousClock.now, knowledge.withLock { $0.admitted })
        while knowledge.withLock({ $0.isKnown ? $0.installed < wanted : .now - began < .seconds(5) }) {
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Puts a run's ports and user behind the rules. It must come after all else that gives the run a port.
    package func admit(_ run: PreparedRun) async throws {
        let (instance, organisation) = (run.key.instance, run.organisation ?? Ownership.standard)
        let user = try await DispatchQueue.global().result { [isolation] in
            try isolation.userID(of: instance.assembly, organisation: organisation)
        }
        let new = Resident(run, organisation: organisation, user: user)
        let ports = new.ports
        knowledge.withLock { known in
            for (other, resident) in known.residents where !resident.ports.isDisjoint(with: ports) {
                known.residents[other]?.published.subtract(ports)
                known.residents[other]?.unpublished.subtract(ports)
            }
            known.residents[instance] = new
            known.admitted += 1
        }
        changes.continuation.yield()
        try await settle()
        let (settings, problem) = knowledge.withLock { ($0.state.settings, $0.report.filterProblem) }
        if let problem, [settings.privateNetwork, settings.walls].contains(.on) {
            throw AgentError("the node cannot close its ports: \(problem)")
        }
    }

    package func run() async {
        var installer = NetworkInstaller(context, identity: trust.key)
        if let saved = installer.saved {
            knowledge.withLock { ($0.state, $0.isKnown) = (saved, true) }
            changes.continuation.yield()
        }
        await withDiscardingTaskGroup { group in
            group.addTask { await NetworkFollower(context: self.context).run(change: self.change) }
            group.addTask { for await _ in self.trust.changes { self.changes.continuation.yield() } }
            group.addTask { await self.questionPeers() }
            group.addTask { await self.keepTime() }
            for await _ in changes.stream where knowledge.withLock({ $0.isKnown }) { await install(by: &installer) }
        }
        // Its former peers no longer answer in the tunnel, and the owner's own traffic to them must go on.
        if trust.isRevoked(.machine(trust.machine)), (installer.saved?.settings.privateNetwork ?? .off) != .off {
            await Task { try? await Tunnel.remove() }.value
        }
    }

    private func change(_ change: (inout NetworkState) -> Void) {
        let isNews = knowledge.withLock { known in
            let before = known.state
            change(&known.state)
            guard known.state != before || !known.isKnown else { return false }
            (known.isKnown, known.isLookDue, known.isEagerUntil) = (true, true, .now + Self.grace)
            return true
        }
        if isNews { changes.continuation.yield() }
    }

    /// Asks for looks while a feature is on, or something has failed.
    private func keepTime() async {
        for await _ in clockStarts.stream {
            var last = ContinuousClock.now
            while knowledge.withLock({ $0.isOn || $0.report.filterProblem != nil || $0.report.tunnelProblem != nil }) {
                guard (try? await Task.sleep(for: .seconds(2))) != nil else { return }
                let isEager = knowledge.withLock { !$0.unanswering.isEmpty && .now < $0.isEagerUntil }
                guard isEager || .now - last >= Self.lookInterval else { continue }
                last = .now
                knowledge.withLock { $0.isLookDue = true }
                changes.continuation.yield()
            }
        }
    }

    private let clockStarts = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    // MARK: Installing

    private func install(by installer: inout NetworkInstaller) async {
        let (isLook, isOn, admitted) = knowledge.withLock {
            (exchange(&$0.isLookDue, with: false), $0.isOn, $0.admitted)
        }
        let (assigned, open) = (context.tenants, context.openRuns)
        knowledge.withLock { $0.residents = $0.residents.filter { assigned[$0.key] != nil || open[$0.key] != nil } }
        if isOn, isLook { await survey(Array(assigned.keys)) }
        let revocations = trust.revocations.values.reduce(into: [String: Int]()) { $0[$1.name, default: 0] += 1 }
        let (state, place, residents, last) = knowledge.withLock { known in
            if let own = known.state.address(ofHost: context.configuration.advertiseHost) {
                known.state.keepProofs(of: known.state.claims(from: own, revocations: revocations))
            }
            return (known.state, known.place, known.residents, known.report)
        }
        let before = installer.saved?.settings ?? NetworkSettings()
        var report = last
        if isOn || before != NetworkSettings() || last.filterProblem != nil || last.tunnelProblem != nil {
            report = await apply(state, at: place, residents, isLook: isLook, after: last, by: &installer)
            clockStarts.continuation.yield()
        }
        // The disk must say "off" only when the kernel is clean.
        if report.filterProblem == nil && report.tunnelProblem == nil || isOn { await installer.save(state) }
        let answering = installer.answering
        knowledge.withLock { known in
            report.silent = state.settings.privateNetwork == .off ? nil : known.report.silent
            known.unanswering = state.nodes.keys.filter { name in
                state.settings.privateNetwork != .off && state.proved[name].map { answering.contains($0.key) } != true
            }.sorted()
            // A preview must not seem complete before the store has said which of these are alive.
            if last.settings.privateNetwork == .off, state.settings.privateNetwork == .preview {
                report.silent = Self.shortened(known.unanswering)
            }
            (known.report, known.installed) = (report, admitted)
        }
        if isOn, isLook { doubts.continuation.yield() }
    }

    private func apply(
        _ state: NetworkState, at place: FilterRules.Place?, _ residents: [InstanceID: Resident], isLook: Bool,
        after last: NetworkReport, by installer: inout NetworkInstaller
    ) async -> NetworkReport {
        var report = NetworkReport(settings: state.settings)
        func addresses(where isMeant: (NetworkState.Node) -> Bool) -> [NodeAddress] {
            state.nodes.values.filter(isMeant).compactMap { state.address(ofHost: $0.host) }
                .filter { $0.isSix == place?.address.isSix && $0 != place?.address }.sorted()
        }
        let peers = state.proved.sorted { $0.key < $1.key }.map(\.value)
        let rules = FilterRules(
            settings: state.settings, place: place, residents: residents.sorted { $0.key < $1.key }.map(\.value),
            nodes: addresses { _ in true }, taggers: addresses(where: \.sendsTags), peers: peers.map(\.address))
        do {
            try await installer.install(rules)
            report.crossings = last.crossings
            if isLook, state.settings != NetworkSettings() {
                let order = { (one: NetworkReport.Crossing) in (one.port ?? 0, one.caller, one.owner) }
                report.crossings = Self.shortened(try await installer.inspectFilter().sorted { order($0) < order($1) })
            }
        } catch { report.filterProblem = "\(error)" }
        if state.settings.walls != .off {
            let unmarked = residents.filter { $0.value.isOnBridge && $0.value.macPrefix == nil }
            report.unmarked = Self.shortened(unmarked.keys.sorted())
        }
        do throws(AgentError) {
            if state.settings.privateNetwork == .off {
                if (installer.saved?.settings.privateNetwork ?? .off) != .off { try await installer.removeTunnel() }
            } else if let place {
                let isOn = state.settings.privateNetwork == .on
                try await installer.install(
                    TunnelPlan(own: place.address, peers: peers, carriesTraffic: isOn), again: isLook)
                report.isInUserSpace = Tunnel.isInUserSpace ? true : nil
            } else {
                throw AgentError(
                    "other nodes cannot reach an interface of it at \(context.configuration.advertiseHost); give gulp-join --address one that it has"
                )
            }
        } catch { report.tunnelProblem = error.description }
        // The peers keep the key through a failure here, and so send nothing in the clear.
        report.key = state.settings.privateNetwork == .off ? nil : installer.publicKey
        for (problem, earlier) in [
            (report.filterProblem, last.filterProblem), (report.tunnelProblem, last.tunnelProblem),
        ] {
            if let problem, problem != earlier, !Task.isCancelled {
                context.logger.error("cannot set up the network", metadata: ["error": "\(problem)"])
            }
        }
        return report
    }

    /// Looks up the host names and the node's own interface, and finds the instances of an earlier agent.
    private func survey(_ instances: [InstanceID]) async {
        let own = context.configuration.advertiseHost
        let (hosts, last, unknown) = knowledge.withLock { known in
            (
                known.state.nodes.values.map(\.host), known.state.resolved,
                instances.filter { known.residents[$0] == nil }
            )
        }
        let found = try? await DispatchQueue.global().result { [context, isolation] in
            var resolved: [String: NodeAddress] = [:]
            for host in hosts + [own] where !IPNetwork.isAddress(host) {
                let addresses = HostAddresses.resolve(host)?.compactMap(NodeAddress.init).sorted()
                resolved[host] = addresses?.first { !$0.isSix } ?? addresses?.first ?? last[host]
            }
            var residents: [InstanceID: Resident] = [:]
            for instance in unknown {
                residents[instance] = try? Resident(instance, in: context.data) {
                    try isolation.userID(of: instance.assembly, organisation: $0)
                }
            }
            return (resolved, residents)
        }
        guard let (resolved, residents) = found else { return }
        let (address, known) = (NodeAddress(own) ?? resolved[own], knowledge.withLock { $0.place })
        var place = known
        if let address, address != known?.address { place = await NetworkInstaller.place(at: address) }
        knowledge.withLock { known in
            (known.state.resolved, known.place) = (resolved, place)
            known.residents.merge(residents) { admitted, _ in admitted }
        }
    }

    private static func shortened<Entry>(_ list: [Entry]) -> [Entry]? {
        list.isEmpty ? nil : Array(list.prefix(NetworkReport.longestList))
    }

    // MARK: Peers

    /// Reports the live nodes without a handshake, and lets the new ones among them prove their addresses.
    private func questionPeers() async {
        let follower = NetworkFollower(context: context)
        var silentSince: [String: ContinuousClock.Instant] = [:]
        for await _ in doubts.stream {
            let (state, own, unanswering) = knowledge.withLock { ($0.state, $0.place?.address, $0.unanswering) }
            let live = await follower.live(among: unanswering)
            if let live {
                silentSince = Dictionary(live.map { ($0, silentSince[$0] ?? .now) }) { first, _ in first }
                let grace = state.settings.privateNetwork == .preview ? .zero : Self.grace
                let silent = silentSince.filter { .now - $0.value >= grace }.keys.sorted()
                knowledge.withLock { $0.report.silent = Self.shortened(silent) }
            }
            guard let own else { continue }
            let revocations = trust.revocations.values.reduce(into: [String: Int]()) { $0[$1.name, default: 0] += 1 }
            let claims = state.claims(from: own, revocations: revocations)
            let unproved = (live ?? unanswering).filter { state.proved[$0] == nil }
            await withTaskGroup(of: Void.self) { group in
                for (index, name) in unproved.enumerated() {
                    guard let claim = claims[name], let port = state.nodes[name]?.agentPort else { continue }
                    if index >= Self.mostProofsAtOnce { await group.next() }
                    group.addTask {
                        guard await follower.finds(name, at: claim.address, port: port) else { return }
                        self.change { $0.accept(claim, of: name) }
                    }
                }
            }
        }
    }
}
