/// Decides which slow calls, or turns of the apply stage, are logged (`--warning-apply-duration`).
struct SlowApplyWarning {
    /// 0 for no warnings.
    var limitNanoseconds: Int64
    private var quietUntil = Int64.min

    init(limitNanoseconds: Int64 = 0) { self.limitNanoseconds = limitNanoseconds }

    /// An overloaded member is slow in every turn, so it warns at most once a second.
    mutating func isDue(start: Int64, end: Int64) -> Bool {
        guard limitNanoseconds > 0, end - start > limitNanoseconds, end >= quietUntil else { return false }
        quietUntil = end + 1_000_000_000
        return true
    }
}
