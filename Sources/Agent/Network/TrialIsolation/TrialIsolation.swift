import AgentCore
import Controllers
import Glibc
import Isolation
import LaunchModel
import LocalNode
import Synchronization
import Trust
import Waiting

/// # TrialIsolation: the agent's service that keeps trial copies from everything else
///
/// ```
///   each prepared run ──▶ TrialIsolation ──▶ TrialMembers ──▶ TrialRules ──▶ the tables gulp_trial_…
///                             ▲               └──▶ TrialObservation, in the node's record
///                             └── the sources of refused calls
/// ```
///
/// **Promises.**
/// - A copy's container starts only while the kernel has its isolation rules. Those between organisations play no part.
/// - A copy reaches its own trial and its own queues, and the store if it has a primary and declares `TRIAL_FROM`.
/// - Without the tables, a copy's packets reach nothing, because its ``PacketLock`` stays closed.
/// - Only its own trial and the node's root reach a copy.
/// - A preview differs in two ways. The nodes reach its TCP ports, for ingress. It reaches the internet if it has
///   `MEGAM_PREVIEW_INTERNET`.
/// - A node without copies keeps no table and no timer.
///
/// docs/contributing/decisions/trial-copies.md gives the reasons.
package final class TrialIsolation: AgentService {
    /// The state of the disk and of the kernel.
    private struct Installed {
        var saved: TrialMembers
        /// nil until this agent has loaded one.
        var script: String?
        /// Since when each member has had neither an assignment nor a run.
        var absentSince: [InstanceID: ContinuousClock.Instant] = [:]
        /// The losses of the tables that the members know of.
        var losses = 0
    }

    private static let lookInterval = Duration.seconds(2)
    private static let boundsInterval = Duration.seconds(30)
    private static let filterInterval = Duration.milliseconds(25)
    /// The container of a one-off command outlives its instance, and its guard waits a minute for its end.
    private static let afterlife = Duration.seconds(90)
    private static let boot: String? = {
        guard let bytes = try? readSmallFile("/proc/sys/kernel/random/boot_id") else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }()

    private let context: NodeContext
    private let isolation: Isolation
    private let volumes: NodeVolumes
    private let messaging: NodeMessaging?
    /// Held while `nft` runs.
    private let installed: Mutex<Installed>
    /// The saved members, for those who must not wait for `nft`.
    private let isolatedMembers: Mutex<TrialMembers>
    private let changes = Wakeup()

    private var table: String { "gulp_trial_\(context.data.identity)" }
    private static func notePath(_ context: NodeContext) -> String { "\(context.data.path)/trials" }

    /// Returns nil unless gulpd is root in a secure cluster, has containers, and may change the network.
    package init?(_ context: NodeContext, isolation: Isolation?, volumes: NodeVolumes, beside parts: [any AgentService])
    {
        guard let isolation, geteuid() == 0, context.configuration.containerEngine != nil, PacketFilter.isUsable else {
            return nil
        }
        self.context = context
        self.isolation = isolation
        self.volumes = volumes
        messaging = parts.compactMap { $0 as? NodeMessaging }.first
        let saved = (try? readSmallFile(Self.notePath(context))).flatMap { try? TrialMembers(json: $0) }
        installed = Mutex(Installed(saved: saved ?? TrialMembers()))
        isolatedMembers = Mutex(saved ?? TrialMembers())
    }

    /// Whether this node can isolate a copy now.
    package var isPossible: Bool { obstacle == nil }

    /// The observations for the node's record; nil without any.
    package var report: [String: TrialObservation]? {
        let found = isolatedMembers.withLock { $0 }.sightings(restoreFaults: volumes.restoreFaults)
        return found.isEmpty ? nil : found
    }

    private var obstacle: String? {
        guard let trust = context.configuration.trust, trust.stage >= .closed else {
            return "the cluster is not secure yet"
        }
        if let gap = isolation.gaps?.first(where: { $0 != IsolationGap.metadata }) { return gap.description }
        return Self.hasEngineOfOtherUser(context) ? "its container engine is not root's" : nil
    }

    /// The containers of another user's engine call out through that user's sockets, and so pass no bridge of the node.
    static func hasEngineOfOtherUser(_ context: NodeContext) -> Bool {
        let socketPath = (context.configuration.containerEngine ?? "").dropFirst("unix://".count)
        var status = stat()
        return stat(String(socketPath), &status) == 0 && status.st_uid != 0
    }

    // MARK: Runs

    /// Throws if the instance is a copy's, and this node cannot isolate it.
    package static func check(
        _ instance: InstanceID, _ component: ComponentSpecification, among parts: [any AgentService]
    )
        throws(AgentError)
    {
        guard instance.trial != nil else { return }
        guard let isolation = parts.compactMap({ $0 as? any CopyIsolating }).first else {
            throw AgentError(
                "this node cannot isolate a trial copy; that needs a secure cluster, root, nftables and a container engine"
            )
        }
        try isolation.check(component)
    }

    func check(_ component: ComponentSpecification) throws(AgentError) {
        if let obstacle { throw AgentError("this node cannot isolate a trial copy: \(obstacle)") }
        guard component.kind == .container, component.container?.network == .bridge else {
            throw AgentError("\(component.name) uses its node's network, so it cannot run in a trial copy")
        }
    }

    /// Throws if the instance is a copy's, and its isolation rules are not in the kernel. A reboot removes them.
    static func requireIsolation(around instance: InstanceID, _ context: NodeContext) throws(AgentError) {
        guard instance.trial != nil, !context.tables.has(stem: notePath(context)) else { return }
        throw AgentError(
            "the rules that isolate \(instance) are not in the node's packet filter; see gulpd's log there")
    }

    /// Isolates a copy's run, and closes any other run's ports and address to the copies.
    ///
    /// It must come after all that gives the run a port, an address or names.
    package func admit(_ run: inout PreparedRun) async throws {
        let prepared = run
        guard let trial = prepared.key.instance.trial else { return try await exclude(prepared) }
        try check(prepared.component)
        try await messaging?.openForCopies()
        try await checkInheritedIsolation()
        let bounds: InternetBounds? = try await readBounds(for: prepared)
        defer { changes.signal() }
        run.macAddress = try await blocking { try self.add(prepared, to: trial, within: bounds) }
    }

    /// Returns nil unless the run is a preview's. The saved bounds serve while the store does not answer.
    private func readBounds(for run: PreparedRun) async throws -> InternetBounds? {
        guard run.isPreview else { return nil }
        let known: InternetBounds? = isolatedMembers.withLock { $0.bounds }
        do {
            return try await InternetBounds.read(context, after: known)
        } catch {
            if known == nil { throw error }
            return known
        }
    }

    /// Returns the run's MAC address. It blocks.
    private func add(_ run: PreparedRun, to trial: TrialID, within bounds: InternetBounds?) throws -> String {
        let instance = run.key.instance
        var member = TrialMembers.Member(run, macAddress: "")
        try installed.withLock { state in
            var members = state.saved
            var random = SystemRandomNumberGenerator()
            if let seat = run.seat {
                member.macAddress = run.macPrefix.address(ofSeat: seat.number)
            } else {
                member.macAddress = members.macAddress(for: instance, in: trial, using: &random)
            }
            try members.add(member, as: instance)
            if let bounds { members.bounds = bounds }
            state.absentSince[instance] = nil
            try install(members, &state)
        }
        return member.macAddress
    }

    private func exclude(_ run: PreparedRun) async throws {
        let (ports, address) = (run.portsOfNode, run.seat?.address)
        let known = isolatedMembers.withLock { $0 }
        var rest = known
        rest.giveUp(ports, address)
        // A failure to load the isolation rules must not hold up a run that they do not concern.
        guard rest != known else { return }
        try await checkInheritedIsolation()
        try await blocking {
            try self.installed.withLock { state in
                var members = state.saved
                members.giveUp(ports, address)
                try self.install(members, &state)
            }
        }
    }

    package func amend(_ run: inout PreparedRun) throws(AgentError) {
        let instance = run.key.instance
        guard instance.trial != nil else { return }
        let known: String? = isolatedMembers.withLock { $0.all[instance]?.macAddress }
        guard let known, known == run.macAddress else {
            throw AgentError("the rules that isolate \(instance) are gone")
        }
    }

    // MARK: Upkeep

    package func run() async {
        var watching: Task<Void, Never>?
        await context.controllers.loop(.trialWalls, wakeup: changes, retries: .seconds(1) ... .seconds(4)).run {
            try await checkInheritedIsolation()
            // The tables come first, because there is no set to read without them.
            guard try await blocking({ try self.keep(refused: []) }) else {
                watching?.cancel()
                watching = nil
                return .atChange
            }
            if watching == nil { watching = Task { await self.lookAfterMembers() } }
            let listing = try await NetworkTool.nft("list", "set", "inet", table, TrialRules.refusedSet)
            let refused = TrialRules.sources(inListing: String(decoding: listing, as: UTF8.self))
            if !refused.isEmpty { _ = try await blocking { try self.keep(refused: refused) } }
            return .after(Self.lookInterval, gap: .milliseconds(250))
        }
        watching?.cancel()
        await watching?.value
    }

    /// Notes whether the isolation rules were lost while no agent ran. It must precede this agent's first load, which hides
    /// that.
    private func checkInheritedIsolation() async throws {
        let known: TrialMembers = isolatedMembers.withLock { $0 }
        // No container has outlived a reboot.
        guard !known.all.isEmpty, known.boot == Self.boot else { return }
        let isFirst: Bool = try await blocking { self.installed.withLock { $0.script == nil } }
        guard isFirst else { return }
        let listing: [UInt8] = (try? await NetworkTool.nft("list", "table", "inet", table)) ?? []
        try Task.checkCancellation()
        if TrialRules.covers(known.trials, inListing: String(decoding: listing, as: UTF8.self)) { return }
        try await blocking { try self.restoreInheritedIsolation() }
    }

    /// It blocks.
    private func restoreInheritedIsolation() throws {
        try installed.withLock { state in
            guard state.script == nil else { return }
            var members = state.saved
            members.noteLossOfIsolation()
            try install(members, &state)
            context.logger.warning("trial copies have lost their isolation while gulpd was stopped")
        }
    }

    /// Runs while there are members. A slow store or DNS must not delay the look at the packet filter.
    private func lookAfterMembers() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.watchFilter() }
            group.addTask { await self.followNodes() }
        }
    }

    /// Lets a new ingress node reach the previews, and keeps the previews from calling any new node. After a failure the
    /// last bounds stay.
    private func followNodes() async {
        let loop = ControlLoop(to: "follow the nodes for the previews", logger: context.logger)
        await loop.run(first: .after(Self.boundsInterval)) {
            let known: InternetBounds? = isolatedMembers.withLock { $0.bounds }
            guard known != nil else { return .after(Self.boundsInterval) }
            let bounds = try await InternetBounds.read(context, after: known)
            if bounds != known { try await blocking { try self.install(bounds) } }
            return .after(Self.boundsInterval)
        }
    }

    /// It blocks.
    private func install(_ bounds: InternetBounds) throws {
        try installed.withLock { state in
            var members = state.saved
            members.bounds = bounds
            try install(members, &state)
        }
    }

    /// Wakes the task that restores the tables at each change of the packet filter, which it would notice only after
    /// seconds.
    ///
    /// A table with the flag `owner` would outlast a flush, but it ends with its process, and breaks the reload of a
    /// ruleset that was saved with it.
    private func watchFilter() async {
        var last: [UInt8]?
        for await _ in Ticks(every: Self.filterInterval) {
            let present = FilterFingerprint.readGeneration()
            if present != last { context.tables.changes.signal() }
            last = present
        }
    }

    /// Drops the members that have left, and brings the kernel up to date. Returns whether any member is left. It blocks.
    private func keep(refused: [String]) throws -> Bool {
        try installed.withLock { state -> Bool in
            var members = state.saved
            guard !members.all.isEmpty else { return false }
            let (assigned, running, now) = (context.tenants, context.openRuns, ContinuousClock.now)
            var absentSince: [InstanceID: ContinuousClock.Instant] = [:]
            for (instance, member) in members.all where assigned[instance] == nil && running[instance] == nil {
                // Any program of the machine may take its ports now.
                members.giveUp(member.ports, member.address)
                absentSince[instance] = state.absentSince[instance] ?? now
            }
            state.absentSince = absentSince
            members.remove(absentSince.filter { now - $0.value >= Self.afterlife }.keys)
            members.noteRefusals(of: refused)
            let losses = context.tables.countLosses(ofStem: Self.notePath(context))
            if losses != state.losses {
                members.noteLossOfIsolation()
                context.logger.warning(
                    "another program has changed the packet filter, so trial copies were not isolated for a moment")
            }
            try install(members, &state)
            state.losses = losses
            return !members.all.isEmpty
        }
    }

    /// Loads the isolation rules, and then saves the members on disk. A run starts only after both, so the file lists every
    /// member that may be running, and the rules can be restored from it.
    private func install(_ wanted: TrialMembers, _ state: inout Installed) throws {
        var members = wanted
        members.boot = Self.boot
        if !members.hasPreview { members.bounds = nil }
        let path = Self.notePath(context)
        let script = TrialRules(members: members, servicePorts: messaging?.portsForCopies ?? []).script(table: table)
        if script != state.script { try context.tables.load(script, keepingAt: path, isUrgent: true) }
        state.script = script
        if members != state.saved { try replaceFile(path, members.json, isDurable: true) }
        state.saved = members
        isolatedMembers.withLock { $0 = members }
    }
}
