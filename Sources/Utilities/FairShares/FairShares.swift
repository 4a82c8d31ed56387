import Synchronization

/// # FairShares: a bounded pool that no holder can use up
///
/// A holder gets another slot only while it has fewer than are free. So one holder gets half of the pool, and the next
/// one half of the rest. docs/contributing/decisions/isolation.md gives the reasons.
package final class Shares: Sendable {
    /// A slot. It is free again when the last reference to it is gone.
    package final class Slot: Sendable {
        private let shares: Shares
        private let holder: String

        fileprivate init(of shares: Shares, holder: String) {
            self.shares = shares
            self.holder = holder
        }

        deinit { shares.giveBack(from: holder) }

        /// Keeps the slot up to this point, as in `defer { slot.hold() }`.
        package func hold() { withExtendedLifetime(self) {} }
    }

    private struct Counts {
        var byHolder: [String: Int] = [:]
        var total = 0
    }

    private let each: Int
    private let assured: Int
    private let counts = Mutex(Counts())

    /// - Parameters:
    ///   - each: the most slots of a holder that is alone. The pool has twice as many.
    ///   - assured: a holder gets this many even from an empty pool. Give 0 unless the number of holders is bounded.
    package init(each: Int, assured: Int) {
        self.each = each
        self.assured = assured
    }

    /// Returns nil if the holder has its share.
    package func take(for holder: String) -> Slot? {
        let isTaken = counts.withLock { counts in
            let held = counts.byHolder[holder, default: 0]
            guard held < assured || Self.allows(held, of: counts.total, in: 2 * each) else { return false }
            counts.byHolder[holder] = held + 1
            counts.total += 1
            return true
        }
        return isTaken ? Slot(of: self, holder: holder) : nil
    }

    /// The rule, for a pool whose owner counts: whether a holder of `held` among all `taken` slots gets one more.
    package static func allows(_ held: Int, of taken: Int, in capacity: Int) -> Bool { held < capacity - taken }

    private func giveBack(from holder: String) {
        counts.withLock { counts in
            let rest = counts.byHolder[holder, default: 1] - 1
            counts.byHolder[holder] = rest == 0 ? nil : rest
            counts.total -= 1
        }
    }
}
