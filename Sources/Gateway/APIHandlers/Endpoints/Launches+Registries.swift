import APIRequests
import Operations
import REST

/// The routes for logins at registries of images. None of them answers with a password.
extension Launches {
    private static let registry = Parameter.path("registry", "The registry's host.", example: "ghcr.io")
    private static let namespace = Parameter.text("namespace", "The login's namespace, if it has one.", example: "team")
    private static let loginOwner = Parameter.text("organisation", "Its organisation.", example: "default")

    var registryRoutes: [Route] {
        [
            .json(
                .get, "/v2/registries", "Lists the registry logins, without their passwords.",
                parameters: Paging.parameters, handler: listRegistries),
            .json(
                .post, "/v2/registries", "Adds or replaces a registry login.", access: .role(.operator),
                body: NewRegistryLogin.self, handler: addRegistry
            ).described("It serves the pulls and builds of one organisation, on every node. Nothing restarts."),
            .json(
                .delete, "/v2/registries/{registry}", "Removes a registry login.", access: .role(.operator),
                parameters: [Self.registry, Self.namespace, Self.loginOwner], handler: removeRegistry),
        ]
    }

    /// Removes the logins of an organisation that was removed.
    public func removeRegistries(of organisation: String) async throws {
        try await explaining { try await LaunchStore(client: client).removeRegistries(of: organisation) }
    }

    private func listRegistries(_ call: Call) async throws -> Listing<ListedRegistry> {
        let all = try await explaining { try await LaunchStore(client: client).registries() }
        return try call.page(all.filter { call.caller.may(.viewer, in: $0.organisation) }) {
            "\($0.organisation) \($0.registry)"
        }
    }

    private func addRegistry(_ call: Call, _ body: NewRegistryLogin) async throws -> ListedRegistry {
        let (name, organisation) = try await addressedLogin(body.registry, of: body.organisation, call)
        return try await explaining {
            try await store(as: call.caller).addRegistry(
                name, user: body.user, password: body.password, organisation: organisation)
        }
    }

    private func removeRegistry(_ call: Call) async throws -> ListedRegistry {
        let text = "\(call[Self.registry])/\(call[Self.namespace] ?? "")"
        let (name, organisation) = try await addressedLogin(text, of: call[Self.loginOwner], call)
        return try await explaining {
            try await store(as: call.caller).removeRegistry(name, organisation: organisation)
        }
    }

    private func addressedLogin(_ text: String, of named: String?, _ call: Call) async throws -> (RegistryName, String)
    {
        let organisation = try await choose(named, for: call.caller)
        call.audit(organisation: organisation)
        let name = try await explaining { try RegistryName(text) }
        call.audit(subject: name.description)
        return (name, organisation)
    }
}
