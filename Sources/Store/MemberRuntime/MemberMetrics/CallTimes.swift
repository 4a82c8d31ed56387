import GRPC
import Logging
import Synchronization

/// Measures how long a member's calls take, by gRPC or JSON, and logs the slow ones.
package final class CallTimes: Sendable {
    /// `etcd_server_range_duration_seconds`, of the calls that have succeeded and of the others.
    package let ranges = DurationHistogram(firstBound: 100_000, boundCount: 20)
    package let failedRanges = DurationHistogram(firstBound: 100_000, boundCount: 20)
    /// `grpc_server_handling_seconds`, by the method's index; empty unless all calls are timed.
    package let handling: [DurationHistogram]

    /// The default buckets of Prometheus, which etcd's gRPC library keeps.
    private static let handlingBounds = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000].map {
        (milliseconds: Int64) in milliseconds * 1_000_000
    }

    private let paths: [String]
    private let rangeIndex: Int?
    private let slowNanoseconds: Int64
    /// Locks, elections and streams wait by design.
    private let isLogged: [Bool]
    private let warning: Mutex<SlowApplyWarning>
    private let logger: Logger

    /// - Parameter slowNanoseconds: 0 to log nothing.
    package init(of methods: [RPCMethod], timesAll: Bool, slowNanoseconds: Int64, logger: Logger) {
        paths = methods.map(\.path)
        rangeIndex = paths.firstIndex(of: "/etcdserverpb.KV/Range")
        handling = timesAll ? methods.map { _ in DurationHistogram(bounds: Self.handlingBounds) } : []
        self.slowNanoseconds = slowNanoseconds > 0 ? slowNanoseconds : .max
        isLogged = paths.map { path in
            ["/etcdserverpb.KV/", "/etcdserverpb.Lease/"].contains(where: path.hasPrefix)
                && !["KeepAlive", "Stream"].contains(where: path.hasSuffix)
        }
        warning = Mutex(SlowApplyWarning(limitNanoseconds: slowNanoseconds))
        self.logger = logger
    }

    package func observe(_ method: Int, _ code: GRPCStatus.Code, nanoseconds: Int64) {
        if method == rangeIndex { (code == .ok ? ranges : failedRanges).observe(nanoseconds: nanoseconds) }
        if method < handling.count { handling[method].observe(nanoseconds: nanoseconds) }
        if nanoseconds > slowNanoseconds, isLogged[method] { warn(of: method, nanoseconds: nanoseconds) }
    }

    private func warn(of method: Int, nanoseconds: Int64) {
        let end = monotonicNanoseconds()
        guard warning.withLock({ $0.isDue(start: end - nanoseconds, end: end) }) else { return }
        logger.warning(
            "request took too long", metadata: ["method": "\(paths[method])", "took": "\(nanoseconds / 1000)µs"])
    }
}
