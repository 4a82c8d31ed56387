import APIRequests
import Operations
import REST

/// The routes for the permissions and quotas of organisations. They are in the store, where the engine reads them.
extension Launches {
    private static let owner = Parameter.path("organisation", "The organisation.", example: "default")

    var organisationRoutes: [Route] {
        let one = "/v2/organisations/{organisation}"
        return [
            .json(
                .get, one, "Shows an organisation's permissions, quota and usage.", parameters: [Self.owner],
                handler: showOrganisation),
            .json(
                .post, "\(one)/grant", "Grants permissions.", access: .admin, parameters: [Self.owner],
                body: PermissionChoice.self, handler: grantPermissions
            ).described(
                "They are root, user:NAME, node-files, outside-keys, container-engine, metadata, privileged and "
                    + "preview-builds."),
            .json(
                .post, "\(one)/revoke", "Revokes permissions.", access: .admin, parameters: [Self.owner],
                body: PermissionChoice.self, handler: revokePermissions
            ).described("Runs that need one go on until they end, and do not start again."),
            .json(
                .post, "\(one)/set-quota", "Sets a quota.", access: .admin, parameters: [Self.owner],
                body: QuotaChange.self, handler: setQuota
            ).described("`none` removes a limit, and a missing field keeps it. A lower quota stops nothing."),
        ]
    }

    private func showOrganisation(_ call: Call) async throws -> OrganisationStatus {
        let name = call[Self.owner]
        try call.caller.require(.viewer, in: name)
        // A member's role proves that it exists, so members need no database for this.
        if call.caller.roles[name] == nil { try await requireOrganisation(name) }
        var status = try await snapshot().status(ofOrganisation: name)
        status.trials = try await explaining { try await LaunchStore(client: client).trialUsage(of: name) }
        return status
    }

    private func grantPermissions(_ call: Call, _ choice: PermissionChoice) async throws -> OrganisationStatus {
        try await changeRules(call, detail: choice.permissions) { try await $0.grant(choice.permissions, to: $1) }
    }

    private func revokePermissions(_ call: Call, _ choice: PermissionChoice) async throws -> OrganisationStatus {
        try await changeRules(call, detail: choice.permissions) { try await $0.revoke(choice.permissions, from: $1) }
    }

    private func setQuota(_ call: Call, _ change: QuotaChange) async throws -> OrganisationStatus {
        let limits = [
            ("cores", change.cores), ("memory", change.memory), ("instances", change.instances),
            ("machines", change.machines), ("routes", change.routes),
        ]
        let detail = limits.compactMap { field, limit in limit.map { "\(field)=\($0)" } }
        return try await changeRules(call, detail: detail) { try await $0.setQuota(of: $1, to: change) }
    }

    private func changeRules(
        _ call: Call, detail: [String], _ body: (LaunchStore, _ name: String) async throws -> OrganisationStatus
    ) async throws -> OrganisationStatus {
        let name = call[Self.owner]
        call.audit(subject: name, organisation: name, detail: detail.joined(separator: " "))
        try await requireOrganisation(name)
        return try await explaining { try await body(store(as: call.caller), name) }
    }

    private func requireOrganisation(_ name: String) async throws {
        guard try await organisationExists(name) else {
            throw Problem.missing(.organisation, name, "there is no organisation \(name); an admin can add it")
        }
    }
}
