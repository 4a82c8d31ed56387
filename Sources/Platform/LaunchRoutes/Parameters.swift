import AssemblyFile
import REST

/// The parameters that routes of several files share.
enum Parameters {
    static let name = Parameter.path("name", "The assembly.", example: "shop")
    static let assembly = Parameter.text("assembly", "Only this assembly.", example: "shop")
    static let volumes = Parameter.flag("volumes", "Also delete its volumes, and its keys and queues under /app/.")
    static let pagedName: [any AnyParameter] = [name] + Paging.parameters

    /// The agents keep no more feedback than this.
    static let dayMilliseconds: Int64 = 86_400_000

    /// Parses a span of the past in milliseconds, and cuts it to a day.
    @Sendable static func span(_ text: String) -> Int64? {
        (try? Quantity.duration(text)).flatMap { $0 > 0 ? min($0, dayMilliseconds) : nil }
    }
}

extension Call {
    /// Tells the pages of one list apart in a memo.
    var pageKey: String { "\(self[Paging.limit]) \(self[Paging.cursor].map { "after \($0)" } ?? "first")" }
}
