/// A call that changes something, or tried to.
public struct AuditedCall: Sendable {
    /// The caller's email.
    public var who: String
    public var credential: Caller.Credential
    /// As ``Caller/credentialID``.
    public var credentialID = ""
    public var peer: String
    public var method: String
    /// The route's pattern, such as `/v2/assemblies/{name}`.
    public var route: String
    public var path: String
    /// The route's summary.
    public var summary: String
    /// The status of the answer; 0 before the handler has run.
    public var status = 0
    /// The thing that is changed: the path's parameters, unless the handler names it.
    public var subject: String?
    public var organisation: String?
    public var detail: String?
}

/// Records changes in two steps, so that a crash between them leaves no change unrecorded.
public protocol Auditor: Sendable {
    /// Records the attempt and returns the number of its entry. If this throws, the change is not made.
    func begin(_ call: AuditedCall) async throws -> Int64

    /// Adds the subject, the organisation and the detail to an entry whose change has not been made yet.
    func amend(_ call: AuditedCall, entry: Int64) async throws

    /// Records the outcome. `entry` is nil for a call that was refused before its handler, or was open to anyone.
    func finish(_ call: AuditedCall, entry: Int64?) async
}
