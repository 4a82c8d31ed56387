import Glibc

/// A counting semaphore whose timeouts run on `CLOCK_MONOTONIC`. It starts at zero.
///
/// It is `Sendable` because `count` is read and written only under `mutex`, and the two pointers never change.
package final class MonotonicSemaphore: @unchecked Sendable {
    private let mutex = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
    private let condition = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
    private var count = 0

    package init() {
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        pthread_cond_init(condition, &attributes)
        pthread_condattr_destroy(&attributes)
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    /// Lets one present or later wait return.
    package func signal() {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        count += 1
        pthread_cond_signal(condition)
    }

    /// Blocks the thread until it can take a signal.
    package func wait() {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        while count == 0 { pthread_cond_wait(condition, mutex) }
        count -= 1
    }

    /// Blocks the thread until it can take a signal, or until `limit` has passed.
    ///
    /// - Returns: whether it has taken a signal.
    @discardableResult
    package func wait(atMost limit: Duration) -> Bool {
        var deadline = Self.deadline(after: limit)
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        while count == 0, pthread_cond_timedwait(condition, mutex, &deadline) == 0 {}
        guard count > 0 else { return false }
        count -= 1
        return true
    }

    private static func deadline(after limit: Duration) -> timespec {
        var now = timespec()
        clock_gettime(CLOCK_MONOTONIC, &now)
        let end = (Duration.seconds(now.tv_sec) + .nanoseconds(now.tv_nsec) + max(limit, .zero)).components
        return timespec(tv_sec: Int(end.seconds), tv_nsec: Int(end.attoseconds / 1_000_000_000))
    }
}
