import AnalyticsClient
import AnalyticsModel
import ArgumentParser
import GatewayClient
import LaunchModel
import Operations
import TextParsing

struct SearchCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "search", abstract: "Search the lines that megam-analytics keeps, also of what is gone.",
        discussion: """
            A line must have all terms, as whole words and in any case. A term with spaces is a phrase, and one that \
            ends with * is the beginning of a word. field:value looks in a field of JSON or logfmt, and -term excludes \
            lines. The newest lines come first. With -o json each is an object.

              megam search "connection refused" 10.0.0.7 --since 2h
              megam search --in shop.web --level error -C 3
              megam search status:500 -path:/health --since yesterday
              megam search --in shop --all > shop.log

            \(CommandStatus.help)
            """)

    @Argument(help: "Words, phrases, addresses or paths; none for every line.")
    var terms: [String] = []

    @Option(
        name: .customLong("in"), help: .init("An assembly, one of its components, or one instance.", valueName: "name"))
    var subject: String?

    @Option(help: "Only lines that were written on this node.")
    var node: String?

    @Option(help: "Only lines of this level or a worse one.")
    var level: Level?

    @Option(help: "The start: \(TimeText.forms).", transform: { try timeSpan($0).lowerBound })
    var since: Int64?

    @Option(help: "The end, in the same forms. A day is included whole.", transform: { try timeSpan($0).upperBound })
    var until: Int64?

    @Option(help: "At most so many lines (default: 100).")
    var limit: Int?

    @Flag(help: "All lines, oldest first.")
    var all = false

    @Option(name: [.customShort("C"), .long], help: "Also so many lines of the same instance before and after each.")
    var context = 0

    @OptionGroup var global: GlobalOptions

    /// Moves the excluded terms of a search behind `--`. The parser would read `-health` as the options `-h`, `-e` and so on.
    static func protectingExclusions(in arguments: [String]) -> [String] {
        let head = arguments.prefix { $0 != "--" }
        let globalValues = Set(
            head.indices.filter { GlobalOptions.withValues.contains(head[$0]) }.map { $0 + 1 })
        guard let command = head.indices.first(where: { !head[$0].hasPrefix("-") && !globalValues.contains($0) }),
            head[command] == configuration.commandName
        else { return arguments }
        var (kept, excluded) = (Array(head[...command]), [String]())
        for (before, word) in zip(head[command...], head[(command + 1)...]) {
            let isValue = before.hasPrefix("--") && !before.contains("=") && before != "--all"
            let isOption = word.wholeMatch(of: /-|--.*|-[Coh](=.*)?|-C[0-9]+|-o(json|yaml|table)/) != nil
            if word.hasPrefix("-"), !isOption, !isValue { excluded.append(word) } else { kept.append(word) }
        }
        return excluded.isEmpty ? arguments : kept + ["--"] + excluded + Array(arguments.dropFirst(head.count + 1))
    }

    func validate() throws {
        if limit ?? 1 < 1 { throw ValidationError("--limit must be at least 1") }
        if all, limit != nil { throw ValidationError("give --all or --limit, not both") }
        if !(0...1_000).contains(context) { throw ValidationError("--context must be from 0 to 1000") }
    }

    func run(in session: Session) async throws {
        var query = try query()
        let limit = all ? .max : limit ?? 100
        var shown = 0
        while true {
            query.limit = min(limit - shown, 1_000)
            let page = try await session.search(query)
            for hit in page.items { try await show(hit, in: session) }
            shown += page.items.count
            guard let next = page.next.flatMap({ Int64($0) }) else { break }
            if shown >= limit {
                return session.console.complain("these are the newest \(shown); --limit or --all shows more")
            }
            query.cursor = next
        }
        if shown == 0 { session.console.complain("no kept line matches") }
    }

    private func query() throws -> LineQuery {
        var query = LineQuery()
        if let subject { query.scope = try Scope(subject: subject) }
        query.text = SearchText.joining(terms)
        (query.scope.node, query.scope.since, query.scope.until, query.level) = (node, since, until, level)
        if all { query.askForWholeLog() }
        return query
    }

    private func show(_ hit: KeptLine, in session: Session) async throws {
        var around = LineQuery()
        (around.around, around.limit) = (Int64(hit.id), context)
        for line in context == 0 ? [hit] : try await session.search(around).items {
            try session.printNext(line) {
                let cells = SearchText.removingColours(line.plain).split(
                    separator: "\t", omittingEmptySubsequences: false)
                let mark = context == 0 ? "" : line == hit ? "> " : "  "
                return mark + cells.map { printable(String($0)) }.joined(separator: "\t")
            }
        }
        if context > 0, session.format == .table { try session.console.write("\n") }
    }
}

extension Level: ExpressibleByArgument {}

extension Scope {
    fileprivate init(subject: String) throws {
        self.init()
        let parts = subject.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        (assembly, component, instance) = (parts.first, parts.dropFirst().first, InstanceID(subject))
        guard instance != nil || (parts.count <= 2 && parts.allSatisfy { Names.complaint(about: $0) == nil }) else {
            throw CommandFailure(
                .usage, "--in \"\(subject)\": write ASSEMBLY, ASSEMBLY.COMPONENT or ASSEMBLY.COMPONENT.INDEX")
        }
    }
}

extension Session {
    /// Returns an error that points to `megam search`, if `error` is about a missing subject whose lines are kept.
    func pointingToSearch(_ error: any Error, subject: String) async -> any Error {
        guard (error as? OperationError)?.kind == .notFound || (error as? GatewayError)?.status == 404,
            let scope = try? Scope(subject: subject)
        else { return error }
        var query = LineQuery()
        (query.scope, query.limit) = (scope, 1)
        guard let page = try? await search(query), !page.items.isEmpty else { return error }
        return CommandFailure(.failed, "\(subject) is gone; `megam search --in \(subject) --all` shows its kept lines")
    }

    fileprivate func search(_ query: LineQuery) async throws -> LinePage {
        do {
            if let directStore { return try await AnalyticsClient(store: directStore.client).lines(query) }
            let path = ["search", "logs"] + (query.around == nil ? [] : ["around"])
            let page: LinePage = try await requireGateway().get(path, query: parameters(of: query))
            guard page.analytics != .absent else { throw AnalyticsError.absent }
            return page
        } catch let error as AnalyticsError {
            throw CommandFailure(.failed, error.description)
        } catch let error as QueryError { throw CommandFailure(.usage, error.description) }
    }

    private func parameters(of query: LineQuery) -> [String: String?] {
        if let id = query.around { return ["id": "\(id)", "lines": "\(query.limit)"] }
        func time(_ milliseconds: Int64?) -> String? { milliseconds.map { "\(Timestamp(milliseconds: $0))" } }
        let scope = query.scope
        return [
            "text": query.text, "level": query.level?.rawValue, "order": query.order.rawValue,
            "limit": "\(query.limit)",
            "cursor": query.cursor?.description, "assembly": scope.assembly, "component": scope.component,
            "instance": scope.instance?.description, "node": scope.node, "since": time(scope.since),
            "until": time(scope.until),
        ]
    }
}
