import Synchronization

/// Counts the bytes that one thread has passed to another and that are not processed yet, so that the sender can pause while
/// there are too many.
public final class Backlog: Sendable {
    private let limit: Int
    private let eased: @Sendable () -> Void
    private let waiting = Atomic(0)

    /// - Parameters:
    ///   - limit: the bytes that may wait.
    ///   - eased: called when no more than that waits again, on the thread that took some.
    public init(limit: Int, eased: @escaping @Sendable () -> Void) {
        self.limit = limit
        self.eased = eased
    }

    public var bytes: Int { waiting.load(ordering: .relaxed) }
    public var isFull: Bool { bytes > limit }

    /// Counts `bytes` as waiting until the returned load is released.
    public func carry(_ bytes: Int) -> Load {
        waiting.add(bytes, ordering: .relaxed)
        return Load(self, bytes)
    }

    /// A token that travels with the counted bytes, and subtracts them in its `deinit`. So a paused sender resumes whether
    /// the bytes are processed or dropped.
    public final class Load: Sendable {
        private let backlog: Backlog
        private let bytes: Int

        fileprivate init(_ backlog: Backlog, _ bytes: Int) {
            self.backlog = backlog
            self.bytes = bytes
        }

        deinit {
            let (old, new) = backlog.waiting.subtract(bytes, ordering: .relaxed)
            if old > backlog.limit, new <= backlog.limit { backlog.eased() }
        }
    }
}
