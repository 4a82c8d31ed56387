import Glibc
import Raft
import Storage
import Synchronization

/// Collects the news for a transfer from other threads. The transfer polls it, so that the stages wake no thread.
final class CatchUpInbox: Sendable {
    struct News {
        var entries: [Entry] = []
        var entriesWeight = 0
        var status: RaftStatus?
        var rejectedIndex = LogIndex.zero
        /// How an attempt to send the snapshot has ended.
        var delivery: Result<Void, any Error>?
    }

    /// The most memory that entries may take while they wait for the spool.
    static let maxWaitingBytes = 64 << 20

    private let state = Mutex<(news: News, ending: TransferError?)>((News(), nil))
    private let threadDone = Atomic(false)

    var isOpen: Bool { state.withLock { $0.ending == nil } }

    /// Whether the transfer's thread can be joined without waiting.
    var isThreadDone: Bool { threadDone.load(ordering: .acquiring) }

    func markThreadDone() { threadDone.store(true, ordering: .releasing) }

    func post(_ change: @Sendable (inout News) -> Void) { state.withLock { if $0.ending == nil { change(&$0.news) } } }

    func add(_ entries: [Entry]) {
        if state.withLock({ $0.news.entriesWeight > Self.maxWaitingBytes }) { close(.slowSpool) }
        post {
            $0.entries += entries
            $0.entriesWeight += EntrySpool.weight(of: entries)
        }
    }

    /// Drops all news and accepts no more. The first reason stays.
    func close(_ reason: TransferError) { state.withLock { $0 = (News(), $0.ending ?? reason) } }

    /// Returns the news since the last call, or throws the reason for which the inbox was closed.
    func drain() throws -> News {
        try state.withLock { state in
            if let ending = state.ending { throw ending }
            defer { state.news = News() }
            return state.news
        }
    }

    /// Blocks the calling thread until `deadline`, or throws soon after the inbox is closed.
    func sleep(until deadline: Instant) throws {
        while true {
            if let ending = state.withLock({ $0.ending }) { throw ending }
            let rest = min(deadline - .now, .milliseconds(50))
            if rest <= .zero { return }
            usleep(UInt32(rest / .microseconds(1)) + 1)
        }
    }
}
