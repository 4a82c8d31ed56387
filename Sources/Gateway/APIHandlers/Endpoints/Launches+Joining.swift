import APIRequests
import CloudOperations
import REST

/// The route by which the web UI adds a person's own server.
extension Launches {
    var joiningRoute: Route {
        Route.json(
            .post, "/v2/join-lines", "Makes a line of shell that adds a server.", access: .admin,
            body: JoinOrder.self, handler: makeJoinLine
        )
        .described("The line works once, within an hour. It installs the packages from this gateway's machine.")
    }

    private func makeJoinLine(_ call: Call, _ order: JoinOrder) async throws -> JoinLine {
        let asVoter: Bool = order.voter == true
        call.audit(subject: String(order.name.prefix(100)), detail: asVoter ? "as a voter" : nil)
        let made = try await withClouds(call) { clouds in
            try await clouds.joinLine(for: order.name, at: order.address, asVoter: asVoter, by: self.boot)
        }
        return JoinLine(line: made.line, expiresAt: made.expiresAt)
    }
}
