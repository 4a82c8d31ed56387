import AnalyticsClient
import AnalyticsModel
import FairShares
import LaunchRecords
import REST
import TextParsing

/// The routes that pass queries on to the analytics.
///
/// Each query is limited to the caller's organisations. In a cluster without an analytics the answers are empty and say so.
public struct SearchRoutes: Sendable {
    private let client: AnalyticsClient
    /// The analytics reads for a few callers at a time, and the others wait in one queue.
    private let searches = Shares(each: 32, assured: 4)

    private let assembly = Parameter.text("assembly", "Only this assembly, also if it is gone.", example: "shop")
    private let component = Parameter.text("component", "Only components of this name.", example: "web")
    private let instance = Parameter.parsed("instance", "Only this instance.", example: "shop.web.0") { InstanceID($0) }
    private let node = Parameter.text("node", "Only this node.", example: "m1")
    private let launch = Parameter.integer("launch", "Only this launch of the assembly's name.", 1...(1 << 53))
    private let since = Parameter.time("since", "The start: \(TimeText.forms).", example: "2h")
    private let until = Parameter.time("until", "The end, in the same forms. A day is included whole.", example: "0s")
    private let text = Parameter.text(
        "text",
        "Words, \"phrases\" and beginnings* that must all occur. field:value looks in a field of JSON or logfmt, and -word excludes lines.",
        example: "refused")
    private let level = Parameter.choice("level", "Only this level and worse ones.", of: Level.self)

    private var scopeParameters: [any AnyParameter] { [assembly, component, instance, node, launch, since, until] }

    public init(_ client: AnalyticsClient) { self.client = client }

    /// The routes under /v2/search.
    public var routes: [Route] { [search, around, download, samples].map { $0.sharing(searches) } }

    /// The state of the analytics, for /v2/health.
    public func health() async -> PartHealth {
        let (state, detail) = await client.health()
        return PartHealth(state == .ok ? .ok : state == .away ? .away : .none, detail: detail)
    }

    private var search: Route {
        let order = Parameter.choice("order", "Which lines come first.", of: LineQuery.Order.self).or(.newest)
        let cursor = Parameter.parsed("cursor", "The `next` of the page before.", example: "9000000000000000000") {
            Int64($0)
        }
        let parameters = scopeParameters + [text, level, order, Paging.limit, cursor]
        return .json(.get, "/v2/search/logs", "Searches the kept lines.", parameters: parameters) { call in
            var query = lineQuery(call)
            (query.order, query.limit, query.cursor) = (call[order], call[Paging.limit], call[cursor])
            return try await ask { try await client.lines(query) } ?? LinePage(.absent)
        }
    }

    private var around: Route {
        let id = Parameter.parsed("id", "The id of a line.", example: "1798192800000000001") { Int64($0) }.required()
        let lines = Parameter.integer("lines", "How many lines on each side.", 1...1_000).or(10)
        return .json(
            .get, "/v2/search/logs/around", "Shows a line among its instance's lines.", parameters: [id, lines]
        ) { call in
            var query = LineQuery()
            (query.around, query.limit, query.scope.organisations) = (call[id], call[lines], organisations(of: call))
            return try await ask { try await client.lines(query) } ?? LinePage(.absent)
        }
    }

    private var download: Route {
        .raw(
            .get, "/v2/search/logs/download", "Downloads kept lines, oldest first.",
            parameters: scopeParameters + [text, level], produces: ["text/plain"]
        ) { call in
            var query = lineQuery(call)
            query.askForWholeLog()
            guard let first = try await ask({ try await client.text(query) }) else {
                throw Problem.notFound(AnalyticsError.absent.description)
            }
            let name =
                call[instance]?.description ?? call[assembly].flatMap { Names.complaint(about: $0) == nil ? $0 : nil }
            return .download(fileName: "\(name ?? "megam").log") { [query] write in
                var page = first
                while true {
                    if !page.text.isEmpty { try await write(Array(page.text.utf8)) }
                    guard page.next != nil else { return }
                    page = try await client.text(query, after: page)
                }
            }
        }
    }

    private var samples: Route {
        let metric = Parameter.texts("metric", "Only these metrics.")
        let points = Parameter.integer("points", "About how many points a graph has.", 1...2_000).or(300)
        let summary = "Gives graphs of kept samples, of the last day by default."
        return .json(.get, "/v2/search/samples", summary, parameters: scopeParameters + [metric, points]) { call in
            var query = SampleQuery()
            (query.scope, query.metrics, query.points) = (scope(call), call[metric], call[points])
            query.scope.since = query.scope.since ?? (query.scope.until ?? Timestamp.now.milliseconds) - 86_400_000
            return try await ask { try await client.graphs(query) } ?? Graphs(.absent)
        }
    }

    private func lineQuery(_ call: Call) -> LineQuery {
        var query = LineQuery()
        (query.scope, query.text, query.level) = (scope(call), call[text], call[level])
        return query
    }

    private func scope(_ call: Call) -> AnalyticsModel.Scope {
        var scope = AnalyticsModel.Scope()
        scope.organisations = organisations(of: call)
        (scope.assembly, scope.component, scope.instance) = (call[assembly], call[component], call[instance])
        (scope.node, scope.launch) = (call[node], call[launch].map { Int64($0) })
        (scope.since, scope.until) = (call[since]?.lowerBound, call[until]?.upperBound)
        return scope
    }

    private func organisations(of call: Call) -> [String]? { call.caller.isAdmin ? nil : Array(call.caller.roles.keys) }

    /// Returns nil if the cluster has no analytics.
    private func ask<Answer>(_ question: () async throws -> Answer) async throws -> Answer? {
        do { return try await question() } catch AnalyticsError.absent {
            return nil
        } catch AnalyticsError.away(let reason) {
            throw Problem.unavailable(.analytics, reason)
        } catch let error as QueryError { throw Problem.invalid(error.field, error.message) }
    }
}
