import Operations
import REST

/// The routes for the image in which nodes run BuildKit.
extension Launches {
    var builderRoutes: [Route] {
        [
            .json(.get, "/v2/builder", "Lists the builder's images.", access: .admin) { call in
                try await explaining { try await self.store(as: call.caller).builder() }
            },
            .json(
                .post, "/v2/builder/renew", "Makes the builder's image anew, from Debian's present packages.",
                access: .admin, body: BuilderRenewal.self, handler: renewBuilder
            ).described("It answers 409 with the log while the image is being made. Send the same request again."),
        ]
    }

    private func renewBuilder(_ call: Call, _ renewal: BuilderRenewal) async throws -> BuilderStatus {
        try await explaining { try await store(as: call.caller).renewBuilder(renewal) }
    }
}

extension BuilderRenewal: Exemplified {
    public static let examples = [#"{"attempt": "5f3a9c"}"#]
}
