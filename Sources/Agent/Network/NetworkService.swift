import Dispatch
import Glibc
import Isolation
import LaunchModel
import LocalNode
import Synchronization
import Trust
import Waiting

/// The agent's service for the private network and network isolation. One task installs the rules, and the others tell it
/// what has changed.
package final class NetworkService: AgentService {
    /// The pause between two checks of the handshakes, the blocked connections, and what others may have removed from the
    /// kernel.
    private static let lookInterval = Duration.seconds(10)

    private let context: NodeContext
    private let isolation: Isolation
    private let trust: MachineTrust
    private let knowledge = Mutex(NetworkKnowledge())
    private let installations = StateChanges()
    private let changes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let inquiries = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let clockStarts = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// Returns nil unless gulpd is root in a secure cluster, and may change the network.
    package init?(_ context: NodeContext, isolation: Isolation?) {
        guard let isolation, let trust = context.configuration.trust, geteuid() == 0, PacketFilter.isUsable else {
            return nil
        }
        self.context = context
        self.isolation = isolation
        self.trust = trust
        context.admitCallers { [weak self] organisation in try await self?.admitCaller(for: organisation) }
    }

    /// The report for the node's record; nil while both features are off.
    package var report: NetworkReport? {
        knowledge.withLock { $0.report == NetworkReport(settings: NetworkSettings()) ? nil : $0.report }
    }

    /// Waits until the kernel has all that is known. A new node waits for the store, but not for long.
    package func settle() async throws {
        let wanted = knowledge.withLock { $0.admitted }
        try await installations.wait(atMost: .seconds(5)) { self.knowledge.withLock { $0.isKnown } }
        try await installations.wait { self.knowledge.withLock { !$0.isKnown || !$0.isOn || $0.installed >= wanted } }
    }

    /// Puts a run's ports and user behind the rules. It must come after all else that gives the run a port.
    ///
    /// It skips a trial copy, because only the rules of ``TrialIsolation`` judge its packets.
    package func admit(_ run: PreparedRun) async throws {
        guard run.key.instance.trial == nil else { return }
        let (instance, organisation) = (run.key.instance, run.organisation ?? Ownership.standard)
        let user = try await DispatchQueue.global().result { [isolation] in
            try isolation.userID(of: instance.assembly, organisation: organisation)
        }
        let (resident, open) = (LocalInstance(run, organisation: organisation, user: user), Set(context.openRuns.keys))
        try knowledge.withLock { try $0.admit(resident, as: instance, beside: open) }
        try await enforceAdmissions()
    }

    private func admitCaller(for organisation: String) async throws -> IsolatedCaller? {
        try await settle()
        guard knowledge.withLock({ $0.state.settings.walls != .off }) else { return nil }
        let group = try await DispatchQueue.global().result { [isolation] in
            try isolation.callingGroup(of: organisation)
        }
        let caller = IsolatedCaller(tag: IsolationTag(organisation: organisation), group: group)
        knowledge.withLock { known in
            if known.callers.insert(caller).inserted { known.admitted += 1 }
        }
        try await enforceAdmissions()
        return caller
    }

    private func enforceAdmissions() async throws {
        changes.continuation.yield()
        try await settle()
        if let obstacle = knowledge.withLock({ $0.obstacle }) {
            throw AgentError("the network of the node is not set up: \(obstacle)")
        }
    }

    /// Admits newly allowed organisations (guests) to their ports at once. Former guests lose access at the next periodic
    /// check.
    package func noteGuests() {
        let guests = context.tenants.compactMapValues(\.guests)
        let isNews = knowledge.withLock { known in
            known.isOn && guests.contains { known.residents[$0.key]?.guests != $0.value }
        }
        if isNews { changes.continuation.yield() }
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
            group.addTask { await self.inquire() }
            group.addTask { await self.keepTime() }
            for await _ in changes.stream where knowledge.withLock({ $0.isKnown }) { await install(by: &installer) }
        }
        guard trust.isRevoked(.machine(trust.machine)), installer.hasTunnel else { return }
        let known = knowledge.withLock { $0 }
        // This task is cancelled, and the programs must run all the same.
        await Task { [installer] in await installer.leaveTunnel(known.state, known.residents) }.value
    }

    private func change(_ change: (inout NetworkState) -> Void) {
        let isNews = knowledge.withLock { known in
            let before = known.state
            change(&known.state)
            guard known.state != before || !known.isKnown else { return false }
            (known.isKnown, known.isLookDue, known.isEagerUntil) = (true, true, .now + NetworkKnowledge.grace)
            return true
        }
        if isNews { changes.continuation.yield() }
    }

    /// Triggers the periodic checks while a feature is on, or its removal has failed.
    private func keepTime() async {
        for await _ in clockStarts.stream {
            var last = ContinuousClock.now
            guard knowledge.withLock({ $0.isAtWork }) else { continue }
            _ = try? await poll(every: .seconds(2), pausingFirst: true) {
                let isEager = knowledge.withLock { !$0.unanswering.isEmpty && .now < $0.isEagerUntil }
                if isEager || .now - last >= Self.lookInterval {
                    last = .now
                    knowledge.withLock { $0.isLookDue = true }
                    changes.continuation.yield()
                }
                return knowledge.withLock { !$0.isAtWork }
            }
        }
    }

    private func install(by installer: inout NetworkInstaller) async {
        let (isLook, isOn, admitted) = knowledge.withLock {
            (exchange(&$0.isLookDue, with: false), $0.isOn, $0.admitted)
        }
        let (assigned, open) = (context.tenants, context.openRuns)
        knowledge.withLock { $0.residents = $0.residents.filter { assigned[$0.key] != nil || open[$0.key] != nil } }
        if isOn, isLook { await survey(Array(assigned.keys)) }
        let revocations = trust.revocationCounts
        let known = knowledge.withLock { known in
            for instance in known.residents.keys { known.residents[instance]?.guests = assigned[instance]?.guests }
            known.state.keepProofs(of: known.state.claims(revocations: revocations))
            return known
        }
        installer.callers = known.callers
        let report = await installer.install(known.state, known.residents, isLook: isLook, after: known.report)
        let answering = installer.answering
        knowledge.withLock { known in
            known.state.ownKey = report.key ?? known.state.ownKey
            known.note(report, answering: answering, after: admitted)
        }
        installations.signal()
        clockStarts.continuation.yield()
        if isOn, isLook { inquiries.continuation.yield() }
    }

    /// Finds the node's own interface, and the instances of an earlier agent.
    private func survey(_ instances: [InstanceID]) async {
        let (state, unknown) = knowledge.withLock { known in
            (known.state, instances.filter { known.residents[$0] == nil && $0.trial == nil })
        }
        let found = try? await DispatchQueue.global().result { [context, isolation] in
            unknown.reduce(into: [InstanceID: LocalInstance]()) { residents, instance in
                residents[instance] = try? LocalInstance(instance, in: context.data) {
                    try isolation.userID(of: instance.assembly, organisation: $0)
                }
            }
        }
        var place: FilterRules.Place?
        if let address = state.address(ofHost: context.configuration.advertiseHost) {
            place = await NetworkInstaller.place(at: address)
        }
        knowledge.withLock { known in
            // An interface may lack its address for a while, and its ports must stay closed.
            known.state.place = place ?? known.state.place
            known.residents.merge(found ?? [:]) { admitted, _ in admitted }
        }
    }

    /// Reports the live nodes without a handshake, and lets the new ones among them prove their addresses.
    private func inquire() async {
        var inquiry = PeerInquiry(context)
        for await _ in inquiries.stream {
            let (state, unanswering) = knowledge.withLock { ($0.state, $0.unanswering) }
            let resolved = await inquiry.resolveHosts(of: state)
            change { $0.resolved = resolved }
            let live = await inquiry.live(among: unanswering)
            if let live {
                let grace = state.settings.privateNetwork == .preview ? .zero : NetworkKnowledge.grace
                let silent = inquiry.silent(among: live, grace: grace)
                knowledge.withLock { $0.report.silent = silent.forReport }
            }
            let unproved = Set(live ?? unanswering).subtracting(state.proved.keys)
            let claims = state.claims(revocations: trust.revocationCounts).filter { unproved.contains($0.key) }
            await inquiry.prove(claims, of: state) { name, claim in self.change { $0.accept(claim, of: name) } }
        }
    }
}
