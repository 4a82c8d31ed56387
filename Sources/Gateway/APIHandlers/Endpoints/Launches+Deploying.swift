import APIRequests
import AgentClient
import AssemblySources
import Deployments
import LaunchModel
import Operations
import REST

/// The routes that plan and store a deployment, from a file or from a change of settings.
extension Launches {
    /// A request to deploy, after its file was read.
    private struct Intent {
        let grant: Grant
        let order: DeploymentOrder
        /// nil without a file, and for an excerpt, whose sender has passed on the bundles.
        let reading: Excerpt.Reading?
        let secrets: Set<String>
    }

    var deployingRoutes: [Route] {
        let access = Route.Access.role(.operator)
        let planning = Route.json(
            .post, "/v2/deployments/plan", "Shows what a deployment would do.", access: access,
            body: DeployRequest.self, handler: planDeployment
        ).described("With only `name` and `settings`, it plans a change of settings.")
        let deploying = Route.json(
            .post, "/v2/deployments", "Launches or updates an assembly by a stored deployment.", access: access,
            body: DeployRequest.self, status: 202, handler: deploy
        ).described("The cluster carries it out, also if the caller leaves. With a `token`, the call can be repeated.")
        let setting = Route.json(
            .post, "/v2/settings/{name}", "Changes an assembly's settings.", access: access,
            parameters: [Parameters.name], body: SettingsRequest.self, handler: changeSettings
        ).described("A deployment applies them. If the assembly is not launched, they wait for its launch.")
        return [
            planning.unaudited().limitingBody(to: Upload.maximumBodyBytes),
            deploying.limitingBody(to: Upload.maximumBodyBytes), setting,
        ]
    }

    private func planDeployment(_ call: Call, _ request: DeployRequest) async throws -> DeploymentPlan {
        let intent = try await readIntent(request, call)
        let grant = intent.grant
        return try await perform(grant, secrets: intent.secrets) { store in
            var planned: DeploymentPlan = try await forbidding {
                try await store.planDeployment(intent.order, of: grant.name, in: grant.organisation)
            }
            planned.plan?.warnings += intent.reading?.warnings ?? []
            return planned
        }
    }

    private func deploy(_ call: Call, _ request: DeployRequest) async throws -> Deployment {
        let intent = try await readIntent(request, call)
        let (grant, upload) = (intent.grant, request.file.upload)
        let order = intent.order
        let source = Deployment.Source(request.sourceKind, fileName: upload.fileName ?? upload.excerpt?.fileName)
        let bundles = intent.reading?.bundles ?? []
        let deployment: Deployment = try await perform(grant, secrets: intent.secrets) { store in
            var warnings: [String] = []
            var stored: Deployment = try await forbidding {
                try await store.submitDeployment(
                    order, of: grant.name, in: grant.organisation, source: source, token: request.token
                ) {
                    warnings = try await BundleUpload(store.client).send(bundles)
                }
            }
            if !warnings.isEmpty { stored.warnings = warnings }
            return stored
        }
        call.audit(detail: Self.auditDetail(of: deployment, setting: deployment.source.settings ?? []))
        let location = "/v2/deployments/\(grant.name)/\(deployment.number)?organisation=\(grant.organisation)"
        call.setHeader("Location", location)
        return deployment
    }

    private func changeSettings(_ call: Call, _ request: SettingsRequest) async throws -> SettingsChanged {
        let grant = try await grantDeployment(of: call[Parameters.name], in: request.organisation, call)
        let changes = try await resolve(request.changes, by: call.caller)
        let changed: SettingsChanged = try await perform(grant, secrets: changes.secrets) { store in
            try await forbidding {
                try await store.submitSettings(
                    changes, of: grant.name, in: grant.organisation, rights: call.caller.deploymentRights,
                    token: request.token)
            }
        }
        call.audit(detail: Self.auditDetail(of: changed.deployment, setting: changes.names))
        return changed
    }

    private static func auditDetail(of deployment: Deployment?, setting names: [String]) -> String {
        let subject = deployment.map { "deployment \($0.number)" } ?? "before the launch"
        guard !names.isEmpty else { return subject }
        return "\(subject); the settings \(names.prefix(20).joined(separator: ", "))"
    }

    /// Checks the right to deploy a name, which may be launched or free, and names it in the audit.
    ///
    /// The grant's store expects no particular launch, because an earlier deployment may launch the name at any moment.
    /// The store's functions compare the organisation instead.
    func grantDeployment(of name: String, in named: String?, _ call: Call) async throws -> Grant {
        if let complaint = Names.complaint(about: name) { throw Problem.invalid("name", complaint) }
        call.audit(subject: name)
        let caller = try call.caller.about(name)
        let snapshot = try await snapshot()
        let owner = snapshot.organisation(of: name)
        // Without a role in the owner, the caller learns only that the name is taken.
        let known = owner.flatMap { caller.may(.viewer, in: $0) ? $0 : nil }
        call.audit(organisation: known)
        if let known, let named, named != known {
            throw Problem.invalid("organisation", "\(name) stays in \(known); leave the field out")
        }
        let organisation = try await choose(known ?? named, for: caller)
        call.audit(organisation: organisation)
        try requireAvailable(name, to: caller, in: snapshot)
        if owner == nil { try await requireNoForeignData(name, for: organisation, caller) }
        return Grant(
            name: name, organisation: organisation, snapshot: snapshot, store: store(as: caller),
            isForFreeName: owner == nil)
    }

    private func resolve(_ changes: SettingChanges, by caller: Caller) async throws -> SettingChanges {
        // The setting is replaced whole, so a key that cannot read its command must not drop that either.
        if changes.drill != nil, !caller.keyMayRunCommands {
            throw Problem.forbidden(
                "the setting of drills may have a command, and this key lacks the verb exec; "
                    + "make one that has it with megam keys add")
        }
        guard changes.json.count <= 2 * DeploymentLimits.orderBytes else {
            throw Problem.invalid("settings", "they are larger than a deployment can be; put large data into files")
        }
        return try await explaining { try changes.resolved() }
    }

    private func readIntent(_ request: DeployRequest, _ call: Call) async throws -> Intent {
        var upload = request.file.upload
        let hasChanges = request.settings != nil || upload.inputs != nil || request.file.resetInputs != nil
        guard upload.hasFile || (upload.name != nil && hasChanges) else {
            let text = "give the file as `text` or as `base64`, or give `name` with `settings` or `inputs`"
            throw Problem(422, text, cause: .init(.invalidFile), errors: [Problem.Detail(field: "text", message: text)])
        }
        let found: String? = try await explaining(hiding: upload.redaction) { try await upload.assemblyName() }
        guard let name = found else { throw Problem.invalid("name", "the file names no assembly; give a name") }
        let grant = try await grantDeployment(of: name, in: upload.organisation, call)
        upload.name = name

        var revision = RevisionOrder(excerpt: upload.excerpt, inputs: upload.inputs)
        revision.resetInputs = request.file.resetInputs
        revision.ownMachines = upload.ownMachines
        if let settings = request.settings { revision.settings = try await resolve(settings, by: call.caller) }
        var order = DeploymentOrder(revision, rights: call.caller.deploymentRights)
        order.rehearses = request.rehearse
        order.keepsFailedCopy = request.keep == true ? true : nil
        let secrets = upload.secrets.union(revision.settings?.secrets ?? [])
        guard upload.text != nil || upload.base64 != nil else {
            return Intent(grant: grant, order: order, reading: nil, secrets: secrets)
        }
        let redaction = grant.redaction(in: grant.snapshot, and: secrets)
        let reading: Excerpt.Reading = try await explaining(hiding: redaction) {
            try await readExcerpt(of: upload, for: grant, token: request.token)
        }
        order.revision.excerpt = reading.excerpt
        return Intent(grant: grant, order: order, reading: reading, secrets: secrets)
    }

    /// An archive brings all its files. A text is read among the files that are kept with the current revision.
    private func readExcerpt(of upload: Upload, for grant: Grant, token: String?) async throws -> Excerpt.Reading {
        guard let assembly = Assembly(grant.name, in: grant.snapshot.inventory) else {
            return try await upload.excerptToDeploy(among: nil)
        }
        guard upload.text != nil else {
            return try await upload.excerptToDeploy(among: EarlierRevision.forUpdate(of: assembly, in: grant.store))
        }
        try await requireNoNewerFiles(than: assembly.specification.revisionNumber, for: grant, token: token)
        var earlier = try await EarlierRevision(assembly, in: grant.store)
        await earlier.fetchPackedFiles(BundleDownload(client).fetch)
        return try await upload.excerptToDeploy(among: earlier)
    }

    /// Refuses an edited text while an open deployment brings new files. The text is deployed with the current revision's
    /// files, and would so undo the new ones.
    private func requireNoNewerFiles(than revision: Int, for grant: Grant, token: String?) async throws {
        let stored = try await grant.store.storedDeployments(of: grant.name, in: grant.organisation)
        // A repeated call finds its deployment, and stores nothing.
        if let token, stored.contains(where: { $0.token == token }) { return }
        let open = stored.filter { !$0.hasEnded && $0.source.kind != .settings }
        guard let earlier = open.first(where: { ($0.revision ?? Int.max) > revision }) else { return }
        throw OperationError(
            .refused,
            "deployment \(earlier.number) of \(grant.name) brings a new file, which this text would undo; "
                + "wait for it or cancel it, and edit the file then",
            cause: .init(.conflict, .deployment, "\(earlier.number)"))
    }

    /// Answers a refusal by the limits of a key with 403, as the other routes do.
    func forbidding<Value>(_ body: () async throws -> Value) async throws -> Value {
        do { return try await body() } catch let error as OperationError where error.cause.code == .forbidden {
            throw Problem.forbidden(error.description)
        }
    }
}

extension Caller {
    /// false for a limited key without the verb `exec`.
    var keyMayRunCommands: Bool { limits?.verbs?.contains(.exec) ?? true }

    /// The limits of the caller's key, for the engine; nil without any.
    var deploymentRights: DeploymentOrder.Rights? {
        guard let limits else { return nil }
        let covered: [String] = limits.organisations.map { "\($0.value)/\($0.key)" }.sorted()
        var rights = DeploymentOrder.Rights(
            mayLaunch: limits.verbs?.contains(.launch) ?? true, mayUpdate: limits.verbs?.contains(.update) ?? true,
            providers: limits.assemblies == nil ? nil : covered)
        rights.credentialID = credentialID
        return rights
    }
}
