import Synchronization

/// A request that has passed the checks of its route, as the handler sees it.
public final class Call: Sendable {
    /// The handler's additions to the answer and to the audit.
    struct Notes {
        var headers: [String: String] = [:]
        var version: String?
        var audit: AuditedCall
    }

    public let head: CallHead
    public let body: [UInt8]
    public let caller: Caller
    private let arguments: Arguments
    let notes: Mutex<Notes>
    private let entry: Int64?
    private let auditor: (any Auditor)?

    /// - Parameter entry: the number of the call's entry in the audit, if it has one yet.
    init(
        head: CallHead, body: [UInt8], caller: Caller, arguments: Arguments, audit: AuditedCall,
        entry: Int64?, auditor: (any Auditor)?
    ) {
        self.entry = entry
        self.auditor = auditor
        self.head = head
        self.body = body
        self.caller = caller
        self.arguments = arguments
        notes = Mutex(Notes(audit: audit))
    }

    /// Returns the value of a parameter that the route declares.
    public subscript<Value>(parameter: Parameter<Value>) -> Value {
        do { return try parameter.read(arguments.texts(of: parameter.declaration)) } catch {
            // The declared parameters were read once before the handler ran.
            preconditionFailure("the route does not declare its parameter \(parameter.declaration.name)")
        }
    }

    /// The id of the last event that a client got before it connected again.
    public var lastEventID: String? { head.headers["last-event-id"].flatMap { $0.isEmpty ? nil : $0 } }

    /// Sets a header of the answer.
    public func setHeader(_ name: String, _ value: String) { notes.withLock { $0.headers[name.lowercased()] = value } }

    /// Gives the browser a cookie that scripts cannot read. nil deletes it.
    public func setSessionCookie(_ token: String?, maxAgeSeconds: Int = 0) {
        guard head.allowsCookies else { return }
        var cookie = "\(head.cookieName)=\(token ?? ""); Path=/; HttpOnly; SameSite=Strict"
        if token == nil || maxAgeSeconds > 0 { cookie += "; Max-Age=\(token == nil ? 0 : maxAgeSeconds)" }
        setHeader("set-cookie", head.baseURL.hasPrefix("https:") ? cookie + "; Secure" : cookie)
    }

    /// Puts the resource's version into the ETag, from where it comes back as ``expectedVersion``.
    public func setVersion(_ version: String) { notes.withLock { $0.version = version } }

    /// The version that `If-Match` names; nil without the header and for `*`.
    public var expectedVersion: String? {
        guard let header = head.headers["if-match"], header != "*" else { return nil }
        return EntityTag.version(of: EntityTag.tags(in: header).first ?? "")
    }

    /// Throws a 412 if `If-Match` names another version.
    public func requireVersion(_ current: String) throws {
        guard let expectedVersion, expectedVersion != current else { return }
        throw Problem(412, "this has changed since you read it; read it again and send its new ETag as If-Match")
    }

    /// Writes what ``audit(subject:organisation:detail:who:)`` has added, without waiting for the end of the call. If
    /// this throws, the change must not be made.
    public func writeAudit() async throws {
        if let (number, notes) = auditEntry { try await auditor?.amend(notes, entry: number) }
    }

    /// The call's entry in the audit, with what the handler has added so far; nil if it has none yet.
    package var auditEntry: (number: Int64, notes: AuditedCall)? { entry.map { ($0, notes.withLock { $0.audit }) } }

    /// Adds to the call's entry in the audit. On a route that is open to anyone, `who` makes the entry.
    public func audit(subject: String? = nil, organisation: String? = nil, detail: String? = nil, who: String? = nil) {
        notes.withLock { notes in
            if let subject { notes.audit.subject = subject }
            if let organisation { notes.audit.organisation = organisation }
            if let detail { notes.audit.detail = detail }
            if let who { notes.audit.who = who }
        }
    }
}
