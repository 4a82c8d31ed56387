/// Says why git or a forge has not done its work. Code reads the kind and the cause, and people read the text.
public struct GitFault: Record, Error, CustomStringConvertible {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// The host refuses the token or the deploy key, or does not show the repository to it.
        case denied
        /// The repository has no such branch, or no matching tag.
        case noRef = "no-ref"
        /// The SSH host shows another key than at the first use.
        case hostKey = "host-key"
        case unreachable
        /// No node can do it now, or the forge limits its calls.
        case busy
        /// The commit passes a limit.
        case tooLarge = "too-large"
        /// The commit cannot be put together, as without one of its submodules or LFS files.
        case incomplete
        case other

        /// A later release may add kinds.
        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// Tells apart the faults of one kind. It has nothing that differs with each attempt, such as a duration or a port.
    public struct Cause: Record {
        public enum Code: String, Codable, Sendable {
            case malformedRequest = "malformed-request"
            case unknownHost = "unknown-host"
            case certificate
            case noConnection = "no-connection"
            case timedOut = "timed-out"
            /// The host limits its calls.
            case throttled
            /// The forge has answered with a status other than success.
            case httpStatus = "http-status"
            case unreadableAnswer = "unreadable-answer"
            case tooManyRefs = "too-many-refs"
            case missingCommit = "missing-commit"
            case missingProgram = "missing-program"
            case programFailed = "program-failed"
            case diskFull = "disk-full"
            case noNode = "no-node"
            case nodesBusy = "nodes-busy"
            case nodeFailed = "node-failed"
            /// Not even a failed deployment can be stored for the commit.
            case deploymentRefused = "deployment-refused"
            case other

            /// A later release may add codes.
            public init(from decoder: any Decoder) throws {
                self = Self(rawValue: try String(from: decoder)) ?? .other
            }
        }

        public var code: Code
        /// The host, forge's API, node, program or commit that the code is about.
        public var subject: String?
        /// Names the call of the forge's API.
        public var call: String?
        /// The HTTP status of that call.
        public var status: Int?

        public init(_ code: Code, of subject: String? = nil, call: String? = nil, status: Int? = nil) {
            self.code = code
            self.subject = subject
            self.call = call
            self.status = status
        }
    }

    public var kind: Kind
    /// Nil if the kind says enough.
    public var cause: Cause?
    /// The finding and its fix in one printable line, without any secret.
    public var text: String

    public init(_ kind: Kind, _ text: String, cause: Cause? = nil) {
        self.kind = kind
        self.cause = cause
        self.text = text
    }

    public var description: String { text }

    /// Whether the commit itself is at fault, so that it is not tried again.
    public var isOfCommit: Bool { kind == .tooLarge || kind == .incomplete }
}
