import NIOCore

/// Decides which rejections are logged: of each reason ten at once, then one a second.
///
/// Each reason has its own allowance, so that a port scan cannot hide an expired certificate.
struct RejectionRate {
    private struct Allowance {
        /// The allowance is whole again at this time.
        var wholeAt = NIODeadline.uptimeNanoseconds(0)
        var skipped = 0
    }

    private var allowances: [TLSError.Reason: Allowance] = [:]

    static let burst: Int64 = 10

    /// Returns how many rejections of this reason were skipped since the last line, or nil if this one is skipped too.
    mutating func admit(_ reason: TLSError.Reason, at now: NIODeadline) -> Int? {
        var allowance = allowances[reason] ?? Allowance()
        defer { allowances[reason] = allowance }
        let wholeAt = max(allowance.wholeAt, now) + .seconds(1)
        guard wholeAt <= now + .seconds(Self.burst) else {
            allowance.skipped += 1
            return nil
        }
        let skipped = allowance.skipped
        allowance = Allowance(wholeAt: wholeAt)
        return skipped
    }
}
