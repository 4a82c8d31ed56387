import FairShares

/// An operation of the API: its declaration and its handler.
public struct Route: Sendable {
    /// The table answers HEAD and OPTIONS by itself.
    public enum Method: String, Sendable {
        case get = "GET"
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    /// The callers that reach the handler.
    public enum Access: Hashable, Sendable {
        case anyone, person, admin
        /// The role in any organisation. The handler must check it for the organisation concerned.
        case role(Role)
    }

    public let method: Method
    public let path: String
    public let summary: String
    public let access: Access
    let pattern: PathPattern
    let parameters: [any AnyParameter]
    let accepts: [String]
    let produces: [String]
    let answerSchema: JSONSchema?
    let statuses: [Int]
    var handler: @Sendable (Call) async throws -> Reply
    var bodySchema: JSONSchema?
    var details: String?
    var maxBodyBytes = Route.usualBodyBytes
    var isHidden = false
    var isAudited = true
    var auditsReads = false
    var isConditional = false
    var isResumable = false
    var ignoresUnknownParameters = false
    var pool: Shares?
    var keyVerbs: [KeyLimits.Verb] = []
    var isOpenWithoutSecondFactor = false

    static let usualBodyBytes = 1 << 20
    static let jsonType = "application/json"
    static let eventsType = "text/event-stream"

    /// Declares a route that takes bytes of the media types `accepts` and makes its own reply.
    /// - Parameter schema: describes the answer if it is JSON.
    public static func raw(
        _ method: Method, _ path: String, _ summary: String, access: Access = .person,
        parameters: [any AnyParameter] = [], accepts: [String] = [], produces: [String], schema: JSONSchema? = nil,
        statuses: [Int] = [200], handler: @escaping @Sendable (Call) async throws -> Reply
    ) -> Route {
        Route(
            method: method, path: path, summary: summary, access: access, pattern: PathPattern(path),
            parameters: parameters, accepts: accepts, produces: produces, answerSchema: schema, statuses: statuses,
            handler: handler)
    }

    /// Declares a route that takes no body and answers with JSON.
    public static func json<Answer: Codable & SendableMetatype>(
        _ method: Method, _ path: String, _ summary: String, access: Access = .person,
        parameters: [any AnyParameter] = [], status: Int = 200,
        handler: @escaping @Sendable (Call) async throws -> Answer
    ) -> Route {
        raw(
            method, path, summary, access: access, parameters: parameters, produces: [jsonType],
            schema: .of(Answer.self), statuses: [Answer.self == NoContent.self ? 204 : status]
        ) { try .json(await handler($0), status: status) }
    }

    /// Declares a route that takes JSON and answers with JSON. An empty body counts as `{}`.
    public static func json<Body: Decodable & SendableMetatype, Answer: Codable & SendableMetatype>(
        _ method: Method, _ path: String, _ summary: String, access: Access = .person,
        parameters: [any AnyParameter] = [], body: Body.Type, status: Int = 200,
        handler: @escaping @Sendable (Call, Body) async throws -> Answer
    ) -> Route {
        raw(
            method, path, summary, access: access, parameters: parameters, accepts: [jsonType], produces: [jsonType],
            schema: .of(Answer.self), statuses: [Answer.self == NoContent.self ? 204 : status]
        ) { try .json(await handler($0, JSONBody.decode(Body.self, from: $0.body)), status: status) }
        .with(\.bodySchema, .of(Body.self))
    }

    /// Declares a GET that answers with server-sent events. The handler throws its problems before it returns the feed.
    public static func events<Event: Codable & SendableMetatype>(
        _ path: String, _ summary: String, access: Access = .person, parameters: [any AnyParameter] = [],
        of event: Event.Type, handler: @escaping @Sendable (Call) async throws -> EventFeed
    ) -> Route {
        raw(.get, path, summary, access: access, parameters: parameters, produces: [eventsType], schema: .of(event)) {
            reply(streaming: try await handler($0))
        }
    }

    /// Declares such a stream as a POST, for arguments that are too long for a query. It must change nothing,
    /// unless it is ``audited()``.
    public static func events<Body: Decodable & SendableMetatype, Event: Codable & SendableMetatype>(
        posting path: String, _ summary: String, parameters: [any AnyParameter] = [], body: Body.Type,
        of event: Event.Type,
        handler: @escaping @Sendable (Call, Body) async throws -> EventFeed
    ) -> Route {
        raw(
            .post, path, summary, parameters: parameters, accepts: [jsonType], produces: [eventsType],
            schema: .of(event)
        ) {
            reply(streaming: try await handler($0, JSONBody.decode(Body.self, from: $0.body)))
        }.with(\.bodySchema, .of(Body.self)).unaudited()
    }

    private static func reply(streaming feed: EventFeed) -> Reply {
        // Without this header nginx holds the events back.
        var reply = Reply(contentType: eventsType, headers: ["x-accel-buffering": "no"])
        reply.body = .events(feed)
        return reply
    }

    /// Replaces the limit of 1 MiB.
    public func limitingBody(to bytes: Int) -> Route { with(\.maxBodyBytes, bytes) }

    /// Leaves the route out of OpenAPI, and ignores unknown parameters.
    public func hidden() -> Route { with(\.isHidden, true).ignoringUnknownParameters() }

    /// Marks a POST that changes nothing. It is cancelled when its client leaves.
    public func unaudited() -> Route { with(\.isAudited, false) }

    /// Marks a stream whose start is a change.
    public func audited() -> Route { with(\.isAudited, true) }

    /// Marks a GET that starts work on the nodes, so that it gets an entry in the audit.
    public func auditingReads() -> Route { with(\.auditsReads, true) }

    /// Adds a longer text for OpenAPI.
    public func described(_ text: String) -> Route { with(\.details, text) }

    /// Declares that the handler honours `If-Match`. Other changes refuse that header.
    public func conditional() -> Route { with(\.isConditional, true) }

    /// Declares that the events have ids, and that the handler honours `Last-Event-ID`.
    public func resumable() -> Route { with(\.isResumable, true) }

    /// Accepts a query with parameters that the route does not declare.
    public func ignoringUnknownParameters() -> Route { with(\.ignoresUnknownParameters, true) }

    /// Limits the calls at a time, by organisation. Several routes may have one pool.
    package func sharing(_ pool: Shares) -> Route { with(\.pool, pool) }

    /// Admits limited keys that have one of these verbs. If the path has a `{name}`, it must be one of the key's assemblies.
    public func openToKeys(with verbs: [KeyLimits.Verb]) -> Route { with(\.keyVerbs, verbs) }

    /// Admits a person who must still set up a second factor.
    public func openWithoutSecondFactor() -> Route { with(\.isOpenWithoutSecondFactor, true) }

    /// Lets `wrapper` take each call. It gets the route's own handler too.
    package func wrapped(
        in wrapper: @escaping @Sendable (Call, @Sendable (Call) async throws -> Reply) async throws -> Reply
    ) -> Route {
        let inner = handler
        var route = self
        route.handler = { call in try await wrapper(call, inner) }
        return route
    }

    private func with<Value>(_ field: WritableKeyPath<Route, Value>, _ value: Value) -> Route {
        var route = self
        route[keyPath: field] = value
        return route
    }
}
