import APIRequests
import EtcdClient
import Operations
import REST

extension Launches {
    /// Describes the events of the stream for OpenAPI.
    private struct StreamEvent: Codable, CustomSchema {
        static var schema: JSONSchema {
            .anyOf([.of(Broadcast.PartStates.self), .of(Overview.self), .of(OverviewChange.self)])
        }
        static var placeholder: Self { Self() }
    }

    var overviewRoutes: [Route] {
        [
            Route.json(.get, "/v2/overview", "Shows problems, assemblies, nodes and recent history.") { call in
                try await self.snapshot().encodedOverview(of: call.caller.scope)
            },
            Route.events("/v2/stream", "Follows the overview.", of: StreamEvent.self) { call in
                EventFeed { send in try await self.broadcast.feed(call.caller.scope, to: send) }
            }.described(
                "`parts` says which parts are unreachable. `overview` replaces all that came before, and `change` amends it."
            ),
            Route.json(.get, "/v2/engine", "Names the leading engine, or warns that no fit one leads.") { _ in
                let inventory = try await self.snapshot().inventory
                return EngineLeadership(leader: inventory.engineLeader?.valueText, warning: inventory.engineWarning)
            },
        ]
    }
}

extension ClusterSnapshot {
    func encodedOverview(of scope: Scope) throws -> Encoded<Overview> {
        try memo.value("\(scope) \(activityRevision)") { try Encoded(overview(of: scope)) }
    }
}
