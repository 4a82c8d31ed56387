import FairShares

/// All routes of a server. It answers calls and describes itself as OpenAPI.
public struct RouteTable: Sendable {
    /// Reads the whole body of a request, or throws a 413.
    public typealias ReadBody = @Sendable (_ limitBytes: Int) async throws -> [UInt8]

    /// The more specific patterns come first.
    let routes: [Route]
    private(set) var schemas = SchemaCatalogue()
    let authenticator: (any Authenticator)?
    let auditor: (any Auditor)?
    let uploads: (any UploadStore)?
    /// The open streams of events, by organisation.
    var streams = Shares(each: 8_192, assured: 64)
    /// The credential of an open stream is checked this often, and it gets a heartbeat every third time.
    var streamCheckInterval = Duration.seconds(5)

    /// Without an authenticator, only the routes that are open to anyone can be called.
    /// - Throws: ``DeclarationError``.
    public init(
        _ routes: [Route], authenticator: (any Authenticator)? = nil, auditor: (any Auditor)? = nil,
        uploads: (any UploadStore)? = nil
    ) throws {
        self.routes = routes.sorted { $0.pattern.kinds.lexicographicallyPrecedes($1.pattern.kinds) }
        self.authenticator = authenticator
        self.auditor = auditor
        self.uploads = uploads
        var shapes: Set<[String]> = []
        var mistakes: [String] = []
        for route in routes {
            let name = "\(route.method.rawValue) \(route.path)"
            if !shapes.insert([route.method.rawValue] + route.pattern.shape).inserted {
                mistakes.append("\(name) is declared twice")
            }
            let declared = route.parameters.filter { $0.declaration.isInPath }.map { $0.declaration.name }
            if declared.sorted() != route.pattern.names.sorted() {
                mistakes.append("\(name) declares the path parameters \(declared)")
            }
            for case let schema? in [route.bodySchema, route.answerSchema] {
                do { try schemas.add(schema) } catch { mistakes.append("\(name): \(error)") }
            }
        }
        try schemas.add(.of(Problem.self))
        guard mistakes.isEmpty else { throw DeclarationError(description: mistakes.joined(separator: "\n")) }
    }

    /// Answers a call whose body is at hand.
    public func answer(_ head: CallHead, body: [UInt8] = []) async -> Reply {
        let read: ReadBody = { limit in
            guard body.count <= limit else { throw Problem.tooLarge(limitBytes: limit) }
            return body
        }
        return await answer(head, readBody: read, report: { _ in }).reply
    }

    /// Answers a call, and tells which route it reached.
    /// - Parameters:
    ///   - readBody: is called at most once, and only when the body is needed.
    ///   - identify: gets the caller as soon as they are known. A signed body is read before that.
    ///   - report: gets the errors that are answered with 500.
    public func answer(
        _ head: CallHead, readBody: @escaping ReadBody, identify: @escaping @Sendable (Caller) -> Void = { _ in },
        report: @escaping @Sendable (any Error) -> Void
    ) async -> (reply: Reply, route: Route?) {
        let segments = PathPattern.segments(of: head.path)
        let method = head.onlyReads ? .get : Route.Method(rawValue: head.method)
        var allowed: Set<String> = []
        for route in routes {
            guard let captures = route.pattern.match(segments) else { continue }
            // Skip a catch-all route (`{name*}`) if its method differs, or if a more specific route has matched the path.
            // Otherwise it would turn a 404 into a 405, or a 405 into a 404.
            if route.pattern.kinds.last == .rest, route.method != method || !allowed.isEmpty { continue }
            if route.method == method {
                let run: @Sendable () async -> Reply = {
                    var exchange = Exchange(
                        self, route, head, captures: captures, readBody: readBody, identify: identify, report: report)
                    return await exchange.run()
                }
                // A change is not cancelled half way when its client leaves.
                let isChange = route.isAudited && !head.onlyReads
                return (isChange ? await Task { await run() }.value : await run(), route)
            }
            allowed.formUnion(route.method == .get ? ["GET", "HEAD"] : [route.method.rawValue])
        }
        if allowed.isEmpty { return (Reply(.missing(.path, nil, "there is nothing at \(head.path.prefix(200))")), nil) }
        let methods = allowed.sorted().joined(separator: ", ")
        var reply = head.method == "OPTIONS" ? Reply(status: 204) : Reply(Problem(405, "this path takes \(methods)"))
        reply.headers["allow"] = methods
        return (reply, nil)
    }
}
