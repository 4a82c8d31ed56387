import APIRequests
import AssemblySources
import Deployments
import EtcdClient
import LaunchModel
import Operations
import REST

/// The routes for an assembly's previews.
///
/// None of them goes through `perform`. A preview has no secret of production, and hiding those in an answer would
/// confirm the guesses of a key that may only make previews.
extension Launches {
    private static let previewKey = Parameter.path(
        "key", "The preview, such as a pull request's number.", example: "12")

    var previewRoutes: [Route] {
        let all = "/v2/assemblies/{name}/previews"
        let access = Route.Access.role(.operator)
        let named: [any AnyParameter] = [Parameters.name]
        let keyed: [any AnyParameter] = [Parameters.name, Self.previewKey]
        let listing = Route.json(
            .get, all, "Lists the previews, with their settings.", parameters: named, handler: listPreviews)
        let changing = Route.json(
            .patch, all, "Changes the settings of the previews.", access: access, parameters: named,
            body: PreviewChange.self, handler: changePreviews
        ).described("A change of `hasData`, `hasInternet`, `isPublic` or the password ends all open previews.")
        let password = Route.json(
            .post, "/v2/assemblies/{name}/preview-password", "Shows the login in front of the previews.",
            access: access, parameters: named, handler: showPreviewLogin)
        let deploying = Route.json(
            .put, "\(all)/{key}", "Launches or updates a preview from a project's files.", access: access,
            parameters: keyed, body: PreviewRequest.self, status: 202, handler: deployPreview
        ).described("It answers with a deployment of the preview's copy. With a `token`, the call can be repeated.")
        let removing = Route.json(
            .delete, "\(all)/{key}", "Removes a preview with its data.", access: access, parameters: keyed, status: 202,
            handler: removePreview)
        return [listing, changing, password, deploying.limitingBody(to: Upload.maximumBodyBytes), removing]
    }

    /// Returns the trial of a preview's copy; nil for any other name. A copy that has failed to launch has no mark.
    func previewTrial(ofCopy name: String) async throws -> Trial? {
        guard let id = TrialID(ofAssembly: name) else { return nil }
        let stored: KeyValue? = try await explaining { try await client.get(.key(id.key)).first }
        guard let stored, let trial = try? Trial(json: stored.value) else { return nil }
        return trial.purpose == .preview && trial.copyName == name ? trial : nil
    }

    private func listPreviews(_ call: Call) async throws -> PreviewOverview {
        let grant = try await grant(.viewer, on: call[Parameters.name], to: call.caller)
        var overview: PreviewOverview = try await explaining { try await grant.store.previews(of: grant.name) }
        // Hide the variables' values from viewers and limited keys, because a pull request's file may declare any variable
        // secret.
        if !call.caller.may(.operator, in: grant.organisation) || call.caller.limits != nil {
            for index in (overview.values ?? []).indices { overview.values?[index].value = nil }
        }
        return overview
    }

    private func changePreviews(_ call: Call, _ change: PreviewChange) async throws -> PreviewOverview {
        let grant = try await grantChange(of: call[Parameters.name], call)
        let overview: PreviewOverview = try await explaining {
            try await grant.store.changePreviews(of: grant.name, change)
        }
        call.audit(detail: Self.auditDetail(of: change))
        return overview
    }

    private static func auditDetail(of change: PreviewChange) -> String {
        var parts: [String] = []
        let switches: [(name: String, value: Bool?)] = [
            ("pull requests", change.pullRequests), ("public", change.isPublic), ("data", change.hasData),
            ("internet", change.hasInternet), ("bots", change.bots), ("statuses", change.statuses),
            ("registry logins", change.registryLogins),
        ]
        for entry in switches {
            if let isOn = entry.value { parts.append("\(entry.name) \(isOn ? "on" : "off")") }
        }
        if let limit = change.limit { parts.append("limit \(limit)") }
        if let seconds = change.lifetimeSeconds { parts.append("lifetime \(seconds) s") }
        if change.file != nil { parts.append("the file") }
        if change.renewsPassword == true { parts.append("a new password") }
        if let variables = try? change.variables?.resolved() {
            parts.append("the variables \(variables.names.prefix(20).joined(separator: ", "))")
        }
        return parts.joined(separator: "; ")
    }

    private func showPreviewLogin(_ call: Call) async throws -> PreviewLogin {
        let grant = try await grantChange(of: call[Parameters.name], call)
        return try await explaining { try await grant.store.previewLogin(of: grant.name) }
    }

    private func deployPreview(_ call: Call, _ request: PreviewRequest) async throws -> Deployment {
        let grant = try await grantChange(of: call[Parameters.name], call)
        let key = try Self.checkedPreviewKey(call)
        let upload = Upload(base64: request.base64, entry: request.entry)
        let credentialID: String? = call.caller.deploymentRights?.credentialID
        let deployment: Deployment = try await explaining {
            try await grant.store.deployPreview(
                key, of: grant.name, from: upload, token: request.token, credentialID: credentialID)
        }
        call.audit(detail: "preview \(key); deployment \(deployment.number) of \(deployment.assembly)")
        let path = "/v2/deployments/\(deployment.assembly)/\(deployment.number)"
        call.setHeader("Location", "\(path)?organisation=\(deployment.organisation)")
        return deployment
    }

    private func removePreview(_ call: Call) async throws -> PreviewSummary {
        let grant = try await grantChange(of: call[Parameters.name], call)
        let key = try Self.checkedPreviewKey(call)
        call.audit(detail: "preview \(key)")
        let mayDestroy: Bool = call.caller.limits?.verbs?.contains(.destroy) ?? true
        return try await explaining {
            try await grant.store.removePreview(key, of: grant.name, sparingPullRequests: !mayDestroy)
        }
    }

    private static func checkedPreviewKey(_ call: Call) throws -> String {
        let key = call[Self.previewKey]
        if let complaint = PreviewContract.complaint(aboutKey: key) { throw Problem.invalid("key", complaint) }
        return key
    }
}
