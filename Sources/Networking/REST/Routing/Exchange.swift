import FairShares
import LaunchRecords

/// Takes one call through the checks of its route, the audit and the handler.
struct Exchange {
    private let table: RouteTable
    private let route: Route
    private let head: CallHead
    private let captures: [PathPattern.Capture]
    private let body: LazyBody
    private let identify: @Sendable (Caller) -> Void
    private let report: @Sendable (any Error) -> Void
    private var audit: AuditedCall
    private var takenUpload: (id: String, caller: Caller)?

    init(
        _ table: RouteTable, _ route: Route, _ head: CallHead, captures: [PathPattern.Capture],
        readBody: @escaping RouteTable.ReadBody, identify: @escaping @Sendable (Caller) -> Void,
        report: @escaping @Sendable (any Error) -> Void
    ) {
        self.table = table
        self.route = route
        self.head = head
        self.captures = captures
        self.identify = identify
        self.report = report
        body = LazyBody { try await readBody(route.maxBodyBytes) }
        let names = captures.compactMap { try? Arguments.decode($0.value, field: $0.name) }
        audit = AuditedCall(
            who: "", credential: .none, peer: head.peer, method: head.method, route: route.path, path: head.path,
            summary: route.summary, subject: names.isEmpty ? nil : names.joined(separator: "/"))
    }

    mutating func run() async -> Reply {
        let auditor = route.isAudited && (!head.onlyReads || route.auditsReads) ? table.auditor : nil
        var entry: Int64?
        let reply: Reply
        do {
            let (caller, arguments, bytes) = try await admit()
            let slot = try takeSlot(for: caller)
            if route.access != .anyone { entry = try await auditor?.begin(audit) }
            let call = Call(
                head: head, body: bytes, caller: caller, arguments: arguments, audit: audit, entry: entry,
                auditor: auditor)
            reply = await handle(call, holding: slot)
        } catch {
            reply = Reply(Problem(error, report: report))
        }
        // A client tries again after a 503.
        if let (id, caller) = takenUpload {
            await table.uploads?.releaseUpload(id, of: caller, keep: reply.status == 503)
        }
        audit.status = reply.status
        if !audit.who.isEmpty { await auditor?.finish(audit, entry: entry) }
        return reply
    }

    private mutating func admit() async throws -> (Caller, Arguments, body: [UInt8]) {
        var caller = Caller.nobody
        if route.access != .anyone {
            guard let authenticator = table.authenticator else { throw Problem.unauthorized("nobody can log in here") }
            caller = try await authenticator.authenticate(head) { [body] in try await body.bytes() }
            (audit.who, audit.credential) = (caller.email, caller.credential)
            audit.credentialID = caller.credentialID
            identify(caller)
            if !route.isOpenWithoutSecondFactor { try caller.requireSecondFactor() }
            try caller.require(route.access)
            try caller.require(oneOf: route.keyVerbs)
            for (name, value) in captures where name == "name" {
                caller = try caller.about(pathName: Arguments.decode(value, field: name))
            }
        }
        let arguments = try Arguments(
            captures: captures, query: head.query, route: route,
            bodyFields: table.schemas.fieldNames(of: route.bodySchema))
        if !head.onlyReads, let tags = head.headers["if-match"], tags != "*" {
            guard route.isConditional else { throw Problem.invalid("If-Match", "is not supported by this route") }
            guard !tags.contains(",") else { throw Problem.invalid("If-Match", "must be one ETag") }
        }
        var bytes = mayHaveBody ? try await body.bytes() : []
        if route.takesUpload, let id = arguments.texts(of: Route.upload.declaration).first, let uploads = table.uploads
        {
            guard Self.isBlank(bytes) else {
                throw Problem.invalid("upload", "replaces the body; send only one of them")
            }
            bytes = try await uploads.takeUpload(id, of: caller, limitBytes: route.maxBodyBytes)
            takenUpload = (id, caller)
            try checkJSON(bytes)
        } else {
            try check(bytes)
        }
        return (caller, arguments, bytes)
    }

    /// A stream keeps a connection and a task for as long as its client likes, so all streams have a pool.
    private func takeSlot(for caller: Caller) throws -> Shares.Slot? {
        guard let pool = route.pool ?? (route.produces.contains(Route.eventsType) ? table.streams : nil) else {
            return nil
        }
        if let slot = pool.take(for: caller.shareholder) { return slot }
        throw Problem(
            429, "your organisation has too many such calls open; try again when some have ended",
            cause: .init(.tooManyRequests))
    }

    /// The body of a read is fetched only to refuse it, because it would hold parameters that have no effect.
    private var mayHaveBody: Bool {
        let isAnnounced =
            head.headers["content-length", default: "0"] != "0" || head.headers["transfer-encoding"] != nil
        return !head.onlyReads || (isAnnounced && !route.ignoresUnknownParameters && !route.queryNames.isEmpty)
    }

    private static func isBlank(_ bytes: [UInt8]) -> Bool {
        bytes.isEmpty || (try? JSONBody.decode(JSONTree.self, from: bytes)) == .object([:])
    }

    /// Finds the parameters of the query in a body that is a JSON object or a form.
    private func misplacedParameters(in bytes: [UInt8]) -> [Problem.Detail] {
        let names: [String]
        if case .object(let fields)? = try? JSONBody.decode(JSONTree.self, from: bytes) {
            names = Array(fields.keys)
        } else {
            names = String(decoding: bytes, as: UTF8.self).split(separator: "&").map { String($0.prefix { $0 != "=" }) }
        }
        return route.queryNames.filter(names.contains).map { .misplaced($0, .parameter) }
    }

    private func check(_ bytes: [UInt8]) throws {
        guard !route.accepts.isEmpty else {
            // Options that were put into the body by mistake must not be dropped in silence.
            if Self.isBlank(bytes) { return }
            let misplaced = misplacedParameters(in: bytes)
            throw misplaced.isEmpty ? Problem.invalid("body", "this route takes no body") : Problem.invalid(misplaced)
        }
        guard bytes.isEmpty || route.accepts.contains(where: { $0 == "*/*" || $0 == head.mediaType }) else {
            throw Problem(415, "send the header Content-Type: \(route.accepts.joined(separator: " or "))")
        }
        guard head.headers["content-encoding", default: "identity"] == "identity" else {
            throw Problem(415, "send the body without a Content-Encoding")
        }
        try checkJSON(bytes)
    }

    private func checkJSON(_ bytes: [UInt8]) throws {
        guard let schema = route.bodySchema else { return }
        let mistakes = table.schemas.mistakes(in: try JSONBody.decode(JSONTree.self, from: bytes), schema)
        guard mistakes.isEmpty else {
            func isParameter(_ mistake: Problem.Detail) -> Bool {
                mistake.cause?.code == .unknownName && route.queryNames.contains(mistake.field)
            }
            throw Problem.invalid(mistakes.map { isParameter($0) ? .misplaced($0.field, .parameter) : $0 })
        }
    }

    private mutating func handle(_ call: Call, holding slot: Shares.Slot?) async -> Reply {
        var reply: Reply
        do { reply = try await route.handler(call) } catch { reply = Reply(Problem(error, report: report)) }
        let notes = call.notes.withLock { $0 }
        audit = notes.audit
        reply.headers.merge(notes.headers) { _, noted in noted }
        reply.addEntityTag(version: notes.version, for: head)
        let mayGoOn = rightsCheck(of: call.caller)
        let interval = table.streamCheckInterval
        switch reply.body {
        case .bytes: slot?.hold()
        case .events(let feed):
            // When the caller's rights change the feed ends, and the client connects again.
            let supervised = feed.supervised(checkEvery: interval, report: report, mayGoOn: mayGoOn)
            reply.body = .events(
                EventFeed { send in
                    defer { slot?.hold() }
                    try await supervised.produce(send)
                })
        case .stream(let produce):
            let supervised = Self.supervised(produce, checkEvery: interval, mayGoOn)
            reply.body = .stream { write in
                defer { slot?.hold() }
                try await supervised(write)
            }
        }
        return reply
    }

    /// Returns a check that the caller has the rights with which a long answer began.
    private func rightsCheck(of caller: Caller) -> @Sendable () async throws -> Bool {
        let authenticator = route.access == .anyone ? nil : table.authenticator
        return {
            guard let authenticator else { return true }
            let current: Caller?
            do { current = try await authenticator.refresh(caller) } catch { return true }
            guard var current else {
                throw Problem.unauthorized("the session or key has ended; log in again", cause: .init(.credentialEnded))
            }
            current.assembly = caller.assembly
            return current == caller
        }
    }

    private typealias Download = @Sendable (_ write: @escaping Reply.Write) async throws -> Void

    /// Cuts a download off when the check fails.
    private static func supervised(
        _ produce: @escaping Download, checkEvery interval: Duration,
        _ mayGoOn: @escaping @Sendable () async throws -> Bool
    ) -> Download {
        { write in
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await produce(write) }
                group.addTask {
                    repeat { try await Task.sleep(for: interval) } while try await mayGoOn()
                    throw Problem.forbidden("the caller's rights have changed")
                }
                defer { group.cancelAll() }
                try await group.next()
            }
        }
    }
}

/// Reads a body once, for the authenticator or else for the handler.
private actor LazyBody {
    private let read: @Sendable () async throws -> [UInt8]
    private var reading: Task<[UInt8], any Error>?

    init(_ read: @escaping @Sendable () async throws -> [UInt8]) { self.read = read }

    func bytes() async throws -> [UInt8] {
        let task = reading ?? Task { [read] in try await read() }
        reading = task
        return try await task.value
    }
}
