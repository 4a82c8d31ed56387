import GRPC
import Retry

/// Decides from an attempt's failure whether the call may be sent again.
enum RetryRules {
    /// Whether another attempt may succeed.
    static func isTransient(_ error: RPCError) -> Bool {
        error.code == .unavailable || error.origin == .reset || isRefusedBeforeProposal(error)
    }

    /// Whether the request provably had no effect: it was never sent, or was refused before it reached the log.
    ///
    /// `no leader` is no proof: a member also answers it to a call that it had proposed before it lost its leader.
    static func isNotExecuted(_ error: RPCError) -> Bool {
        switch error.origin {
        case .neverSent, .refusedStream: return true
        case .reset, .connectionLost: return false
        case .server, .client: break
        }
        if isRefusedBeforeProposal(error) || error.loginReason != nil { return true }
        switch error.code {
        case .invalidArgument, .notFound, .alreadyExists, .permissionDenied, .failedPrecondition, .outOfRange,
            .unimplemented, .unauthenticated:
            return true
        case .resourceExhausted:
            // The store is full. From gRPC or a proxy, this code may also mean that the answer was too large.
            return error.isFromStore
        default:
            return false
        }
    }

    /// Whether a watch may go on after its stream has ended with this code.
    static func isWatchResumable(_ code: GRPCStatus.Code) -> Bool {
        switch code {
        case .invalidArgument, .permissionDenied, .unauthenticated, .unimplemented: false
        default: true
        }
    }

    /// Whether the connection can carry no more calls.
    static func isConnectionLost(_ origin: RPCError.Origin) -> Bool {
        origin == .neverSent || origin == .connectionLost
    }

    /// Another member may accept these calls. Their codes differ between etcd's releases.
    private static func isRefusedBeforeProposal(_ error: RPCError) -> Bool {
        [.tooManyRequests, .notCapable, .notSupportedForLearner].contains(error.reason)
    }
}

/// How long an endpoint is left alone after failures in a row: doubled each time, with jitter, so that many
/// clients do not come back at once.
struct EndpointPause: Sendable {
    private(set) var failures = 0
    private(set) var notBefore: ContinuousClock.Instant?

    func isDue(_ now: ContinuousClock.Instant) -> Bool { notBefore.map { $0 <= now } ?? true }

    /// Records a failure and starts a pause. Failures during the pause are ignored, because their calls began before it. So
    /// calls that fail together count once.
    mutating func failed(_ now: ContinuousClock.Instant, limits: ClosedRange<Duration>) {
        guard isDue(now) else { return }
        failures += 1
        let pause = BackOff(limits).pause(afterDoublings: failures - 1)
        notBefore = now + pause * Double.random(in: 0.75...1.25)
    }

    mutating func succeeded() { self = EndpointPause() }
}
