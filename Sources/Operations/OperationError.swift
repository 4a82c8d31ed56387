import AssemblyFile
import EtcdClient
import LaunchModel
import Refusals

/// Why an operation was not done.
public struct OperationError: Error, Codable, Hashable, Sendable, CustomStringConvertible {
    public enum Kind: String, Codable, Sendable {
        /// The arguments are wrong.
        case invalid
        case notFound
        /// The state of the cluster does not allow it.
        case refused
        /// The store takes no transaction of this size.
        case tooLarge
        /// The store does not answer.
        case unreachable

        fileprivate var generalCode: RefusalCause.Code {
            switch self {
            case .invalid: .invalid
            case .notFound: .notFound
            case .refused: .conflict
            case .tooLarge: .tooLarge
            case .unreachable: .unavailable
            }
        }
    }

    public var kind: Kind
    /// Says what happened and what to do, in one line.
    public var description: String
    /// The refusal as a value, for programs.
    public var cause: RefusalCause

    /// - Parameter cause: nil for the general cause of the kind.
    public init(_ kind: Kind, _ description: String, cause: RefusalCause? = nil) {
        self.cause = cause ?? RefusalCause(kind.generalCode)
        self.kind = kind
        self.description = description
    }

    /// - Parameter isChange: whether the store was asked to change something, which it may have done unheard.
    public init(_ error: EtcdError, isChange: Bool = false) {
        let doubt =
            isChange && error.mayHaveBeenExecuted
            ? "; it may have been done all the same, look before you repeat it" : ""
        switch error.code {
        case .unauthenticated where error.tlsFailure != nil:
            self.init(.unreachable, "the store cannot be reached: \(error.message); check --cacert, --cert and --key")
        case _ where error.loginReason == .userNameEmpty:
            self.init(.refused, "the store demands a login; give --user and --password-file")
        case _ where error.loginReason == .permissionDenied:
            self.init(
                .refused,
                "the store refused: \(error.message); the store's user needs rights to /megam/, /app/ and /gulp/")
        case .unavailable, .deadlineExceeded:
            self.init(.unreachable, "the store cannot be reached: \(error.message)\(doubt)")
        // Far beyond the store's limit, gRPC refuses the message before the store sees it.
        case .invalidArgument where error.reason == .requestTooLarge,
            .resourceExhausted where isChange && error.reason == .requestTooLarge:
            self.init(.tooLarge, "the store refuses a record of this size; make the assembly smaller")
        case .resourceExhausted where error.reason == .noSpace:
            self.init(
                .refused,
                """
                the store is full; free some space: delete what is not needed, or destroy assemblies; then gulpctl \
                compaction REVISION, gulpctl defrag --cluster and gulpctl alarm disarm; or start its members with a \
                larger --quota-backend-bytes
                """, cause: RefusalCause(.storeFull))
        default: self.init(.refused, "the store refused: \(error.message)\(doubt)")
        }
        if isChange, error.mayHaveBeenExecuted, kind != .tooLarge { cause.mayHaveBeenDone = true }
    }

    /// The refusal of a name whose assembly or data another organisation has.
    package static func takenElsewhere(_ name: String) -> OperationError {
        OperationError(
            .refused, "the name \(name) is taken in another organisation; use that organisation, or another name",
            cause: RefusalCause(.nameTaken, .assembly, name))
    }

    /// Throws if the name is that of a trial copy, which only the engine launches and changes.
    package static func refuseCopy(_ name: String) throws(OperationError) {
        guard TrialID(ofAssembly: name) != nil else { return }
        throw OperationError(
            .refused,
            "\(name) is the name of a trial copy, which only the cluster makes and changes; "
                + "name its original, or choose a name that does not end in --trial-ID",
            cause: RefusalCause(.protected, .trial, name))
    }

    /// Returns the error for a wrong value of a field.
    package static func field(_ name: String, _ complaint: String) -> Self {
        Self(.invalid, "\(name): \(complaint)", cause: .init(.invalid, .field, name))
    }

    /// Returns the error for an unknown name, with the nearest known one or else the hint.
    package static func missing(
        _ opening: String, _ name: String, as subject: RefusalCause.Subject? = nil, among known: [String],
        otherwise hint: String
    ) -> Self {
        let nearest = Spelling.nearest(to: name, among: known)
        return Self(
            .notFound, "\(opening) \"\(name)\"; \(nearest.map { "did you mean \($0)?" } ?? hint)",
            cause: RefusalCause(.notFound, subject, name, suggestion: nearest))
    }
}
