import MemberIdentity
import Replica
import Synchronization

/// How long the log's commands took to apply, by kind and success.
///
/// Commands are applied in batches without reading the clock, so each gets an equal share of its batch's time.
package final class ApplyHistograms: Sendable {
    private typealias Kind = CommandCounts.Kind
    private let failed = Kind.allCases.map { _ in DurationHistogram(firstBound: 100_000, boundCount: 20) }
    private let succeeded = Kind.allCases.map { _ in DurationHistogram(firstBound: 100_000, boundCount: 20) }

    package func observe(_ commands: CommandCounts, nanoseconds: Int64) {
        let total = commands.total
        guard total > 0 else { return }
        let share = nanoseconds / Int64(total)
        for kind in Kind.allCases {
            let (failures, successes) = (commands[kind, succeeded: false], commands[kind, succeeded: true])
            if failures > 0 { failed[kind.rawValue].observe(nanoseconds: share, count: failures) }
            if successes > 0 { succeeded[kind.rawValue].observe(nanoseconds: share, count: successes) }
        }
    }

    /// The histograms that are not empty, with etcd's labels.
    package var labelled: [([(String, String)], DurationHistogram)] {
        Kind.allCases.flatMap { kind in
            [("false", failed), ("true", succeeded)].compactMap { success, histograms in
                let histogram = histograms[kind.rawValue]
                guard histogram.current.buckets.contains(where: { $0 > 0 }) else { return nil }
                return ([("op", kind.etcdName), ("success", success), ("version", "v3")], histogram)
            }
        }
    }
}

/// `etcd_network_peer_round_trip_time_seconds`, by peer. It is separate from ``Metrics`` to avoid a reference cycle:
/// the transport holds this object, and ``Metrics`` holds the transport.
package final class RoundTrips: Sendable {
    private let histograms = Mutex<[MemberID: DurationHistogram]>([:])

    package func observe(_ member: MemberID, nanoseconds: Int64) {
        let histogram = histograms.withLock { histograms in
            let histogram = histograms[member] ?? DurationHistogram(firstBound: 100_000, boundCount: 16)
            histograms[member] = histogram
            return histogram
        }
        histogram.observe(nanoseconds: nanoseconds)
    }

    /// The histograms with etcd's labels.
    package var labelled: [([(String, String)], DurationHistogram)] {
        histograms.withLock { $0.map { ($0.key, $0.value) } }.sorted { $0.0.rawValue < $1.0.rawValue }
            .map { ([("To", $0.0.hexText)], $0.1) }
    }
}

extension CommandCounts.Kind {
    fileprivate var etcdName: String {
        switch self {
        case .put: "Put"
        case .deleteRange: "DeleteRange"
        case .transaction: "Txn"
        case .compact: "Compaction"
        case .leaseGrant: "LeaseGrant"
        case .leaseRevoke: "LeaseRevoke"
        case .leaseCheckpoint: "LeaseCheckpoint"
        case .alarm: "Alarm"
        }
    }
}
