import IngressModel
import LaunchRecords

/// Keeps the calls about one name below the limits of Let's Encrypt: five failed validations an hour, and five
/// certificates a week.
extension Attempts {
    static let hour: Int64 = 3_600
    static let week: Int64 = 7 * 86_400
    /// The service counts an account's orders over this time.
    static let windowSeconds = 3 * hour
    /// Each is one less than the limit, which allows for an answer that was lost.
    private static let mostInAnHour = 4
    private static let mostInAWeek = 4
    private static let pauseSeconds: [Int64] = [60, 300, 900, hour, 3 * hour, 6 * hour, 12 * hour]

    /// Returns the record for the present settings. An admin's change ends the back-off, and another service has its own limits.
    func adjusted(to current: AcmeSettings, at now: Timestamp) -> Attempts {
        guard directory == current.directory else { return Attempts(current) }
        var next = self
        if settings != current.agreedAt {
            next.settings = current.agreedAt
            next.pausedUntil = nil
        }
        // Drop the times that were recorded while the clock was far ahead. They would block the host name until that future
        // date.
        let future = now.adding(seconds: Self.hour)
        if (begun + succeeded).contains(where: { $0 > future }) {
            next.begun.removeAll { $0 > future }
            next.succeeded.removeAll { $0 > future }
            next.pausedUntil = nil
            next.limitedUntil = nil
        }
        return next
    }

    /// Returns when the limits allow the next attempt, whatever the back-off says.
    func limit(isWeeklyLimited: Bool) -> Timestamp? {
        let hourly = begun.dropLast(Self.mostInAnHour - 1).last?.adding(seconds: Self.hour)
        let weekly = succeeded.dropLast(Self.mostInAWeek - 1).last?.adding(seconds: Self.week)
        return [limitedUntil, hourly, isWeeklyLimited ? weekly : nil].compactMap(\.self).max()
    }

    /// Returns when the next attempt may begin; nil for at once.
    func next(isWeeklyLimited: Bool) -> Timestamp? {
        [pausedUntil, limit(isWeeklyLimited: isWeeklyLimited)].compactMap(\.self).max()
    }

    mutating func forgetFailures() {
        failures = 0
        failure = nil
        pausedUntil = nil
    }

    /// After a failed challenge, slows the attempts to one an hour, so that some of the hourly limit is left when DNS is
    /// fixed. They do not stop, because the ACME service may see other DNS answers than the engine does.
    mutating func pauseForDNS() {
        guard failure?.kind == .challengeFailed, let end = pausedUntil, let last = begun.last else { return }
        pausedUntil = max(end, last.adding(seconds: Self.hour))
    }

    mutating func begin(at now: Timestamp) {
        begun = begun.filter { $0.adding(seconds: Self.windowSeconds) > now } + [now]
        isUnderWay = true
    }

    /// Records the end of the attempt that is under way. Without an outcome, its engine has gone.
    mutating func end(with outcome: Outcome?, at now: Timestamp) {
        isUnderWay = nil
        guard case .failed(let cause, let retryAt, _) = outcome ?? .failed(Cause.acmeInterrupted) else {
            succeeded = succeeded.suffix(Self.mostInAWeek - 1) + [now]
            forgetFailures()
            return
        }
        failures = min(max(failures, 0), 1_000_000) + 1
        failure = cause
        pausedUntil = now.adding(seconds: Self.pauseSeconds[min(failures, Self.pauseSeconds.count) - 1])
        let unnamedLimit = cause.kind == .acmeRateLimited ? now.adding(seconds: Self.hour) : nil
        limitedUntil = retryAt ?? unnamedLimit
    }
}
