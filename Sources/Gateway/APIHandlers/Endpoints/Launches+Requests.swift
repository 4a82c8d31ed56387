import EventStream
import LaunchModel
import Operations
import REST
import Waiting

extension EventPosition: CustomSchema {
    public static var schema: JSONSchema { .string() }
    public static var placeholder: Self { .start }
}

/// The routes for requests and for the events of all assemblies, which programs follow by waiting.
extension Launches {
    private static let id = Parameter.path("id", "The request's id, or the beginning of it.")
    private static let wait = Parameter.integer(
        "wait", "The most seconds to wait for an end or an event; over 50 count as 50.", 0...60
    ).or(0)
    private static let from = Parameter.text("from", "0, now, or the `next` of an earlier answer.", example: "0")

    var requestRoutes: [Route] {
        [
            .json(
                .get, "/v2/requests", "Lists what was asked of the engine, the oldest first.",
                parameters: [Parameters.assembly] + Paging.parameters, handler: requests),
            .json(
                .get, "/v2/requests/{id}", "Shows a request, or waits for its end.", parameters: [Self.id, Self.wait],
                handler: request),
            .json(
                .get, "/v2/events", "Lists the events after a position, or waits for one.",
                parameters: [Parameters.assembly, Self.from, Self.wait], handler: eventPage),
        ]
    }

    /// Proxies such as nginx give up on an answer after 60 s, so a wait ends well before that.
    private static func endOfWait(_ call: Call) -> ContinuousClock.Instant { .now + .seconds(min(call[wait], 50)) }

    private func requests(_ call: Call) async throws -> Listing<TrackedRequest> {
        let only = call[Parameters.assembly]
        let all = try await snapshot().requests(in: call.caller.scope)
        return try call.page(
            all.filter { only == nil || ($0.value.subject == only && $0.value.action != .drain) }, by: \.position)
    }

    private func request(_ call: Call) async throws -> TrackedRequest {
        func find(_ id: String) async throws -> TrackedRequest {
            try await explaining {
                let current = try await snapshot()
                var visible = current.requests(in: call.caller.personScope)
                if call.caller.limits != nil {
                    visible = visible.filter { tracked in
                        let name = tracked.value.subject
                        return tracked.value.action != .drain
                            && call.caller.keyCovers(
                                current.original(of: name), in: current.owner(of: name, at: tracked.position))
                    }
                }
                return try LaunchStore.request(id, among: visible)
            }
        }
        let (found, deadline) = (try await find(call[Self.id]), Self.endOfWait(call))
        if found.value.state.isFinal || call[Self.wait] == 0 { return found }
        try await poll(every: .milliseconds(50), atMost: deadline - .now) {
            await view.latest?.inventory.requests[found.id]?.value.state.isFinal != false
        }
        return try await find(found.id)
    }

    /// Reads the store's history, because the view lacks the events that were trimmed or destroyed.
    private func eventPage(_ call: Call) async throws -> EventPage {
        let (name, from, scope) = (call[Parameters.assembly], call[Self.from] ?? "0", call.caller.scope)
        if let complaint = name.flatMap(Names.complaint(about:)) { throw Problem.invalid("assembly", complaint) }
        let (stream, deadline) = (EventStream(client, assembly: name), Self.endOfWait(call))
        guard var position = from == "now" ? try await explaining({ try await stream.end() }) : EventPosition(from)
        else {
            throw Problem.invalid("from", "must be 0, now, or the position of an event, such as 1234.shop.17")
        }
        while true {
            var page = try await explaining { try await stream.read(from: position, wait: deadline - .now) }
            let snapshot = try await snapshot()
            page.events = page.events.compactMap { entry in
                guard scope.includes(snapshot.owner(of: entry.assembly, at: entry.position.revision)) else {
                    return nil
                }
                var entry = entry
                entry.event = snapshot.hide(entry.event, of: entry.assembly, at: entry.position.revision)
                return entry
            }
            if !scope.includes(name.flatMap(snapshot.organisation)) {
                // The gap's text and the next position may name other organisations' assemblies, so remove those names.
                page.gap = page.gap.map { _ in "earlier events may be missing, because they were trimmed or compacted" }
                page.next = page.next.naming(only: page.events.last?.position)
            }
            if !page.events.isEmpty || page.gap != nil || deadline <= .now { return page }
            position = page.next
        }
    }
}
