import Retry

/// Decides whether one refused call or watch tries again with a new token. The store has executed nothing of a call that
/// it refuses for its token, so a write may try again too.
package struct LoginRetries: Sendable {
    private static let pauses = BackOff(Duration.milliseconds(25) ... .seconds(1))

    private var count = 0

    package init() {}

    /// Returns the pause before the next attempt, or nil if the error is final.
    ///
    /// - Parameter doubtsDenial: a denial may have been caused by a missing or expired token. Without a token the store
    ///   takes the name in the client's certificate for the user, and old releases of etcd deny a watch whose token has expired.
    package mutating func pause(after error: EtcdError, doubtsDenial: Bool) -> Duration? {
        let limit =
            switch error.loginReason {
            // Each change of a user or role outdates all JWTs, and a script makes many changes in a row.
            case .authRevisionOld: 16
            // Members that disagree about the tokens' key would cause this for ever.
            case .invalidAuthToken: 4
            // The store also says this of an empty name in a request.
            case .userNameEmpty: 1
            case .permissionDenied where doubtsDenial: 1
            default: 0
            }
        guard count < limit else { return nil }
        count += 1
        return count == 1 ? .zero : Self.pauses.pause(afterDoublings: count - 2)
    }
}
