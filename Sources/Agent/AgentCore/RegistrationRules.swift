import Retry

/// Decides when an agent tries again to register its node.
package enum RegistrationRules {
    /// The longest pause. A registration that has lasted as long resets the count of failures.
    package static let longestPause: Duration = .seconds(10)

    /// Returns the longest pause that leaves the rest of a lease for its renewal.
    package static func longestPause(within leaseTTL: Duration) -> Duration { leaseTTL / 10 }

    /// Returns the pause after `failures` failed attempts in a row.
    ///
    /// - Parameter isStoreAway: the last attempt got no answer. No lease expires in a store that stands still, so the
    ///   node's may outlive the outage, and a long pause would then use up its rest.
    package static func pause(after failures: Int, isStoreAway: Bool, leaseTTL: Duration) -> Duration {
        let longest = isStoreAway ? min(longestPause, longestPause(within: leaseTTL)) : longestPause
        return BackOff(first: .milliseconds(200), longest: longest).pause(afterDoublings: failures - 1)
    }
}
