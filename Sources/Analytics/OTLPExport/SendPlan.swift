import Retry

/// Decides the size of the next request, and what becomes of the rows of the last one (docs/contributing/decisions/monitoring.md).
///
/// A refusal halves the next request until the row at fault is alone. That row is given up only if the receiver calls it
/// bad or too large, or refuses it both before and after accepting another row.
struct SendPlan {
    enum Verdict: Equatable {
        case sent
        case giveUp
        case retry(after: Duration)
    }

    static let mostRows = 4_096
    /// After so many bad rows in a row, as when all are too old for the receiver, whole requests are given up.
    static let longestBadRun = 16
    /// A row that is refused so often is compared with another one.
    static let refusalsBeforeProbe = 8

    /// The limits of the next request.
    private(set) var rows = Self.mostRows
    private(set) var bytes = 1 << 20
    /// If set, the next request holds only the row that lies so far after the first one.
    private(set) var probe: Int?

    private var backOff = BackOff(.seconds(1) ... .seconds(30))
    private var badRun = 0
    private var refusals = 0
    private var hasAcceptedProbe = false

    /// - Parameters:
    ///   - count: the rows of the request.
    ///   - size: their estimated bytes.
    ///   - jitter: a random number from 0 to 1.
    mutating func judge(_ outcome: Outcome.Kind, count: Int, size: Int, jitter: Double) -> Verdict {
        let wasProbe = exchange(&probe, with: nil) != nil
        let followsAcceptedProbe = exchange(&hasAcceptedProbe, with: false)
        let half = max(1, count / 2)
        switch outcome {
        case .accepted where wasProbe:
            hasAcceptedProbe = true
            return .retry(after: .zero)
        case .accepted:
            badRun = 0
            rows = min(Self.mostRows, rows * 2)
            return finish(.sent)
        case .unavailable(let retryAfter):
            // A proxy may time out or hang up because the request is large.
            if retryAfter == nil { rows = half }
            return .retry(after: max(retryAfter ?? .zero, pause(jitter)))
        case _ where wasProbe: return .retry(after: pause(jitter))
        case .tooLarge where count > 1:
            // The limit stays, or every other request would be too large again.
            bytes = max(4_096, size / 2)
            rows = half
            return .retry(after: .zero)
        case .tooLarge: return finish(.giveUp)
        case .badData where count > 1 && badRun < Self.longestBadRun:
            rows = half
            return .retry(after: .zero)
        case .badData:
            badRun += 1
            if badRun >= Self.longestBadRun { rows = min(Self.mostRows, count * 2) }
            return finish(.giveUp)
        case .refused where followsAcceptedProbe: return finish(.giveUp)
        case .refused:
            rows = half
            if count == 1 { countRefusal() }
            return .retry(after: pause(jitter))
        }
    }

    /// The next rows may be refused for the same reason, so each probe looks twice as far.
    private mutating func countRefusal() {
        refusals += 1
        let (probes, rest) = refusals.quotientAndRemainder(dividingBy: Self.refusalsBeforeProbe)
        if rest == 0 { probe = 1 << ((probes - 1) % 12) }
    }

    private mutating func pause(_ jitter: Double) -> Duration { backOff.next() * (0.5 + jitter / 2) }

    private mutating func finish(_ verdict: Verdict) -> Verdict {
        backOff.reset()
        refusals = 0
        return verdict
    }
}
