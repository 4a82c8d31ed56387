import GRPC
import Replica

/// etcd's errors: codes and texts, as its clients match on them.
extension GRPCStatus {
    package static let noLeader = GRPCStatus(.unavailable, "etcdserver: no leader")
    package static let timedOut = GRPCStatus(.unavailable, "etcdserver: request timed out")
    package static let timedOutWithLeader = GRPCStatus(
        .unavailable, "etcdserver: request timed out, possibly due to previous leader failure")
    package static let tooManyRequests = GRPCStatus(.resourceExhausted, "etcdserver: too many requests")
    package static let notForLearner = GRPCStatus(.unavailable, "etcdserver: rpc not supported for learner")
    package static let invalidMemberURLs = GRPCStatus(.invalidArgument, "etcdserver: given member URLs are invalid")
    package static let badTransferee = GRPCStatus(.failedPrecondition, "etcdserver: bad leader transferee")
    package static let transferTimedOut = GRPCStatus(
        .unavailable, "etcdserver: request timed out, leader transfer took too long")
    package static let notLeader = GRPCStatus(.failedPrecondition, "etcdserver: not leader")
    package static let requestTooLarge = GRPCStatus(.invalidArgument, "etcdserver: request is too large")
    package static let serverStopped = GRPCStatus(.unavailable, "etcdserver: server stopped")
    /// etcd's Go client logs in before it resumes a watch. It ends the watch for good if that login fails with one of
    /// etcd's own messages, and tries again after any other `unavailable`.
    package static let loginInterrupted = GRPCStatus(
        .unavailable, "the member is stopping or has lost its leader; log in again")
    /// Not one of etcd's messages, for the same reason.
    package static let memberSick = GRPCStatus(.unavailable, "gulpd: this member is sick; use another")
    package static let leaseNotFound = GRPCStatus(.notFound, "etcdserver: requested lease not found")
    package static let leaseTTLTooLarge = GRPCStatus(.outOfRange, "etcdserver: too large lease TTL")
    package static let emptyKey = GRPCStatus(.invalidArgument, "etcdserver: key is not provided")
    package static let authNotEnabled = GRPCStatus(.failedPrecondition, "etcdserver: authentication is not enabled")
    package static let answerTooLarge = GRPCStatus(
        .resourceExhausted, "the answer is larger than 2 GiB; ask for less at once, with a limit or a narrower range")
    /// The error with which grpc's own servers answer a request that cannot be decoded.
    package static let malformed = GRPCStatus(
        .internal, "grpc: error unmarshalling request: the bytes are not a valid message")
    /// The member gave a service an answer of the wrong kind, which is a bug.
    package static let wrongAnswer = GRPCStatus(.internal, "another question was answered")

    /// The store's refusal under etcd's code for it.
    package init(_ error: StoreError) {
        let code: Code =
            switch error {
            case .emptyKey, .keyNotFound, .valueProvided, .leaseProvided, .tooManyOperations, .duplicateKey,
                .emptyWatchRange:
                .invalidArgument
            case .compacted, .futureRevision, .leaseTTLTooLarge: .outOfRange
            case .noSpace: .resourceExhausted
            case .corrupt: .dataLoss
            case .leaseNotFound: .notFound
            case .leaseExists, .notPrimary: .failedPrecondition
            case .auth(let error): GRPCStatus(error).code
            }
        self.init(code, error.message)
    }

    package init(_ error: AuthError) {
        let code: Code =
            switch error {
            case .userEmpty, .roleEmpty, .authenticationFailed, .permissionNotGiven, .invalidManagement, .oldRevision,
                .nameTooLong, .hashTooLong:
                .invalidArgument
            case .rootUserMissing, .rootRoleMissing, .userExists, .userNotFound, .roleExists, .roleNotFound,
                .roleNotGranted, .permissionNotGranted, .notEnabled, .tooManyUsers, .tooManyRoles, .tooManyRolesOfUser,
                .roleTooLarge, .tooManyHeldPermissions:
                .failedPrecondition
            case .permissionDenied: .permissionDenied
            case .invalidToken: .unauthenticated
            case .noPasswordUser, .passwordTooLong: .unknown
            }
        self.init(code, error.message)
    }

    package init(_ obstacle: LoginsObstacle) { self.init(.failedPrecondition, obstacle.message) }

    package init(_ error: MembershipError) {
        switch error {
        case .memberNotFound, .memberRemoved: self.init(.notFound, MembershipError.memberNotFound.message)
        case .unhealthy: self.init(.unavailable, error.message)
        default: self.init(.failedPrecondition, error.message)
        }
    }

    package init(_ reason: RefusalReason) {
        self =
            switch reason {
            case .tooManyRequests: .tooManyRequests
            case .outcomeUnknown: .timedOutWithLeader
            case .sessionOutdated: .timedOut
            }
    }
}
