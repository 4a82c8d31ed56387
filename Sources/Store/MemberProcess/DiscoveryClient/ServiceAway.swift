import Logging
import Retry
import Waiting

/// The service did not answer, or said that it cannot for now.
struct ServiceAway: Error {
    let reason: String

    /// Runs `body` again, after growing pauses, for as long as it throws this error.
    static func retrying<Value>(attempts: Int = .max, logger: Logger, _ body: () async throws -> Value) async throws
        -> Value
    {
        try Task.checkCancellation()
        do {
            return try await BackOff(first: .milliseconds(250), longest: .seconds(15)).retry(body) { error, failures in
                guard let away = error as? ServiceAway, failures < attempts else { return false }
                // A caller that limits the attempts reports the failure itself.
                logger.log(
                    level: attempts == .max ? .warning : .debug, "the discovery service does not answer; trying again",
                    metadata: ["reason": "\(away.reason)"])
                return true
            }
        } catch let away as ServiceAway {
            throw DiscoveryError("the service does not answer: \(away.reason)")
        }
    }
}
