import NIOPosix
import Synchronization

#if canImport(Glibc)
    import Glibc
#endif

/// A stage that works in turns. Each turn handles all events that arrived since the previous turn.
protocol TurnWorker: AnyObject {
    associatedtype Event: Sendable

    /// Runs one turn. Any thread may run it, but two turns never overlap.
    /// - Parameter events: the events in order; empty if only time has passed. The worker may consume them.
    /// - Returns: the deadline for the next turn, in nanoseconds of the monotonic clock; nil to stop.
    func turn(_ events: inout [Event]) -> Int64?

    /// Whether a turn with these events may take so long that no event loop should do it.
    func isLong(_ events: [Event]) -> Bool
}

extension TurnWorker {
    func isLong(_ events: [Event]) -> Bool { false }
}

/// A turn that an event loop runs for a stage.
struct BorrowedTurn: Equatable {
    /// Counts the stage's borrowed turns.
    let number: UInt64
    /// The bit pattern of the loop's `ObjectIdentifier`.
    let loop: Int
}

/// A worker and its mailbox.
///
/// The worker has a thread of its own. While the worker is idle another thread may run its turn, because waking a
/// thread takes longer than most turns.
///
/// | call | the turn runs |
/// | --- | --- |
/// | ``enqueue(_:)`` | on the worker's thread |
/// | ``runOrEnqueue(_:)`` | on the caller's thread, now |
/// | ``claim()``, any number of `enqueue`, ``runClaimed()`` | on the caller's thread, at the end |
///
/// The worker's thread takes over if the worker is busy, or if the caller is an event loop and the turn may be long.
///
/// `@unchecked Sendable`: only the thread that holds `turn` touches `worker`, `events` and the two times, and the
/// pointer never changes after `init`. The caller of `run` hands the worker over and leaves it alone until `run`
/// returns.
final class StageWorker<Worker: TurnWorker>: @unchecked Sendable {
    private let mailbox = Mailbox<Worker.Event>()
    private let turn: UnsafeMutablePointer<pthread_mutex_t>
    private var worker: Worker?
    private var events: [Worker.Event] = []
    /// When the next turn is due; nil once the worker has stopped.
    private var due: Int64?
    /// The time until which the worker's thread sleeps unless it is woken.
    private var sleepsUntil: Int64 = 0
    private let borrowedTurns = Atomic<UInt64>(0)
    /// See ``BorrowedTurn/loop``; 0 while no event loop runs a turn.
    private let borrower = Atomic<Int>(0)

    init() {
        turn = .allocate(capacity: 1)
        pthread_mutex_init(turn, nil)
    }

    deinit {
        pthread_mutex_destroy(turn)
        turn.deallocate()
    }

    /// Queues an event for the worker. Any thread may call this, and each thread's events keep their order.
    func enqueue(_ event: Worker.Event) { mailbox.enqueue(event) }

    /// Whether events wait for the next turn.
    var hasMail: Bool { !mailbox.isEmpty }

    /// Whether this thread is between ``claim()`` and ``runClaimed()``.
    var isClaimedByCaller: Bool { mailbox.isClaimedByCaller }

    /// The turn that an event loop is running now, if any. Any thread may ask.
    var borrowedTurn: BorrowedTurn? {
        let loop = borrower.load(ordering: .acquiring)
        return loop == 0 ? nil : BorrowedTurn(number: borrowedTurns.load(ordering: .relaxed), loop: loop)
    }

    /// Removes and returns the waiting events, for tests.
    func drainMail() -> [Worker.Event] {
        var mail: [Worker.Event] = []
        mailbox.waitAndDrain(into: &mail, deadline: 0)
        return mail
    }

    /// Makes the calling thread the worker's thread, and returns when the worker has stopped.
    func run(_ worker: Worker) {
        pthread_mutex_lock(turn)
        self.worker = worker
        due = 0
        while let next = due {
            sleepsUntil = next
            pthread_mutex_unlock(turn)
            mailbox.wait(until: next)
            pthread_mutex_lock(turn)
            runTurn()
        }
        self.worker = nil
        pthread_mutex_unlock(turn)
    }

    /// Queues an event, and runs the turn on the calling thread if the worker is idle.
    func runOrEnqueue(_ event: consuming Worker.Event) {
        mailbox.enqueueQuietly(consume event)
        guard pthread_mutex_trylock(turn) == 0 else { return mailbox.wakeReader() }
        let isDone = runTurn()
        endTurn()
        if !isDone { mailbox.wakeReader() }
    }

    /// Promises a call of ``runClaimed()``. Until then, events from the calling thread do not wake the worker's thread.
    func claim() { mailbox.claim() }

    /// Runs the waiting events on the calling thread if the worker is idle, and ends the claim.
    func runClaimed() {
        if hasMail, pthread_mutex_trylock(turn) == 0 {
            // A turn often causes one more event, such as a new commit index for the log.
            if runTurn(), hasMail { runTurn() }
            endTurn()
        }
        mailbox.endClaim()
        mailbox.wakeReader()
    }

    /// Gives an event to the worker's thread even during a claim, so that the caller can wait for the result.
    func enqueueAndWake(_ event: Worker.Event) {
        mailbox.enqueueQuietly(event)
        mailbox.wakeReader()
    }

    /// Calls `question` with the worker if it is idle; returns nil if it is busy.
    @discardableResult
    func withIdleWorker<Answer>(_ question: (Worker) -> Answer?) -> Answer? {
        guard pthread_mutex_trylock(turn) == 0 else { return nil }
        defer { pthread_mutex_unlock(turn) }
        return worker.flatMap(question)
    }

    /// Runs a turn with the waiting events. The caller holds `turn`.
    /// - Returns: false if no turn ran, because the worker is not running or the turn is too long for an event loop.
    @discardableResult
    private func runTurn() -> Bool {
        guard due != nil, let worker else { return false }
        mailbox.drain(into: &events)
        if let loop = MultiThreadedEventLoopGroup.currentEventLoop {
            guard !worker.isLong(events) else {
                mailbox.giveBack(&events)
                return false
            }
            borrowedTurns.store(borrowedTurns.load(ordering: .relaxed) &+ 1, ordering: .relaxed)
            borrower.store(Int(bitPattern: ObjectIdentifier(loop)), ordering: .releasing)
        }
        due = worker.turn(&events)
        borrower.store(0, ordering: .relaxed)
        events.removeAll(keepingCapacity: events.capacity <= 4096)
        return true
    }

    private func endTurn() {
        let wakes = worker != nil && (due ?? 0) < sleepsUntil
        pthread_mutex_unlock(turn)
        if wakes { mailbox.wakeReader(always: true) }
    }
}
