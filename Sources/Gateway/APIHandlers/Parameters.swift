import LaunchModel
import REST
import TextParsing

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
        timeAgo(text).map { min($0, dayMilliseconds) }
    }

    /// Reads an age, or a time in the past, as the milliseconds since then.
    static func timeAgo(_ text: String) -> Int64? {
        let now = Timestamp.now.milliseconds
        guard let start = try? TimeText.span(text, now: now).lowerBound, start < now else { return nil }
        return now - start
    }
}

extension Call {
    /// Tells the pages of one list apart in a memo.
    var pageKey: String { "\(self[Paging.limit]) \(self[Paging.cursor].map { "after \($0)" } ?? "first")" }
}
