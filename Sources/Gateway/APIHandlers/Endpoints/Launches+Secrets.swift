import APIRequests
import LaunchModel
import Operations
import REST
import SecretRedaction

/// The routes for stored secrets. None of them answers with a value.
extension Launches {
    private static let secret = Parameter.path("secret", "The secret.", example: "db-password")

    var secretRoutes: [Route] {
        let one = "/v2/secrets/{name}/{secret}"
        let both = [Parameters.name, Self.secret]
        return [
            .json(
                .get, "/v2/secrets", "Lists the secrets, without their values.",
                parameters: [Parameters.assembly] + Paging.parameters, handler: listSecrets),
            .json(
                .put, one, "Sets a secret.", access: .role(.operator), parameters: both, body: SecretValue.self,
                handler: setSecret
            ).described("The assembly need not be launched yet. Runs get the value at their next start."),
            .json(.delete, one, "Removes a secret.", access: .role(.operator), parameters: both, handler: removeSecret),
        ]
    }

    /// Throws a 409 if the organisation has a secret that no assembly of it uses.
    public func requireNoLeftSecrets(of organisation: String) async throws {
        let snapshot = try await snapshot()
        for secret in try await secrets(of: nil) where secret.organisation == organisation {
            guard snapshot.organisation(of: secret.assembly) != organisation else { continue }
            throw Problem.conflict(
                "\(organisation) still has secrets of \(secret.assembly); megam secrets rm removes them",
                cause: .init(.inUse, .secret, secret.name, organisation: organisation))
        }
    }

    func secrets(of assembly: String?) async throws -> [ListedSecret] {
        try await explaining { try await LaunchStore(client: client).secrets(of: assembly) }
    }

    private func listSecrets(_ call: Call) async throws -> Listing<ListedSecret> {
        let shown = try await secrets(of: call[Parameters.assembly]).filter {
            call.caller.may(.viewer, in: $0.organisation)
        }
        return try call.page(shown) { "\($0.assembly) \($0.name)" }
    }

    private func addressedSecret(_ call: Call) async throws -> SecretID {
        call.audit(subject: call[Parameters.name])
        try call.caller.requireUnreserved(call[Parameters.name])
        let id = try await explaining { try SecretID(checking: call[Self.secret], of: call[Parameters.name]) }
        call.audit(detail: "the secret \(id.name)")
        return id
    }

    /// The store checks the organisation again in the transaction, so a change of owner meanwhile refuses the call.
    private func setSecret(_ call: Call, _ body: SecretValue) async throws -> ListedSecret {
        let id = try await addressedSecret(call)
        let caller = call.caller
        let launchedIn = try await snapshot().organisation(of: id.assembly)
        let keptIn = try await secrets(of: id.assembly).first?.organisation
        // Without a role in the owner, the caller learns only that the name is taken.
        let owner = (launchedIn ?? keptIn).flatMap { caller.may(.viewer, in: $0) ? $0 : nil }
        call.audit(organisation: owner)
        let organisation = try await choose(body.organisation ?? owner, for: caller)
        call.audit(organisation: organisation)
        if launchedIn == nil, keptIn == nil { try await requireNoForeignData(id.assembly, for: organisation, caller) }
        return try await explaining {
            try await store(as: caller).setSecret(id, to: body.value, organisation: organisation)
        }
    }

    private func removeSecret(_ call: Call) async throws -> ListedSecret {
        let id = try await addressedSecret(call)
        let shown = try await secrets(of: id.assembly).filter { call.caller.may(.viewer, in: $0.organisation) }
        guard let owner = shown.first(where: { $0.name == id.name })?.organisation else {
            throw LaunchStore.missing(id, among: shown.map(\.name)).problem
        }
        call.audit(organisation: owner)
        try call.caller.require(.operator, in: owner)
        return try await explaining { try await store(as: call.caller).removeSecret(id, organisation: owner) }
    }
}
