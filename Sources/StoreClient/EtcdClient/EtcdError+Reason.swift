import GRPC

// etcd's errors have no numbers: their texts are its wire protocol. Only this file reads them.

extension EtcdError {
    /// etcd's errors by their text.
    public enum Reason: String, Sendable, CaseIterable {
        case keyNotProvided = "etcdserver: key is not provided"
        case keyNotFound = "etcdserver: key not found"
        case valueProvided = "etcdserver: value is provided"
        case leaseProvided = "etcdserver: lease is provided"
        case tooManyOperations = "etcdserver: too many operations in txn request"
        case duplicateKey = "etcdserver: duplicate key given in txn request"
        case compacted = "etcdserver: mvcc: required revision has been compacted"
        case futureRevision = "etcdserver: mvcc: required revision is a future revision"
        case noSpace = "etcdserver: mvcc: database space exceeded"
        case leaseNotFound = "etcdserver: requested lease not found"
        case leaseExists = "etcdserver: lease already exists"
        case leaseTTLTooLarge = "etcdserver: too large lease TTL"
        case memberNotFound = "etcdserver: member not found"
        case requestTooLarge = "etcdserver: request is too large"
        case tooManyRequests = "etcdserver: too many requests"
        case permissionDenied = "etcdserver: permission denied"
        case invalidAuthToken = "etcdserver: invalid auth token"
        case noLeader = "etcdserver: no leader"
        case notLeader = "etcdserver: not leader"
        case leaderChanged = "etcdserver: leader changed"
        case notCapable = "etcdserver: not capable"
        case serverStopped = "etcdserver: server stopped"
        case timedOut = "etcdserver: request timed out"
        case timedOutLeaderFailure = "etcdserver: request timed out, possibly due to previous leader failure"
        case timedOutConnectionLost = "etcdserver: request timed out, possibly due to connection lost"
        case timedOutApplying = "etcdserver: request timed out, waiting for the applied index took too long"
        case unhealthyCluster = "etcdserver: unhealthy cluster"
        case corruptCluster = "etcdserver: corrupt cluster"
        case notSupportedForLearner = "etcdserver: rpc not supported for learner"
    }

    /// etcd's errors about logins, users and roles. They are not cases of ``Reason``, because a new case would break its
    /// users' switches.
    public enum LoginReason: String, Sendable {
        case authenticationNotEnabled = "etcdserver: authentication is not enabled"
        /// The call has no token, or a request has an empty name.
        case userNameEmpty = "etcdserver: user name is empty"
        /// The user is unknown, or the password is wrong.
        case authenticationFailed = "etcdserver: authentication failed, invalid user ID or password"
        /// The user logs in only by the name in a certificate.
        case userHasNoPassword = "auth: authentication failed, password was given for no password user"
        case invalidAuthToken = "etcdserver: invalid auth token"
        case authRevisionOld = "etcdserver: revision of auth store is old"
        case permissionDenied = "etcdserver: permission denied"
        case roleNameEmpty = "etcdserver: role name is empty"
        case permissionNotGiven = "etcdserver: permission not given"
        case invalidAuthManagement = "etcdserver: invalid auth management"
        case rootUserMissing = "etcdserver: root user does not exist"
        case rootRoleMissing = "etcdserver: root user does not have root role"
        case userExists = "etcdserver: user name already exists"
        case userNotFound = "etcdserver: user name not found"
        case roleExists = "etcdserver: role name already exists"
        case roleNotFound = "etcdserver: role name not found"
        case roleNotGranted = "etcdserver: role is not granted to the user"
        case permissionNotGranted = "etcdserver: permission is not granted to the role"
    }

    /// Which of etcd's errors this is, if it is one.
    ///
    /// A message that the server's gRPC refuses for its size counts as ``Reason/requestTooLarge``.
    public var reason: Reason? {
        guard origin == .server else { return nil }
        if let reason = Reason(rawValue: message) { return reason }
        if code == .permissionDenied, Self.isDenial(message) { return .permissionDenied }
        let isTooLarge = message.hasPrefix("grpc: received message ") && message.contains(" larger than max ")
        return code == .resourceExhausted && isTooLarge ? .requestTooLarge : nil
    }

    /// Which of etcd's errors about logins, users and roles this is, if it is one.
    public var loginReason: LoginReason? {
        guard origin == .server else { return nil }
        if reason == .permissionDenied { return .permissionDenied }
        // etcd 3.5.1 sends this one in the words of its auth store.
        return message == "auth: revision in header is old" ? .authRevisionOld : LoginReason(rawValue: message)
    }

    /// Whether the store does not let this client in, so that only other settings or rights help.
    public var isAccessRefused: Bool {
        switch loginReason {
        case .userNameEmpty, .authenticationFailed, .userHasNoPassword, .invalidAuthToken, .permissionDenied: true
        default: tlsFailure != nil
        }
    }

    /// Whether the store has answered with an error of its own, and not gRPC, a proxy or this client.
    package var isFromStore: Bool { origin == .server && message.hasPrefix("etcdserver: ") }

    /// The error for a watch that the server has cancelled. Such an answer has a text, but no code.
    package init(watchCancelledBecause text: String) {
        let aboutTokens: [(reason: LoginReason, code: Code)] = [
            (.invalidAuthToken, .unauthenticated), (.authRevisionOld, .invalidArgument),
            (.userNameEmpty, .invalidArgument),
        ]
        if let found = aboutTokens.first(where: { text.hasSuffix($0.reason.rawValue) }) {
            self.init(found.code, found.reason.rawValue)
            return
        }
        self.init(
            Self.isDenial(text) ? .permissionDenied : .cancelled,
            text.isEmpty ? "the server ended the watch without a reason" : text)
    }

    /// The text of a cancelled watch may begin with gRPC's code.
    private static func isDenial(_ text: String) -> Bool { text.hasSuffix("permission denied") }
}

extension RPCError {
    /// Which of etcd's errors this is, if it is one.
    package var reason: EtcdError.Reason? { EtcdError(self).reason }

    package var loginReason: EtcdError.LoginReason? { EtcdError(self).loginReason }

    /// Whether the store has answered with an error of its own, and not gRPC, a proxy or this client.
    package var isFromStore: Bool { EtcdError(self).isFromStore }
}

extension MemberStatus {
    /// Whether the member is a gulpd that has fallen behind the majority, and sends its clients to the others.
    package var isSick: Bool { errors.contains("gulpd: this member is sick; use another") }
}
