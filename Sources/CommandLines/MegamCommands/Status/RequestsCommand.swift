import ArgumentParser
import LaunchModel
import Operations

struct RequestsCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "requests", abstract: "List what was asked of the engine, or follow one request.",
        discussion: """
            --wait ends with 0 when the request is done, with 3 when it has failed, and with 1 when a later one has \
            superseded it.

            \(CommandStatus.help)
            """)

    @Argument(help: "A request's id, or the beginning of it.")
    var id: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if waiting.wait, id?.isEmpty ?? true { throw ValidationError("--wait needs the id of a request") }
    }

    func run(in session: Session) async throws {
        guard let id else {
            let requests = try await session.cluster.requests()
            return try session.print(requests) { table(requests).text(within: session.console.width) }
        }
        let found = try await session.cluster.request(id)
        if !found.value.state.isFinal { await session.announce("") }
        let request = try await session.follow(found, waiting)
        try session.print(request) { table([request]).text(within: session.console.width) }
    }

    private func table(_ requests: [TrackedRequest]) -> Table {
        let authors = AuthorColumn(hasVerified: requests.contains { $0.value.verified == true })
        var table = Table("ID", "ACTION", "SUBJECT", "STATE", "TRIES", "AGE", authors.title)
        for request in requests {
            let value = request.value
            let retry = value.state.isFinal ? nil : value.retryAt.map { "next try at \(Words.time($0))" }
            table.add(
                request.id, value.action.rawValue, request.target, value.state.rawValue, "\(value.attempts)",
                Words.age(since: value.time), authors.cell(value.by, isVerified: value.verified),
                notes: [value.reason, retry].compactMap(\.self))
        }
        return table
    }
}
