import AgentClient
import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import Refusals

/// Stores the deployments of previews. The first one of a key also stores its trial.
extension LaunchStore {
    /// Deploys an archive as a preview. It reads nothing of production's file, settings or secrets.
    ///
    /// - Parameters:
    ///   - token: if a stored deployment of the preview has it, that one is returned.
    ///   - credentialID: the gateway's name for the caller's key, whose revocation cancels the deployment.
    /// - Throws: `SourceError` or `OperationError`.
    public func deployPreview(
        _ key: String, of name: String, from upload: Upload, token: String?, credentialID: String?
    ) async throws -> Deployment {
        // An excerpt names bundles by their digests, and so could mount the files of production.
        guard upload.excerpt == nil else {
            throw OperationError.field("excerpt", "a preview takes its files as an archive in `base64`")
        }
        let chosenToken: String = token ?? String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
        let found = try await readPreviews(of: name, toDeploy: key, pullRequest: nil, token: chosenToken)
        let organisation = found.organisation
        let archive = Upload(
            text: upload.text, base64: upload.base64, fileName: upload.fileName,
            entry: upload.entry ?? found.rules.file,
            name: name, organisation: organisation)
        let reading: Excerpt.Reading = try await ReadingThreads.acting(for: organisation) {
            try await archive.excerptToDeploy(among: nil)
        }
        let excerpt = try await reading.excerpt.fetchingRepositories(
            for: organisation, origin: nil, login: nil, in: client)
        var rights = DeploymentOrder.Rights(mayLaunch: true, mayUpdate: true, providers: [])
        rights.credentialID = credentialID
        var order = DeploymentOrder(RevisionOrder(excerpt: excerpt), rights: rights)
        let sendingWarnings: [String] = try await BundleUpload(client).send(reading.bundles)
        let warnings: [String] = reading.warnings + sendingWarnings
        order.warnings = warnings.isEmpty ? nil : warnings
        return try await submitPreview(
            .order(order), key: key, pullRequest: nil, of: name, source: Deployment.Source(.upload), token: chosenToken)
    }

    /// Stores a deployment of a preview's copy, and moves the preview's expiry. It heeds ``conditions``.
    ///
    /// The agents must have the order's bundles. Past the limits of previews it throws the cause `limitReached`.
    package func submitPreview(
        _ content: DeploymentContent, key: String, pullRequest: Int?, of name: String, source: Deployment.Source,
        token: String
    ) async throws -> Deployment {
        var noted = source
        noted.preview = key
        while true {
            let found = try await readPreviews(of: name, toDeploy: key, pullRequest: pullRequest, token: token)
            let organisation = found.organisation
            if case .order(let order) = content { _ = try order.checked(for: name, in: organisation) }
            let known: PreviewReading.Entry? = found.openPreview(key)
            var trial: Trial = known?.trial ?? newPreview(of: found.assembly, in: organisation)
            let seconds = min(max(0, found.rules.lifetimeSeconds), PreviewLimits.lifetimeSeconds.upperBound)
            let expiry = Timestamp(milliseconds: Timestamp.now.milliseconds + Int64(seconds) * 1_000)
            trial.preview = Trial.Preview(key: key, pullRequest: pullRequest, expiresAt: expiry)

            var compares: [Transaction.Compare] = found.compares
            compares.append(.modRevision(.key(trial.id.key), .equal, known?.stored.modRevision ?? 0))
            if known == nil { compares.append(found.hasNoNewTrial) }
            let json: [UInt8] = trial.json(keepingUnknownFieldsOf: known?.stored.value)
            var operations: [Transaction.Operation] = [.put(trial.id.key, json)]
            if found.settings == nil { operations.append(.put(Keys.previewSettings(name), newPreviewSettings().json)) }
            let id = DeploymentID(organisation: organisation, assembly: trial.copyName, number: 1)
            var new = Deployment(id, source: noted, time: .now, by: caller)
            new.verified = verified
            new.token = token
            let stored: Deployment
            do {
                stored = try await appendDeployment(new, content, if: compares, then: operations)
            } catch let error as OperationError where error.cause.code == .changed {
                if !conditions.isEmpty { try await requireHolding(conditions, for: name) }
                continue
            }
            if case .order = content {
                let reason = source.kind == .git ? "a later push" : "a later deployment"
                try await supersedeDeployments(
                    of: stored.assembly, in: organisation, by: reason, where: { $0.number < stored.number })
            }
            return stored
        }
    }

    /// Reads an assembly's previews, and throws unless this one may be deployed.
    private func readPreviews(of name: String, toDeploy key: String, pullRequest: Int?, token: String) async throws
        -> PreviewReading
    {
        if let complaint = PreviewContract.complaint(aboutKey: key) { throw OperationError.field("key", complaint) }
        guard (1...64).contains(token.utf8.count) else {
            throw OperationError.field("token", "give a random text of 1 to 64 bytes, or leave the field out")
        }
        let found = try await readPreviews(of: name)
        try await requirePreviews(beside: found.assembly)
        try found.requirePlace(for: key, pullRequest: pullRequest)
        return found
    }

    /// The trial names its copy from the start, so that its removal also finds the secrets of a launch that has failed.
    private func newPreview(of assembly: Assembly, in organisation: String) -> Trial {
        var trial = Trial(
            TrialID.random(), .preview, of: assembly.name, in: organisation, launch: assembly.launch, time: .now,
            by: caller)
        trial.verified = verified
        let copy = Trial.Copy(
            original: assembly.name, organisation: organisation, launch: assembly.launch,
            revision: assembly.specification.revisionNumber, usage: Usage())
        trial.copies = [copy]
        return trial
    }
}

extension PreviewReading {
    /// Throws if a new preview would pass a limit, or if an upload would replace the preview of a pull request.
    fileprivate func requirePlace(for key: String, pullRequest: Int?) throws {
        if let known = openPreview(key) {
            guard pullRequest == nil, known.trial.preview?.pullRequest != nil else { return }
            throw OperationError(
                .refused, "the preview \(key) of \(assembly.name) follows a pull request; choose another name",
                cause: RefusalCause(.nameTaken, .preview, key))
        }
        let limit = min(rules.limit, PreviewLimits.perAssembly)
        guard openPreviews.count < limit else {
            throw OperationError(
                .refused,
                "\(assembly.name) has as many previews as it may (\(limit)); use megam preview remove KEY, "
                    + "or megam preview set --limit N", cause: RefusalCause(.limitReached, .preview, limit: limit))
        }
        let most = PreviewLimits.perOrganisation
        guard openInOrganisation < most else {
            throw OperationError(
                .refused, "your organisation has as many previews as it may (\(most)); use megam preview remove KEY",
                cause: RefusalCause(.limitReached, .preview, limit: most))
        }
    }
}
