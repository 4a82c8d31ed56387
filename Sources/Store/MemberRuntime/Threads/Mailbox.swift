#if canImport(Glibc)
    import Glibc
#endif

/// A queue whose reader takes all waiting elements at once, so that batches form while the reader is busy. Any thread
/// may enqueue, and each thread's elements keep their order.
///
/// `@unchecked Sendable`: the variables are only touched between lock and unlock of `mutex`, and the pointers
/// themselves never change after `init`.
final class Mailbox<Element: Sendable>: @unchecked Sendable {
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let condition: UnsafeMutablePointer<pthread_cond_t>
    private var waiting: [Element] = []
    private var isReaderWaiting = false
    private var isReaderReminded = false
    private var claimant = pthread_t()
    private var claimDepth = 0

    init() {
        mutex = .allocate(capacity: 1)
        condition = .allocate(capacity: 1)
        pthread_mutex_init(mutex, nil)
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        // Deadlines are on the monotonic clock: a step of the wall clock must not delay a tick.
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(condition, &attributes)
        pthread_condattr_destroy(&attributes)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    func enqueue(_ element: Element) {
        pthread_mutex_lock(mutex)
        waiting.append(element)
        let wake = isReaderWaiting && !isCallersClaim
        pthread_mutex_unlock(mutex)
        if wake { pthread_cond_signal(condition) }
    }

    /// Adds an element without waking the reader. The caller must drain the mailbox or wake the reader.
    func enqueueQuietly(_ element: consuming Element) {
        pthread_mutex_lock(mutex)
        waiting.append(element)
        pthread_mutex_unlock(mutex)
    }

    /// Stops elements from the calling thread from waking the reader, until the matching ``endClaim()``. Claims nest.
    /// Does nothing while another thread has a claim.
    func claim() {
        withLock {
            guard claimDepth == 0 || isCallersClaim else { return }
            claimant = pthread_self()
            claimDepth += 1
        }
    }

    /// Ends the caller's innermost claim. The caller then wakes the reader for the elements that are left.
    func endClaim() { withLock { if isCallersClaim { claimDepth -= 1 } } }

    var isClaimedByCaller: Bool { withLock { isCallersClaim } }

    /// The caller holds the lock.
    private var isCallersClaim: Bool { claimDepth > 0 && pthread_equal(claimant, pthread_self()) != 0 }

    /// Wakes the reader if elements wait. With `always`, its current or next ``wait(until:)`` returns in any case.
    func wakeReader(always: Bool = false) {
        pthread_mutex_lock(mutex)
        let wake = isReaderWaiting && (always || !waiting.isEmpty)
        if always { isReaderReminded = true }
        pthread_mutex_unlock(mutex)
        if wake { pthread_cond_signal(condition) }
    }

    /// Waits until an element arrives, the deadline passes or `wakeReader(always: true)` is called.
    func wait(until deadline: Int64) {
        withLock {
            while waiting.isEmpty, !isReaderReminded, deadline > 0, waitForSignal(until: deadline) {}
            isReaderReminded = false
        }
    }

    /// Moves all waiting elements into `batch`, without blocking.
    /// - Parameter batch: must be empty.
    func drain(into batch: inout [Element]) { withLock { swap(&batch, &waiting) } }

    /// Puts drained elements back at the front of the queue.
    func giveBack(_ batch: inout [Element]) {
        withLock {
            batch.append(contentsOf: waiting)
            swap(&batch, &waiting)
        }
        batch.removeAll()
    }

    var isEmpty: Bool { withLock { waiting.isEmpty } }

    /// Waits for an element or the deadline, then moves all waiting elements into `batch`.
    /// - Parameter deadline: nanoseconds on the monotonic clock; nil waits without end.
    /// - Postcondition: `batch` is empty if nothing arrived before the deadline.
    func waitAndDrain(into batch: inout [Element], deadline: Int64?) {
        batch.removeAll(keepingCapacity: true)
        withLock {
            while waiting.isEmpty, waitForSignal(until: deadline) {}
            swap(&batch, &waiting)
        }
    }

    @inline(__always)
    private func withLock<Result>(_ body: () -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body()
    }

    /// Returns false when the deadline has passed. The caller holds the lock.
    private func waitForSignal(until deadline: Int64?) -> Bool {
        isReaderWaiting = true
        defer { isReaderWaiting = false }
        guard let deadline else { return pthread_cond_wait(condition, mutex) == 0 }
        var time = timespec(tv_sec: Int(deadline / 1_000_000_000), tv_nsec: Int(deadline % 1_000_000_000))
        return pthread_cond_timedwait(condition, mutex, &time) != ETIMEDOUT
    }
}

/// Nanoseconds of the monotonic clock.
package func monotonicNanoseconds() -> Int64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
}
