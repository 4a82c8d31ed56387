import Logging
import Retry
import Synchronization
import Waiting

/// Keeps a program up to date with some keys, as an informer of Kubernetes does.
///
/// ```
///   read at one revision ──▶ watch from the next ──▶ events
///     ▲          ▲                  │
///     │          └── a compaction, a restore, or `readAgain`
///     └── a growing pause ◀── a failure
/// ```
///
/// The caller's closures run one at a time, and a watch waits while they work. Each may throw a ``Signal``.
package final class StoreFollower: Sendable {
    package enum Signal: Error {
        /// Ends the watches, and starts with a new read.
        case readAgain
        /// Makes the follower return.
        case stop
    }

    private enum News: Sendable {
        /// The next update of the watch at this index; nil at its end.
        case update(Int, WatchUpdate?)
        case settled
        case companionEnded
    }

    /// Watches that have lasted this long count as a success. One that the store refuses at once must not reset the pauses.
    private static let settlingTime = Duration.seconds(2)
    /// An election or a member's restart is over sooner, and is not worth a warning.
    private static let quietTime = Duration.seconds(10)

    private let client: EtcdClient
    private let subject: String
    private let logger: Logger?
    private let pauses: BackOff
    private let pageSize: Int
    private let watches = Mutex<[Watch]>([])

    /// - Parameters:
    ///   - subject: completes "cannot follow" in the log.
    ///   - logger: nil for a caller that reports failures itself.
    package init(
        _ client: EtcdClient, of subject: String, logger: Logger?, longestPause: Duration = .seconds(5),
        pageSize: Int = 1_000
    ) {
        self.client = client
        self.subject = subject
        self.logger = logger
        self.pageSize = pageSize
        pauses = BackOff(first: .milliseconds(100), longest: longestPause)
    }

    /// Asks how far the watches have come. The question may get lost, so ask again if no progress follows.
    package func requestProgress() { for watch in watches.withLock({ $0 }) { watch.requestProgress() } }

    /// Follows until a closure throws ``Signal/stop``.
    ///
    /// - Parameters:
    ///   - read: replaces the caller's state by what it reads, and returns the ranges to watch.
    ///   - events: gets the changes of each range in order. Changes of different ranges have no order.
    ///   - progress: the watch has delivered everything up to this revision.
    ///   - companion: runs while the watches do. Its end is theirs, and its error counts as a failure.
    ///   - failure: gets each error of the store or of a closure. It throws to give up, and returns to try again.
    /// - Throws: `CancellationError`, and what `failure` throws.
    package func run(
        isolation: isolated (any Actor)? = #isolation,
        read: (StoreRead) async throws -> [KeyRange],
        events: ([WatchEvent]) async throws -> Void,
        progress: (Int64) -> Void = { _ in },
        companion: (@Sendable () async throws -> Void)? = nil,
        failure: (any Error) async throws -> Void = { _ in }
    ) async throws {
        var pauses = pauses
        var failingSince: ContinuousClock.Instant?
        var hasWarned = false
        while true {
            let start = ContinuousClock.now
            do {
                let reading = StoreRead(client, pageSize: pageSize)
                let ranges = try await read(reading)
                try await watch(ranges, after: reading.revision, events, progress, companion) {
                    if hasWarned { logger?.info("follows \(subject) again") }
                    pauses.reset()
                    failingSince = nil
                    hasWarned = false
                }
            } catch Signal.stop {
                return
            } catch Signal.readAgain {
            } catch let error as EtcdError where error.reason == .compacted {
            } catch {
                try Task.checkCancellation()
                do { try await failure(error) } catch Signal.stop { return }
                let since = failingSince ?? .now
                failingSince = since
                let warns =
                    !hasWarned && (.now - since >= Self.quietTime || (error as? EtcdError)?.isAccessRefused == true)
                logger?.log(
                    level: warns ? .warning : .debug, "cannot follow \(subject); trying again",
                    metadata: ["reason": "\(error)"])
                hasWarned = hasWarned || warns
                try await pauses.sleep()
            }
            // Reads that keep being outdated at once must not flood the store.
            try await Task.sleep(until: start + pauses.first, clock: .continuous)
        }
    }

    /// Returns when a watch has ended, as after a compaction or a restore.
    private func watch(
        _ ranges: [KeyRange], after revision: Int64, isolation: isolated (any Actor)? = #isolation,
        _ events: ([WatchEvent]) async throws -> Void, _ progress: (Int64) -> Void,
        _ companion: (@Sendable () async throws -> Void)?, whenSettled: () -> Void
    ) async throws {
        let open = ranges.map { client.watch($0, from: revision + 1) }
        watches.withLock { $0 = open }
        defer { for watch in watches.withLock({ exchange(&$0, with: []) }) { watch.cancel() } }
        try await withThrowingTaskGroup(of: News.self) { group in
            defer { group.cancelAll() }
            for index in open.indices { group.addTask { try await Self.next(of: open[index], at: index) } }
            group.addTask { try await Self.settle() }
            if let companion {
                group.addTask {
                    try await companion()
                    return .companionEnded
                }
            }
            while let news = try await group.next() {
                switch news {
                case .settled: whenSettled()
                case .companionEnded, .update(_, nil): return
                case .update(_, .compacted(let revision)?):
                    logger?.info(
                        "the history of \(subject) was compacted; reading again", metadata: ["revision": "\(revision)"])
                    return
                case .update(let index, let update?):
                    if case .events(let changes) = update { try await events(changes) }
                    if case .progress(let revision) = update { progress(revision) }
                    group.addTask { try await Self.next(of: open[index], at: index) }
                }
            }
        }
    }

    private static func next(of watch: Watch, at index: Int) async throws -> News {
        var updates = watch.makeAsyncIterator()
        return .update(index, try await updates.next())
    }

    private static func settle() async throws -> News {
        try await Task.sleep(for: settlingTime)
        return .settled
    }
}
