import Controllers
import Deployments
import EtcdClient
import FairShares
import LaunchModel
import Logging
import Waiting

/// Carries out the stored deployments, in the leading engine.
///
/// ```
///   the records ──▶ DeploymentDriver ──▶ a DeploymentRun for each assembly ──▶ DeploymentPlanner: the next step
///                          │                    ├─▶ RevisionWriter ──▶ Operations: launch, update
///                          │                    ├─▶ RehearsalFollower: the trial before the revision
///                          ▼                    └─▶ DeploymentJournal: the record and the log
///                   DeploymentRetention
/// ```
///
/// The driver starts the oldest open deployment of each assembly, and deletes old ones. While none is open, it only watches.
actor DeploymentDriver {
    private let leading: Leading
    private let logger: Logger
    private let wakeup = Wakeup()
    private let turns = Shares(each: 8, assured: 1)
    /// nil until the records are read.
    private var entries: [DeploymentID: DeploymentRetention.Entry]?
    /// By the prefix of the assembly's records.
    private var runs: [String: Task<Void, Never>] = [:]
    private var heldTurns: [String: Shares.Slot] = [:]
    /// The deployments whose records say that they wait for a turn, by the revision that created them.
    private var explained: Set<Int64> = []
    private var mayHaveSurplus = false

    init(leading: Leading, logger: Logger) {
        self.leading = leading
        self.logger = logger
    }

    /// Works until the task is cancelled.
    func run() async {
        async let following: Void = follow()
        await leading.controllers.loop(.deployments, wakeup: wakeup).run { try await makeRound() }
        let open = Array(runs.values)
        for task in open { task.cancel() }
        for task in open { await task.value }
        await following
    }

    private func follow() async {
        let range = KeyRange.prefix(Keys.deployments)
        try? await StoreFollower(leading.client, of: "the deployments", logger: logger).run { read in
            let keys = try await read.keys(in: range)
            entries = [:]
            for key in keys { apply(key, isDeleted: false) }
            wakeup.signal()
            return [range]
        } events: { events in
            for event in events { apply(event.kv, isDeleted: event.kind == .delete) }
            wakeup.signal()
        }
    }

    private func apply(_ key: KeyValue, isDeleted: Bool) {
        guard let id = DeploymentID(key: key.keyText) else { return }
        guard !isDeleted, let deployment = Deployment.stored(key)?.value else {
            entries?[id] = nil
            return
        }
        let logBytes = min(max(0, deployment.logBytes ?? 0), 2 * DeploymentLimits.logBytes)
        entries?[id] = DeploymentRetention.Entry(
            id, created: key.createRevision, hasEnded: deployment.hasEnded, bytes: key.value.count + logBytes)
        if deployment.hasEnded { mayHaveSurplus = true }
    }

    private func makeRound() async throws -> ControlLoop.Next {
        guard let all = entries.map({ Array($0.values) }) else { return .notReady(retryAfter: .seconds(1)) }
        var seen: Set<String> = []
        var withoutTurn: [DeploymentRetention.Entry] = []
        // Sorting by creation also sorts each assembly's deployments by number, so only its oldest open one starts.
        for entry in all.filter({ !$0.hasEnded }).sorted(by: { $0.created < $1.created }) {
            let assembly = Keys.deployments(of: entry.id.assembly, in: entry.id.organisation)
            guard seen.insert(assembly).inserted, runs[assembly] == nil else { continue }
            guard let turn = turns.take(for: entry.shareholder) else {
                withoutTurn.append(entry)
                continue
            }
            heldTurns[assembly] = turn
            runs[assembly] = Task {
                await Self.drive(entry, self.leading)
                self.endRun(of: entry, assembly: assembly)
            }
        }
        try await explainWait(of: withoutTurn)
        if exchange(&mayHaveSurplus, with: false) {
            do { try await deleteSurplus(among: all) } catch {
                mayHaveSurplus = true
                throw error
            }
        }
        return .atChange
    }

    /// Records why these deployments do not start. The first step of each removes the reason.
    private func explainWait(of waiting: [DeploymentRetention.Entry]) async throws {
        explained.formIntersection(waiting.map(\.created))
        let reason = Deployment.Reason(.other, "its organisation runs as many deployments at a time as it may")
        for entry in waiting where !explained.contains(entry.created) {
            let journal = DeploymentJournal(id: entry.id, created: entry.created, leading: leading)
            do {
                try await journal.update { @Sendable record in
                    if record.state == .queued { record.reason = reason }
                }
            } catch is DeploymentJournal.Outdated {
                continue
            }
            explained.insert(entry.created)
        }
    }

    /// Each run has a loop of its own, so that its failures pause no other, and open an incident if they last.
    private static func drive(_ entry: DeploymentRetention.Entry, _ leading: Leading) async {
        var run = DeploymentRun(entry.id, created: entry.created, leading: leading)
        await leading.controllers.loop(.deployments).run { try await run.step() }
    }

    private func endRun(of entry: DeploymentRetention.Entry, assembly: String) {
        runs[assembly] = nil
        heldTurns[assembly] = nil
        // Mark the deployment as ended now. The watch may deliver its last record later, and the next round must not start
        // it again.
        if entries?[entry.id]?.created == entry.created { entries?[entry.id]?.hasEnded = true }
        wakeup.signal()
    }

    private func deleteSurplus(among all: [DeploymentRetention.Entry]) async throws {
        let created = Dictionary(all.map { ($0.id, $0.created) }, uniquingKeysWith: { first, _ in first })
        for id in DeploymentRetention.surplus(among: all) {
            let isSame = Transaction.Compare.createRevision(.key(id.key), .equal, created[id] ?? 0)
            let deletion = Transaction.if(leading.condition, isSame)
                .then(.delete(.key(id.key)), .delete(.key(id.orderKey)), .delete(.prefix(id.logPrefix)))
            _ = try await leading.client.commit(deletion, mayRepeat: true)
        }
    }
}
