import Dispatch
import Incidents
import Operations
import REST
import Waiting

/// The routes for incidents, channels, the status and the forecast of a loss.
extension Launches {
    private struct Silence: Codable, Exemplified {
        static let examples = [#"{"seconds": 7200}"#]
        var seconds: Int
    }

    private static let incident = Parameter.path("incident", "The incident's number.", example: "7")
    private static let all = Parameter.flag("all", "Also the closed ones.")
    private static let channel = Parameter.path("channel", "The channel.", example: "mail")
    private static let channelOwner = Parameter.text(
        "organisation", "Its organisation. Without it, an admin means the admins' channel.", example: "default")
    private static let lose = Parameter.text(
        "lose", "Nodes or zones, with commas between.", maxLength: 4_096, example: "m1")

    var incidentRoutes: [Route] {
        let (one, channel) = ("/v2/incidents/{incident}", "/v2/channels/{channel}")
        let named: [any AnyParameter] = [Self.channel, Self.channelOwner]
        return [
            .json(
                .get, "/v2/status", "Shows incidents, backups, and what the loss of each machine would cost.",
                handler: status),
            .json(.get, "/v2/what-if", "Plays the loss of nodes or zones.", parameters: [Self.lose], handler: whatIf),
            .json(
                .get, "/v2/incidents", "Lists the open incidents, the newest first.",
                parameters: [Self.all] + Paging.parameters,
                handler: listIncidents),
            .json(.get, one, "Shows an incident.", parameters: [Self.incident]) { call in
                IncidentReport(try await self.incident(call), at: .now, sees: call.caller.reader.sees)
            },
            .json(
                .post, "\(one)/silence", "Holds an incident's messages back for a time; 0 seconds end that.",
                access: .role(.operator), parameters: [Self.incident], body: Silence.self, handler: silence),
            .json(
                .get, "/v2/channels", "Lists the channels, without their URLs and secrets.",
                parameters: Paging.parameters
            ) { call in
                try call.page(try await self.snapshot().incidents.listedChannels(for: call.caller.reader)) {
                    "\($0.organisation ?? "") \($0.name)"
                }
            },
            .json(
                .post, "/v2/channels", "Adds a channel, and queues a test message.", access: .role(.operator),
                body: ChannelOrder.self, handler: addChannel
            ).described("The channel's `status.test` names the message when the engine has tried it."),
            .json(.post, "\(channel)/test", "Queues a test message.", access: .role(.operator), parameters: named) {
                call in
                try await self.change(channel: call) { try await $0.testChannel($1, organisation: $2) }
            },
            .json(
                .delete, channel, "Removes a channel with its waiting messages.", access: .role(.operator),
                parameters: named
            ) { call in
                try await self.change(channel: call) { try await $0.removeChannel($1, organisation: $2) }
            },
        ]
    }

    /// Removes the channels and incidents of an organisation that was removed.
    public func forgetIncidents(of organisation: String) async throws {
        try await explaining { try await LaunchStore(client: client).forgetIncidents(of: organisation) }
    }

    func status(_ call: Call) async throws -> ClusterStatus {
        let snapshot = try await snapshot()
        let outlook = try await explaining { try await outlooks.outlook(of: snapshot) }
        return ClusterStatus(
            snapshot.inventory, snapshot.incidents, drills: snapshot.drills, offsite: snapshot.offsite,
            outlook: outlook, for: call.caller.reader)
    }

    private func whatIf(_ call: Call) async throws -> LossForecast {
        guard let place = forecasts.take(for: call.caller.scope.description) else {
            throw Problem(429, "too many forecasts are under way; try again in a moment")
        }
        defer { place.hold() }
        let inventory = try await snapshot().inventory
        let forecast = try await explaining {
            let store = try await client.voters(besides: inventory)
            let lost = try inventory.nodes(
                named: (call[Self.lose] ?? "").split(separator: ",").map(String.init), voters: store.voters)
            return try await DispatchQueue.global().result {
                inventory.forecaster(on: store).forecast(lossOf: lost)
            }
        }
        let reader = call.caller.reader
        return forecast.showing { reader.sees(assembly: $0, in: inventory) }
    }

    private func listIncidents(_ call: Call) async throws -> Listing<IncidentReport> {
        let reports = try await snapshot().incidents.reports(for: call.caller.reader, all: call[Self.all])
        // Paging sorts by ascending text keys. `Int.max - id` puts the newest incident first, and always has the same number
        // of digits.
        return try call.page(reports) { "\(Int.max - $0.id)" }
    }

    private func incident(_ call: Call) async throws -> Incident {
        guard let id = Int(call[Self.incident]) else {
            throw Problem.invalid("incident", "must be a number; megam incidents lists them")
        }
        let book = try await snapshot().incidents
        return try await explaining { try book.entry(id, for: call.caller.reader).incident }
    }

    private func silence(_ call: Call, _ silence: Silence) async throws -> IncidentReport {
        let incident = try await incident(call)
        call.audit(
            subject: "\(incident.number)", organisation: incident.finding.organisation,
            detail: "for \(silence.seconds)s")
        if let organisation = incident.finding.organisation {
            try call.caller.require(.operator, in: organisation)
        } else if !call.caller.isAdmin {
            throw Problem.forbidden("only an admin silences an incident of the cluster", cause: .init(.adminOnly))
        }
        return try await explaining {
            try await store(as: call.caller).silence(incident.number, seconds: silence.seconds)
        }
    }

    private func addChannel(_ call: Call, _ given: ChannelOrder) async throws -> TestedChannel {
        var order = given
        order.organisation = try await owner(named: given.organisation, call)
        let added = try await explaining { try await store(as: call.caller).addChannel(order) }
        call.audit(subject: added.channel.name, detail: "\(added.channel.kind.rawValue) at \(added.channel.host)")
        return added
    }

    private func change<Answer>(channel call: Call, _ body: (LaunchStore, String, String?) async throws -> Answer)
        async throws -> Answer
    {
        call.audit(subject: call[Self.channel])
        let organisation = try await owner(named: call[Self.channelOwner], call)
        return try await explaining { try await body(store(as: call.caller), call[Self.channel], organisation) }
    }

    /// Returns nil for the admins.
    private func owner(named: String?, _ call: Call) async throws -> String? {
        if named == nil, call.caller.isAdmin { return nil }
        let organisation = try await choose(named, for: call.caller)
        call.audit(organisation: organisation)
        return organisation
    }
}

extension Caller {
    fileprivate var reader: Reader { isAdmin ? .admin : .member(of: Set(roles.keys)) }
}

extension ChannelOrder: Exemplified {
    package static let examples = [#"{"kind": "webhook", "url": "https://hooks.example.org/megam"}"#]
}
