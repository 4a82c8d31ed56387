import AgentAPI
import Foundation
import GRPC
import Glibc
import LocalNode
import RunModel
import Synchronization

/// # Telemetry: a node's feedback
///
/// ```
///   /proc, clocks ──▶ ProcessTree ─────▶ RunMeter ──▶ Sampler ──Change──▶ History ──▶ Feed ──▶ subscribers, by gRPC
///   "NAME VALUE" ──▶ MetricSocket ──▶ Receiver ──┘
/// ```
///
/// One thread, `feedback`, samples once a second while the node has runs or its HAProxy has servers, and less often
/// otherwise. The history is kept in memory and has a fixed limit. Nothing is written to the store, and no failure here
/// keeps a run from starting.
package final class Telemetry: AgentService {
    private static let tickMilliseconds: Int64 = 1_000
    /// The sampling interval of an idle node. It must stay below five seconds, because readers treat an older frame as
    /// stale.
    private static let idleTickMilliseconds: Int64 = 3_000

    private let context: NodeContext
    private let sockets: MetricSockets
    private let feed = Feed()
    /// A byte sent to one end wakes the thread at the other.
    private let bell: [CInt]
    private let isStopped = Atomic(false)

    package init(_ context: NodeContext) throws(AgentError) {
        self.context = context
        sockets = try MetricSockets(context.data)
        var ends: [CInt] = [-1, -1]
        let kind = CInt(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, kind, 0, &ends) == 0 else { throw AgentError(cannot: "make", "a pair of sockets") }
        bell = ends
        context.onFirstRun { [weak self] in self?.wake() }
    }

    deinit { for end in bell { close(end) } }

    package var methods: [RPCMethod] { [RPCMethod(path: AgentMethod.feedback, serverStreaming: true)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { FeedbackService(feed, context) }

    package func amend(_ run: inout PreparedRun) {
        do {
            let socket = try sockets.expect(run.key, until: uptimeMilliseconds() + 60_000)
            wake()
            // A container mounts the socket's directory at a short path.
            run.variables["MEGAM_METRICS"] = run.component.kind == .container ? socket.path : try socket.makeShortPath()
        } catch {
            context.logger.warning("a run cannot report metrics", metadata: ["error": "\(error)"])
        }
    }

    package func run() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let thread = Thread { [self] in
                    // `Thread.name` is lost if it is set before `start()` has returned.
                    try? FileHandle(forWritingAtPath: "/proc/thread-self/comm")?.write(
                        contentsOf: Data("feedback".utf8))
                    sampleUntilStopped()
                    continuation.resume()
                }
                thread.start()
            }
        } onCancel: {
            isStopped.store(true, ordering: .sequentiallyConsistent)
            wake()
        }
        feed.close()
    }

    private func wake() { _ = write(bell[1], "!", 1) }

    private static func nextTick(of sampler: Sampler) -> Int64 {
        sampler.sampledAt.map { $0 + (sampler.hasWork ? tickMilliseconds : idleTickMilliseconds) } ?? 0
    }

    private func sampleUntilStopped() {
        var sampler = Sampler(context, sockets: sockets)
        var receiver = Receiver(sockets, logger: context.logger)
        var hasReports = false
        var rings = [UInt8](repeating: 0, count: 256)
        while !isStopped.load(ordering: .sequentiallyConsistent) {
            let now = uptimeMilliseconds()
            let isDue = now >= Self.nextTick(of: sampler)
            if hasReports || receiver.pausesUntil.map({ isDue || now >= $0 }) == true { receiver.receive(at: now) }
            if isDue, let change = sampler.tick(at: now) { feed.publish(change) }

            let deadlines = [Self.nextTick(of: sampler), sockets.expire(at: now), receiver.pausesUntil]
            let timeout = deadlines.compactMap { $0 }.min().map { max(0, $0 - uptimeMilliseconds()) } ?? -1
            var watched = [bell[0], receiver.pausesUntil == nil ? sockets.poller : -1].map {
                pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
            }
            poll(&watched, 2, CInt(timeout))
            if watched[0].revents != 0 { _ = read(bell[0], &rings, rings.count) }
            hasReports = watched[1].revents != 0
        }
    }
}

/// The history goes by this clock, because nobody can set it.
func uptimeMilliseconds() -> Int64 { BootTime.now.nanoseconds / 1_000_000 }
