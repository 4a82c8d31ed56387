import Glibc

/// Chooses the number that identifies one run of a member. The run's session and request ids start from it.
enum RunNumber {
    /// Returns the microseconds since 1970. If the clock went back, returns a number above the last recorded run.
    ///
    /// With a new disk and a clock that went back, both at once, the number may be too low. The replicated state
    /// notices, and consensus takes a higher one: `ConsensusMachine.proposalsOutdated`.
    static func next(wallMicroseconds: UInt64, last: UInt64?) -> UInt64 {
        guard let last, wallMicroseconds <= last else { return wallMicroseconds }
        // Skip more request ids than the last run can have used.
        return last + 1 << 40
    }

    static func wallMicroseconds() -> UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1_000
    }
}
