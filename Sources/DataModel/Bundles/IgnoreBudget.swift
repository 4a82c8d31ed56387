import Synchronization

/// Bounds the work of matching paths against `.dockerignore` files. Several files may share one budget.
package final class IgnoreBudget: Sendable {
    private let stepsLeft: Mutex<Int>

    /// - Parameter steps: a step is about one comparison of two bytes.
    package init(steps: Int) { stepsLeft = Mutex(steps) }

    func spend(_ steps: Int) throws {
        let isCovered = stepsLeft.withLock { left in
            left -= steps
            return left >= 0
        }
        guard isCovered else { throw BundleError("the patterns of .dockerignore take too long; use fewer") }
    }
}
