import Refusals

/// A failure as the API reports it (RFC 9457).
public struct Problem: Error, Codable, Hashable, Sendable, CustomStringConvertible {
    /// A mistake in one field, or at one place of an uploaded file.
    public struct Detail: Codable, Hashable, Sendable {
        public var field: String
        public var message: String
        public var file: String?
        public var line: Int?
        public var column: Int?
        /// Says more about an unknown or misplaced name.
        public var cause: RefusalCause?

        public init(
            field: String, message: String, file: String? = nil, line: Int? = nil, column: Int? = nil,
            cause: RefusalCause? = nil
        ) {
            self.cause = cause
            self.field = field
            self.message = message
            self.file = file
            self.line = line
            self.column = column
        }
    }

    /// A part of the platform that can be unreachable.
    public enum Part: String, Codable, Sendable, CaseIterable { case store, database, analytics, agent }

    static let mostDetails = 20

    public var type = "about:blank"
    /// The name of the status.
    public var title: String
    public var status: Int
    /// Says what happened and what to do.
    public var detail: String
    public var errors: [Detail]?
    /// The refusal as a value, for programs.
    public var cause: RefusalCause
    /// The part that a 503 misses.
    public var part: Part?
    /// The kind of an `OperationError`, as release 0.2 reported it. ``cause`` is more exact.
    public var code: String?
    /// Also sent as `Retry-After`.
    public var retryAfterSeconds: Int?

    /// - Parameter cause: nil for the general cause of the status.
    public init(
        _ status: Int, _ detail: String, cause: RefusalCause? = nil, errors: [Detail]? = nil, part: Part? = nil,
        code: String? = nil
    ) {
        self.cause = cause ?? RefusalCause(Self.generalCodes[status] ?? (status < 500 ? .invalid : .serverError))
        title = Self.title(of: status)
        self.status = status
        self.detail = detail
        self.errors = errors
        self.part = part
        self.code = code
    }

    /// Converts any error. An unexpected one is given to `report` and not shown, because its text may hold secrets.
    init(_ error: any Error, report: (any Error) -> Void) {
        switch error {
        case let problem as Problem: self = problem
        case let error as any ProblemConvertible: self = error.problem
        // Nobody reads this answer. The status keeps it out of the count of failures, as in nginx.
        case _ where Task.isCancelled: self.init(499, "the client has left")
        default:
            report(error)
            self.init(500, "the server failed; its log has the reason")
        }
    }

    public var description: String { detail }

    /// Makes a 400 that names the field.
    public static func invalid(_ field: String, _ message: String) -> Problem {
        invalid([Detail(field: field, message: message)])
    }

    static func invalid(_ errors: [Detail]) -> Problem {
        let shown = Array(errors.prefix(mostDetails))
        return Problem(400, shown.map { "\($0.field): \($0.message)" }.joined(separator: "; "), errors: shown)
    }

    /// Makes a 401.
    public static func unauthorized(_ detail: String, cause: RefusalCause? = nil) -> Problem {
        Problem(401, detail, cause: cause)
    }
    /// Makes a 403.
    public static func forbidden(_ detail: String, cause: RefusalCause? = nil) -> Problem {
        Problem(403, detail, cause: cause)
    }
    /// Makes a 404.
    public static func notFound(_ detail: String, cause: RefusalCause? = nil) -> Problem {
        Problem(404, detail, cause: cause)
    }
    /// Makes a 404 that names the missing thing.
    public static func missing(_ subject: RefusalCause.Subject, _ name: String? = nil, _ detail: String) -> Problem {
        Problem(404, detail, cause: RefusalCause(.notFound, subject, name))
    }
    /// Makes a 409.
    public static func conflict(_ detail: String, cause: RefusalCause? = nil) -> Problem {
        Problem(409, detail, cause: cause)
    }
    /// Makes a 413.
    public static func tooLarge(limitBytes: Int) -> Problem {
        Problem(
            413, "the body is too large; this route takes at most \(limitBytes) bytes",
            cause: RefusalCause(.tooLarge, limit: limitBytes))
    }
    /// Makes a 503.
    public static func unavailable(_ part: Part, _ detail: String) -> Problem { Problem(503, detail, part: part) }

    static func title(of status: Int) -> String { titles[status] ?? "Status \(status)" }

    private static let generalCodes: [Int: RefusalCause.Code] = [
        401: .loginNeeded, 403: .forbidden, 404: .notFound, 405: .methodNotAllowed, 408: .timeout, 409: .conflict,
        410: .notFound, 412: .changed, 413: .tooLarge, 415: .unsupportedMediaType, 429: .tooManyRequests,
        503: .unavailable,
    ]

    private static let titles = [
        200: "OK", 201: "Created", 202: "Accepted", 204: "No Content", 304: "Not Modified", 400: "Bad Request",
        401: "Unauthorized", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed", 408: "Request Timeout",
        409: "Conflict", 410: "Gone", 412: "Precondition Failed", 413: "Content Too Large",
        415: "Unsupported Media Type", 422: "Unprocessable Content", 429: "Too Many Requests",
        500: "Internal Server Error", 501: "Not Implemented", 502: "Bad Gateway", 503: "Service Unavailable",
    ]
}

/// An error that knows its answer. Any other error of a handler is logged and answered with 500.
public protocol ProblemConvertible: Error {
    var problem: Problem { get }
}
