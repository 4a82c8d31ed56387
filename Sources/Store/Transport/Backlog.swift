import Synchronization

/// Bytes that go from one thread to another and have not been taken: counted, so that who sends can stop while there are too many.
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

    /// Counts what goes along with the load as waiting until the load is let go.
    public func carry(_ bytes: Int) -> Load {
        waiting.add(bytes, ordering: .relaxed)
        return Load(self, bytes)
    }

    /// Goes along with the bytes until they are taken. However they end, it ends with them, so that every pause does.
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
