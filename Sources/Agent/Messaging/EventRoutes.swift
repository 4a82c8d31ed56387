import EtcdClient
import EventStream
import LaunchModel

/// Answers `GET …?from=POSITION&wait=DURATION` with a page of events.
enum EventRoutes {
    /// - Parameter launch: earlier events are left out, because the name may have been another organisation's.
    static func answer(_ request: WebRequest, assembly: String?, since launch: Int64 = 0, _ client: EtcdClient)
        async throws -> WebReply
    {
        guard request.method == "GET" else { throw WebReply(405, error: "events are read by GET") }
        if let complaint = assembly.flatMap(Names.complaint(about:)) { throw WebReply(400, error: complaint) }
        try request.allow(["from", "wait"])
        let stream = EventStream(client, assembly: assembly)
        let from = request.query["from"] ?? "0"
        guard let position = from == "now" ? try await stream.end() : EventPosition(from) else {
            throw WebReply(400, error: "from must be 0, now, or a position from an earlier answer")
        }
        var page = try await stream.read(from: position, wait: request.wait())
        page.events.removeAll { $0.position.revision < launch }
        return try WebReply(json: page)
    }
}
