import Replica
import Transport

/// Counts the bytes of watch events on their way to one event loop. Past a limit the loop's watches fall behind and
/// later catch up from the history, so that a slow loop cannot fill the memory.
struct LoopTraffic: Sendable {
    /// Above this many bytes no watch catches up.
    private static let congested = 16 << 20
    /// Above this many bytes the loop's watches get no live events.
    private static let overloaded = 64 << 20

    private let backlog: Backlog

    /// - Parameter mailbox: gets an event when the congestion ends.
    init(_ mailbox: StageWorker<ApplyDriver>) {
        backlog = Backlog(limit: LoopTraffic.congested) { mailbox.enqueue(.trafficEased) }
    }

    var isCongested: Bool { backlog.isFull }
    var isOverloaded: Bool { backlog.bytes > LoopTraffic.overloaded }

    /// Counts `count` bytes until the loop releases the returned load.
    func carry(_ count: Int) -> Backlog.Load { backlog.carry(count) }
}
