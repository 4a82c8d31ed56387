import EtcdClient
import LaunchModel
import Logging
import Retry
import Synchronization
import Trust
import Waiting

/// # Engine: the control loops of the leading `megamd`
///
/// One engine leads, however many run. It watches everything under `/megam/`, gives each instance of each assembly a
/// node that has capacity, follows what the agents report, moves instances off nodes whose lease has expired, and drives
/// each assembly through its states, with an event for each change.
///
/// ```
///               read at a revision, watch from the next
///     store ───────────────────────────────────────────▶ ClusterView ──▶ Planner ──▶ Steps
///       ▲                                                    ▲           (Placement)    │
///       └── transactions: leadership and mod revisions ──────┼──────────────────────────┘
///                                        acknowledged commits┘
/// ```
///
/// The module `Scheduler` decides; ``Engine`` and its `LeaderLoop` do the I/O. Three rules make it safe:
///
/// - Every transaction compares the leadership and the mod revisions of the keys that it was decided on. So neither a
///   former leader nor a stale decision can change anything.
/// - Every transaction about an assembly writes the assembly's record and compares its revision. So a transaction that
///   was thought lost and its replacement cannot both be executed.
/// - The engine keeps nothing of its own: a new leader resumes from what the store says.
///
/// The agents run the instances, and `Operations` writes what the user wants.
///
/// The leader's other controllers run beside that loop (see ``Leading``). Each subject has a folder:
///
/// - `Deployments/` carries out the stored deployments, and `Git/` turns pushes into deployments.
/// - `Ingress/` issues the routes' certificates, and keeps the public address on a live ingress node.
/// - `Network/` gives each node a subnet for its containers.
/// - `Notifications/` opens and closes incidents, and sends their messages.
/// - `Policies/` scales and heals components.
/// - `Pools/` creates and deletes machines in clouds.
/// - `TrialCopies/` runs drills and rehearsals, and removes previews.
/// - `Upgrades/` upgrades or reboots the nodes, one at a time.
/// - `Volumes/` orders the moves, restores and deletions of volumes that are due.
///
/// `EngineProgram/` is a module of its own, which starts the engine and these controllers.
public final class Engine: Sendable {
    private let configuration: EngineConfiguration
    private let logger: Logger
    private let companion: (@Sendable (Leading) async -> Void)?
    private let counters = CounterBoard()
    /// The lease of the present candidacy, and the loop once it has won.
    private let candidacy = Mutex<(keeper: LeaseKeeper, loop: LeaderLoop?)?>(nil)

    /// - Parameter companion: runs once for each leadership, and is cancelled when that ends.
    public init(
        configuration: EngineConfiguration, logger: Logger, companion: (@Sendable (Leading) async -> Void)? = nil
    ) {
        self.companion = companion
        self.configuration = configuration
        self.logger = logger
    }

    /// The engine's counters at this moment.
    public var snapshot: EngineCounters { counters.snapshot }

    /// Whether the engine leads or could take over, because the store renews its lease.
    public var hasLease: Bool { candidacy.withLock { $0?.keeper }.map { $0.loss == nil } ?? false }

    /// The loop of the present leadership; nil while the engine stands by.
    var leaderLoop: LeaderLoop? { hasLease ? candidacy.withLock { $0?.loop } : nil }

    /// Stands by, leads when elected, and stands by again when the leadership is lost, until its task is cancelled. Then it
    /// resigns, so that another takes over at once, and returns.
    ///
    /// - Throws: ``EtcdError`` if the configuration has no endpoint. An absent store is waited for.
    public func run() async throws {
        var options = EtcdClientOptions.ofPlatform(followsMembers: configuration.followsMembers)
        // The client then ends the lease, so the engine campaigns again and keeps nothing of the former store.
        options.onStoreReplaced = { [logger] in logger.warning("\($0); reading everything again") }
        configuration.access.apply(to: &options, endpoints: configuration.endpoints)
        options.sealSecrets()
        let client = try EtcdClient(endpoints: configuration.endpoints, options: options)
        var backOff = BackOff.reachingStore
        while !Task.isCancelled {
            do {
                try await campaignAndLead(client) { backOff.reset() }
            } catch {
                if Task.isCancelled { break }
                let pause = backOff.nextWithJitter()
                logger.warning(
                    "starting over", metadata: ["reason": "\(error)", "after-ms": "\(pause.milliseconds)"])
                try? await Task.sleep(for: pause)
            }
        }
        await client.close()
        logger.info("stopped", metadata: counters.snapshot.metadata)
    }

    /// Campaigns once, and leads until the leadership ends.
    private func campaignAndLead(_ client: EtcdClient, elected: () -> Void) async throws {
        let keeper = try await client.keepLease(timeToLive: configuration.leaseTTL)
        candidacy.withLock { $0 = (keeper, nil) }
        do {
            let leader = try await client.leader(of: Keys.engineElection)
            logger.info("standing by", metadata: ["leader": "\(leader?.valueText ?? "none")"])
            let leadership = try await client.campaign(
                Keys.engineElection, value: configuration.name, under: keeper)
            if try await configuration.standsBack?(client) == true { throw LeadershipLost("an upgraded engine's turn") }
            logger.info(
                "leading", metadata: ["name": "\(configuration.name)", "token": "\(leadership.fencingToken)"])
            elected()
            counters.change { $0.elections += 1 }
            var configuration = configuration
            configuration.store = String(keeper.clusterID, radix: 16)
            let loop = LeaderLoop(
                client: client, leadership: leadership, configuration: configuration, counters: counters,
                logger: logger)
            candidacy.withLock { $0 = (keeper, loop) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    // Leaving this scope cancels the companion and waits for it.
                    async let _: Void? = self.companion?(Leading(loop: loop, client: client))
                    try await loop.run()
                }
                group.addTask { throw LeadershipLost("its lease: \(try await keeper.waitUntilLost())") }
                defer { group.cancelAll() }
                try await group.next()
            }
        } catch {
            // Log first, because resigning is slow while the store is unreachable.
            if let loss = error as? LeadershipLost { logger.warning("\(loss)") }
            await resign(keeper)
            throw error
        }
        await resign(keeper)
    }

    /// Ends the lease, and with it the candidacy, so that another need not wait for it to expire.
    private func resign(_ keeper: LeaseKeeper) async {
        candidacy.withLock { $0 = nil }
        // An overdue lease is revoked too: it may still live, and would block this engine's next candidacy.
        guard keeper.loss != .ended else { return }
        // Use a new task, because this one may be cancelled.
        await Task { try? await keeper.revoke(timeout: .seconds(2)) }.value
    }
}

/// Says why a leadership ended.
struct LeadershipLost: Error, CustomStringConvertible {
    let description: String

    init(_ what: String) { description = "the leadership is lost with \(what)" }
}

extension BackOff {
    /// The engine's pauses between attempts to reach the store.
    static let reachingStore = BackOff(first: .milliseconds(100), longest: .seconds(5))
}

extension EngineCounters {
    var metadata: Logger.Metadata {
        [
            "commits": "\(commits)", "failed-commits": "\(failedCommits)", "keys-written": "\(keysWritten)",
            "watch-events": "\(watchEvents)", "reads": "\(reads)", "plans": "\(plans)", "elections": "\(elections)",
            "rounds": "\(rounds)",
        ]
    }
}
