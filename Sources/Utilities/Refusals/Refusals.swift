/// Why a call was refused, as a value. People read the sentence beside it; programs read this.
///
///     {"code": "name-taken", "subject": "assembly", "name": "shop"}
///
/// A released code keeps its meaning. Later releases may add codes and subjects, which this one reads as `other`.
public struct RefusalCause: Codable, Hashable, Sendable {
    /// The kind of refusal. docs/reference/gateway.md lists the fields of each.
    public enum Code: String, Codable, Sendable, CaseIterable {
        // The request is wrong.
        case invalid
        case invalidFile = "invalid-file"
        case unknownName = "unknown-name"
        case misplaced
        case ambiguous
        case methodNotAllowed = "method-not-allowed"
        case unsupportedMediaType = "unsupported-media-type"
        case tooLarge = "too-large"
        case timeout

        // The caller may not do it.
        case loginNeeded = "login-needed"
        case wrongPassword = "wrong-password"
        case codeNeeded = "code-needed"
        case wrongCode = "wrong-code"
        case secondFactorNeeded = "second-factor-needed"
        case approvalPending = "approval-pending"
        case signOnRefused = "sign-on-refused"
        case notAdmitted = "not-admitted"
        case credentialEnded = "credential-ended"
        case badSignature = "bad-signature"
        case forbidden
        case roleMissing = "role-missing"
        case adminOnly = "admin-only"
        case sessionOnly = "session-only"
        case foreignOrigin = "foreign-origin"
        case tooManyRequests = "too-many-requests"

        // The state of the cluster does not allow it.
        case notFound = "not-found"
        case conflict
        case changed
        case nameTaken = "name-taken"
        case nameRetired = "name-retired"
        case inUse = "in-use"
        case protected
        case limitReached = "limit-reached"
        case permissionMissing = "permission-missing"
        case quotaExceeded = "quota-exceeded"
        case resourceUndeclared = "resource-undeclared"
        case beingDestroyed = "being-destroyed"
        case unreadable
        case upgradeNeeded = "upgrade-needed"

        // The platform cannot do it.
        case storeFull = "store-full"
        case unavailable
        case serverError = "server-error"
        case cloudFailed = "cloud-failed"
        case providerFailed = "provider-failed"

        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// The kind of thing that a refusal is about.
    public enum Subject: String, Codable, Sendable, CaseIterable {
        case assembly, component, instance, revision, policy, request, node, volume, queue, group, secret, files
        case organisation, person, member, key, plan, upload, path, parameter, field, quota
        case cloud, pool, machine, cluster
        case host, route, certificate, registry
        case incident, channel, zone
        case deployment, setting, trial
        case repository, preview
        case session, provider
        case sshKey = "ssh-key"
        case catalogueEntry = "catalogue-entry"
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// The latest lines of the log of a build that is under way. Successive answers overlap.
    public struct BuildLog: Codable, Hashable, Sendable {
        public var component: String
        public var node: String
        /// Differs for each attempt, whose lines are numbered anew.
        public var attempt: String
        /// The number of lines before ``lines``.
        public var offset: Int
        public var lines: [String]

        public init(component: String, node: String, attempt: String, offset: Int, lines: [String]) {
            self.component = component
            self.node = node
            self.attempt = attempt
            self.offset = offset
            self.lines = lines
        }
    }

    public var code: Code
    public var subject: Subject?
    /// The subject's name.
    public var name: String?
    /// The known name that is nearest to an unknown one.
    public var suggestion: String?
    /// The role that the caller lacks.
    public var role: String?
    public var organisation: String?
    /// The permission that the organisation lacks.
    public var permission: String?
    /// Bytes for `too-large`, a count for `limit-reached`, and millicores, bytes or instances for `quota-exceeded`.
    public var limit: Int?
    /// The amount of a quota that is in use, and the further amount that was refused.
    public var used: Int?
    public var needed: Int?
    /// The kind of a cloud's error, such as `credentials` or `unknown-size`.
    public var cloudError: String?
    /// A change got no answer, so it may have been made.
    public var mayHaveBeenDone: Bool?
    /// The logs of the builds for which a launch or an update was put off.
    public var builds: [BuildLog]?

    public init(
        _ code: Code, _ subject: Subject? = nil, _ name: String? = nil, suggestion: String? = nil, role: String? = nil,
        organisation: String? = nil, limit: Int? = nil
    ) {
        self.code = code
        self.subject = subject
        self.name = name
        self.suggestion = suggestion
        self.role = role
        self.organisation = organisation
        self.limit = limit
    }
}
