import GRPC
import Replica
import Synchronization
import Transport

/// Counters that the threads bump and `/metrics` prints, under etcd's names.
package final class Metrics: Sendable {
    /// `etcd_disk_wal_fsync_duration_seconds`: one observation per synced write of the log.
    package let logSyncs = DurationHistogram()
    /// `etcd_disk_wal_write_duration_seconds`: the same writes without their syncs.
    package let logWrites = DurationHistogram()
    /// `etcd_debugging_snap_save_total_duration_seconds`: one observation per flush of the state, after which the log
    /// can be cut.
    package let stateFlushes = DurationHistogram()
    /// `etcd_disk_backend_commit_duration_seconds`: one observation per batch written to the state. Flushes run in the
    /// background, so a batch waits only when the disk falls behind.
    package let stateCommits = DurationHistogram()
    /// `etcd_disk_backend_defrag_duration_seconds`: one observation per `Defragment`, from 100 ms up.
    package let defragmentations = DurationHistogram(firstBound: 100_000_000, boundCount: 13)
    package let isDefragmenting = Atomic<Bool>(false)
    /// `etcd_mvcc_hash_duration_seconds` and `etcd_mvcc_hash_rev_duration_seconds`: those of `Hash` and of `HashKV`,
    /// from 10 ms up.
    package let hashes = DurationHistogram(firstBound: 10_000_000, boundCount: 15)
    package let revisionHashes = DurationHistogram(firstBound: 10_000_000, boundCount: 15)
    /// The bytes written to the log since the start.
    package let logBytes = Atomic<UInt64>(0)
    /// A snapshot from the leader is taking the state's place.
    package let isInstalling = Atomic<Bool>(false)
    /// Batches of linearizable reads that no leader confirmed in time.
    package let unconfirmedReads = Atomic<UInt64>(0)
    /// Heartbeats that left later than two intervals after the ones before.
    package let lateHeartbeats = Atomic<UInt64>(0)
    /// `etcd_server_apply_duration_seconds`: one observation per command of the log.
    package let applies = ApplyHistograms()
    package let watchers = Atomic<Int>(0)
    package let watchStreams = Atomic<Int>(0)
    package let eventsDelivered = Atomic<UInt64>(0)
    package let proposalsFailed = Atomic<UInt64>(0)
    package let proposalsPending = Atomic<Int>(0)
    package let healthSuccesses = Atomic<UInt64>(0)
    package let healthFailures = Atomic<UInt64>(0)
    package let leasesRenewed = Atomic<UInt64>(0)
    package let leasesExpired = Atomic<UInt64>(0)
    /// The learners that became voters while this member led.
    package let promotions = Atomic<Int>(0)
    package let reads = Atomic<UInt64>(0)
    /// The number of batches that took longer than ``slowApplyNanoseconds`` to apply.
    package let slowApplies = Atomic<UInt64>(0)

    /// The totals of the commands that this member has applied.
    private let applied = Mutex(AppliedCounts())
    /// The counters that the gRPC server and the transport keep themselves.
    private let sources = Mutex<(calls: [CallCounters], peers: (@Sendable () -> [MemberID: PeerStatistics])?)>(
        ([], nil))

    /// nil in a proxy.
    package let callTimes = Mutex<CallTimes?>(nil)
    package let roundTrips = RoundTrips()
    package let store = StoreMetrics()
    package let corruption = CorruptionMetrics()
    package let logins = LoginMetrics()
    package let snapshots = SnapshotMetrics()
    /// Reads the figures of the listeners that speak TLS.
    package let secureListeners = Mutex<@Sendable () -> [SecureListenerFigures]>({ [] })
    /// Adds the figures that are kept outside the member, such as those of self-repair.
    package let addition = Mutex<(@Sendable (inout MetricsPage) -> Void)?>(nil)

    /// etcd warns of an entry that takes longer to apply.
    package static let slowApplyNanoseconds: Int64 = 100_000_000

    package init() {}

    /// Names the counters of the event loops' calls.
    package func setSource(calls: [CallCounters]) { sources.withLock { $0.calls = calls } }

    /// Names the function that reads the transport's statistics.
    package func setSource(peers: @escaping @Sendable () -> [MemberID: PeerStatistics]) {
        sources.withLock { $0.peers = peers }
    }

    /// Records one applied batch and its duration.
    package func recordApplied(_ counts: AppliedCounts, nanoseconds: Int64) {
        applies.observe(counts.commands, nanoseconds: nanoseconds)
        if nanoseconds > Metrics.slowApplyNanoseconds { slowApplies.add(1, ordering: .relaxed) }
    }

    /// Adds to the totals of puts, deletions and other commands.
    package func count(_ counts: AppliedCounts) { applied.withLock { $0.add(counts) } }

    package var appliedCounts: AppliedCounts { applied.withLock { $0 } }
    package var calls: [CallCounters] { sources.withLock { $0.calls } }
    package var peers: [(MemberID, PeerStatistics)] {
        let read = sources.withLock { $0.peers }
        return (read?() ?? [:]).sorted { $0.key.rawValue < $1.key.rawValue }
    }
}
