import CGuard

/// The held lock of a run's directory. It unlocks when the value is destroyed.
struct RunLock: ~Copyable, Sendable {
    private let file: Descriptor

    /// Takes over a descriptor that holds the lock.
    init(_ file: consuming Descriptor) {
        self.file = file
    }

    deinit {
        // Closing is not enough: another thread that starts a process may have a copy of the descriptor for a moment.
        if !isHandedOver { _ = cguard_unlock(file.number) }
    }

    /// The descriptor for a guard to inherit.
    var number: CInt { file.number }

    /// Whether a guard has inherited the lock, which then stays held while that guard lives.
    var isHandedOver = false
}
