/// Pauses between attempts that double from `first` up to `longest`.
///
/// A retry loop calls ``next()`` and ``reset()``. A caller that counts its failures itself calls ``pause(afterDoublings:)``.
public struct BackOff: Hashable, Sendable {
    /// The pause after the first failure.
    public let first: Duration
    /// The limit of all pauses, including the first.
    public let longest: Duration
    private var doublings = 0

    /// Starts at the pause `first`.
    public init(first: Duration, longest: Duration) {
        self.first = first
        self.longest = longest
    }

    /// Starts at the lower bound and ends at the upper bound.
    public init(_ limits: ClosedRange<Duration>) { self.init(first: limits.lowerBound, longest: limits.upperBound) }

    /// Returns `first` doubled `count` times, at most `longest`. No count overflows, and a negative count is 0.
    public func pause(afterDoublings count: Int) -> Duration {
        var pause = min(first, longest)
        for _ in 0..<max(0, count) {
            guard pause > .zero, pause < longest else { break }
            pause += min(pause, longest - pause)
        }
        return pause
    }

    /// Returns the pause to make now, and doubles the following pause.
    public mutating func next() -> Duration {
        defer { doublings += 1 }
        return pause(afterDoublings: doublings)
    }

    /// Starts at `first` again.
    public mutating func reset() { doublings = 0 }
}
