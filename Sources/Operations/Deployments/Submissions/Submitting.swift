import AssemblySources
import LaunchModel
import Operations
import Refusals

/// Plans and stores new deployments.
extension LaunchStore {
    /// An order as it would be read now.
    private struct Preview {
        var answer: DeploymentPlan
        /// The refusal by the organisation's rules, or for a host name that is taken.
        var objection: OperationError?
    }

    /// Foresees a deployment, and writes nothing. The answer has no secret inputs.
    ///
    /// - Throws: the errors of a launch or an update. Refusals by the organisation's rules stay in the plan.
    public func planDeployment(_ given: DeploymentOrder, of name: String, in organisation: String) async throws
        -> DeploymentPlan
    {
        let order = try given.checked(for: name, in: organisation)
        let current = try await launch(named: name, in: organisation)
        if current == nil, order.revision.excerpt == nil, let changes = order.revision.settings {
            let notes = try await previewWaiting(
                changes, of: name, organisation: organisation, namesOthers: order.rights?.providers == nil)
            return DeploymentPlan(organisation: organisation, plan: nil, notes: notes)
        }
        let earlier = try await storedDeployments(of: name, in: organisation).first { !$0.hasEnded }
        var answer = try await preview(order, of: name, in: organisation, replacing: current, behind: earlier).answer
        answer.waitsFor = earlier?.number
        let source = GitSourceID(organisation: organisation, assembly: name)
        answer.hasGitSource = try await client.get(.key(source.key)).first != nil
        return answer
    }

    /// Stores a deployment, which the leading engine then carries out. A refused one stores nothing.
    ///
    /// - Parameters:
    ///   - token: if a stored deployment of the assembly has it, that one is returned.
    ///   - prepare: runs after the checks and before the write, to send the assembly's files.
    public func submitDeployment(
        _ order: DeploymentOrder, of name: String, in organisation: String, source: Deployment.Source, token: String?,
        prepare: () async throws -> Void
    ) async throws -> Deployment {
        try await submit(order, of: name, in: organisation, source: source, token: token) { _ in try await prepare() }
            .deployment
    }

    /// Changes an assembly's settings by a deployment. Before the launch, it stores them for that.
    public func submitSettings(
        _ changes: SettingChanges, of name: String, in organisation: String, rights: DeploymentOrder.Rights?,
        token: String?
    ) async throws -> SettingsChanged {
        if changes.ofPreviews == true {
            return try await changePreviewVariables(changes, of: name, in: organisation, rights: rights)
        }
        let source = GitSourceID(organisation: organisation, assembly: name)
        let values: [SettingChanges.Value] = try changes.resolved().set ?? []
        let status: GitStatus? = try await gitRecords(source)?.status
        let waiting: GitCommit? = status?.head?.waitsForValues == true ? status?.head?.commit : nil
        // Refuse an imported file while a failed push waits for values. The file's path would be matched against the
        // `env_file` entries of the running revision, and the push may have others.
        if waiting != nil, status?.launch != nil, values.contains(where: { $0.importedFrom != nil }) {
            throw OperationError.field(
                "file",
                "the last push has failed, so the file's own name does not show who is to get its values; "
                    + "give --env-file PATH as the compose file has it, or --env-file .env for the whole assembly")
        }
        var changed = try await submitProductionSettings(
            changes, of: name, in: organisation, rights: rights, token: token, isForPush: waiting != nil)
        guard let waiting, let first = values.first else { return changed }
        try await nudgeGitSource(source)
        // A limited key cannot read a source.
        let commit: String = rights == nil ? "commit \(waiting.shortID)" : "push"
        let text = "the failed \(commit) is tried again after this change; megam git show \(name) has the result"
        changed.notes.append(SettingNote(.other, name: first.name, text: text))
        return changed
    }

    /// - Parameter isForPush: a failed push may use the variables, although the file that runs does not.
    private func submitProductionSettings(
        _ changes: SettingChanges, of name: String, in organisation: String, rights: DeploymentOrder.Rights?,
        token: String?, isForPush: Bool
    ) async throws -> SettingsChanged {
        let given = DeploymentOrder(RevisionOrder(settings: changes), rights: rights)
        let order = try given.checked(for: name, in: organisation)
        let resolved = order.revision.settings ?? changes
        try await requireEngine(toScope: resolved)
        if try await launch(named: name, in: organisation) == nil {
            do {
                let notes = try await storeWaiting(
                    resolved, of: name, organisation: organisation, namesOthers: rights?.providers == nil)
                return SettingsChanged(deployment: nil, notes: notes)
            } catch let error as OperationError where error.cause.code == .changed {
                if try await launch(named: name, in: organisation) == nil { throw error }
            }
        }
        let source = Deployment.Source(.settings)
        let result = try await submit(order, of: name, in: organisation, source: source, token: token) { notes in
            // Refuse a change that has no effect because an `env_file`'s setting wins. The person means that setting, and
            // would think that the deployment has changed it.
            let idle = notes.filter {
                $0.kind == .unused && !$0.components.isEmpty && resolved.names.contains($0.name ?? "")
            }
            guard !isForPush, resolved.unset == nil, let first = idle.first, idle.count == resolved.names.count else {
                return
            }
            throw OperationError(.refused, first.text, cause: RefusalCause(.conflict, .setting, first.name))
        }
        return SettingsChanged(deployment: result.deployment, notes: result.notes)
    }

    /// An engine of release 0.5 would give the value of one `env_file` to the services of all.
    func requireEngine(toScope changes: SettingChanges?) async throws {
        guard changes?.set?.contains(where: { $0.file != nil || $0.importedFrom != nil }) == true else { return }
        try await requireEngine(with: .scopedSettings, for: "a variable of one env_file")
    }

    /// Reads an assembly; nil if the name is free. Throws if another organisation has it.
    private func launch(named name: String, in organisation: String) async throws -> Assembly? {
        guard let assembly = Assembly(name, in: try await inventory(Assembly.ranges(name))) else { return nil }
        guard (assembly.organisation ?? Ownership.standard) == organisation else {
            throw OperationError.takenElsewhere(name)
        }
        return assembly
    }

    private func submit(
        _ given: DeploymentOrder, of name: String, in organisation: String, source: Deployment.Source, token: String?,
        prepare: ([SettingNote]) async throws -> Void
    ) async throws -> (deployment: Deployment, notes: [SettingNote]) {
        var order = try given.checked(for: name, in: organisation)
        // With a token, a transaction whose answer is lost can be sent again.
        let token = token ?? String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
        guard (1...64).contains(token.utf8.count) else {
            throw OperationError.field("token", "give a random text of 1 to 64 bytes, or leave the field out")
        }
        let stored = try await storedDeployments(of: nil, in: organisation)
        let own = stored.filter { $0.assembly == name }
        if let known = own.first(where: { $0.token == token }) { return (known, known.notes ?? []) }
        try await requireEngine(toScope: order.revision.settings)
        try DeploymentLimits.requireRoom(for: name, among: stored)
        if let excerpt = order.revision.excerpt {
            if excerpt.hasListedFolder {
                try await requireEngine(with: .listedFolders, for: "a COMPOSE_FILE that begins in a subfolder")
            }
            order.revision.excerpt = try await excerpt.fetchingRepositories(
                for: organisation, origin: nil, login: nil, in: client)
        }
        let current = try await launch(named: name, in: organisation)
        let earlier = own.first { !$0.hasEnded }
        let seen = try await preview(
            order, of: name, in: organisation, replacing: current, behind: earlier, commit: source.commit)
        if let objection = seen.objection { throw objection }
        try await prepare(seen.answer.notes)

        var source = source
        source.fileName = source.fileName?.split(separator: "/").last.map { String($0).cut(toBytes: 255) }
        source.settings = order.revision.settings.map { changes in
            changes.names.prefix(Deployment.Source.mostSettings).map { $0.cut(toBytes: 128) }
        }
        let id = DeploymentID(organisation: organisation, assembly: name, number: 1)
        var deployment = Deployment(id, source: source, time: .now, by: caller)
        deployment.verified = verified
        deployment.token = token
        deployment.launch = current?.launch
        return (try await appendDeployment(deployment, .order(order)), seen.answer.notes)
    }

    /// Returns the text of an error that an earlier deployment may remove, by bringing a value or a setting.
    private static func passingFault(in error: any Error) -> String? {
        if let faults = error as? SourceError { return faults.errors.first?.message ?? "" }
        guard let refusal = error as? OperationError, refusal.cause.subject == .setting else { return nil }
        return refusal.cause.code == .notFound || refusal.cause.code == .conflict ? refusal.description : nil
    }

    /// - Parameter earlier: an open deployment that comes first. It may bring a value that is missing now.
    private func preview(
        _ order: DeploymentOrder, of name: String, in organisation: String, replacing current: Assembly?,
        behind earlier: Deployment?, commit: GitCommit? = nil
    ) async throws -> Preview {
        if current == nil, order.revision.excerpt == nil {
            throw OperationError(
                .notFound, "there is no assembly \(name); give a file to launch it",
                cause: RefusalCause(.notFound, .assembly, name))
        }
        // Behind an open deployment, the engine alone knows whether this one will be a launch.
        if current != nil || earlier == nil { try order.rights?.requireVerb(launching: current == nil, name) }
        let loaded: LoadedAssembly
        do {
            loaded = try await order.revision.load(
                name: name, organisation: organisation, after: current, in: self, as: commit == nil ? .upload : .push)
        } catch {
            guard let earlier, let message = Self.passingFault(in: error) else { throw error }
            let fault = order.redaction(of: [current?.specification]).hide(message)
            let text = "this fails unless deployment \(earlier.number), which comes first, changes that: \(fault)"
            let note = SettingNote(.other, text: text)
            return Preview(answer: DeploymentPlan(organisation: organisation, plan: nil, notes: [note]))
        }
        let redaction = order.redaction(of: [current?.specification, loaded.specification])
        do {
            try order.rights?.requireProviders(
                of: loaded.specification, in: organisation, after: current?.specification)
            var source = loaded.source
            source.commit = commit
            var result = try await foresee(loaded.specification, source: source, organisation: organisation)
            if let obstacle = result.obstacle { throw obstacle }
            result.plan.warnings = loaded.warnings + result.plan.warnings
            if result.plan.changed, let running = current?.specification,
                order.rehearses ?? running.asksForRehearsal(of: loaded.specification),
                let obstacle = running.trialObstacle ?? loaded.specification.trialObstacle
            {
                result.plan.warnings.append(
                    "\(name) cannot be rehearsed, because \(obstacle.text); megam deploy --no-rehearse goes on without")
            }
            let answer = DeploymentPlan(organisation: organisation, plan: result.plan, notes: loaded.settingNotes)
            let shown = try redaction.hide(in: answer)
            return Preview(answer: shown, objection: result.objection?.hiding(redaction))
        } catch let error as OperationError {
            throw error.hiding(redaction)
        }
    }
}

extension DeploymentLimits {
    /// Throws if an assembly or its organisation has as many open deployments as it may.
    ///
    /// - Parameter stored: the organisation's deployments.
    static func requireRoom(for name: String, among stored: [Deployment]) throws {
        // Previews count apart, so that they never keep production from deploying.
        let isPreview = TrialID(ofAssembly: name) != nil
        let open = stored.filter { !$0.hasEnded && (TrialID(ofAssembly: $0.assembly) != nil) == isPreview }
        let isAssemblyFull = open.filter { $0.assembly == name }.count >= openPerAssembly
        guard isAssemblyFull || open.count >= openPerOrganisation else { return }
        let limit = isAssemblyFull ? openPerAssembly : openPerOrganisation
        let holder = isAssemblyFull ? name : "your organisation"
        throw OperationError(
            .refused, "\(holder) has \(limit) deployments that have not ended; wait, or use megam deployments cancel",
            cause: RefusalCause(.limitReached, .deployment, limit: limit))
    }
}

extension OperationError {
    fileprivate func hiding(_ redaction: Redaction) -> OperationError {
        var shown = self
        shown.description = redaction.hide(description)
        if cause.subject != .assembly { shown.cause.name = cause.name.map { redaction.hide($0) } }
        return shown
    }
}
