import AssemblySources
import EtcdClient
import LaunchModel
import Operations
import Refusals

/// Changes the settings of previews, and ends previews.
extension LaunchStore {
    /// Changes the settings of an assembly's previews. A change of their data, internet or password ends the open ones.
    public func changePreviews(of name: String, _ change: PreviewChange) async throws -> PreviewOverview {
        while true {
            let found = try await readPreviews(of: name)
            let old: PreviewSettings = found.settings ?? newPreviewSettings()
            var new = try old.applying(change)
            try await requireEngine(toScope: change.variables?.resolved())
            let source = GitSourceID(organisation: found.organisation, assembly: name)
            if change.pullRequests == true {
                try await requirePreviews(beside: found.assembly)
                try await requireForge(of: source)
            }
            if new == found.settings { return try await previews(of: name) }
            new.time = .now
            new.by = caller
            let json: [UInt8] = new.json(keepingUnknownFieldsOf: found.storedSettings?.value)
            var write = Transaction.if(found.compares).then(.put(Keys.previewSettings(name), json))
            var ended: [Trial] = []
            // The same transaction cancels the previews, so that none outlasts a choice that was withdrawn.
            if new.differsInAccess(from: old) {
                write = write.and([found.hasNoNewTrial])
                for entry in found.openPreviews {
                    var trial = entry.trial
                    trial.isCancelled = true
                    let cancelled: [UInt8] = trial.json(keepingUnknownFieldsOf: entry.stored.value)
                    let isSame = Transaction.Compare.modRevision(.key(trial.id.key), .equal, entry.stored.modRevision)
                    write = write.and([isSame]).then(.put(trial.id.key, cancelled))
                    ended.append(trial)
                }
            }
            guard try await client.change(write).succeeded else { continue }
            for trial in ended { try await cancelDeployments(ofPreview: trial) }
            try await nudgeGitSource(source)
            var overview = try await previews(of: name)
            overview.warnings += new.warnings(about: name, after: old, ending: ended.count, leaving: found.openPreviews)
            if !new.rules.isPublic { overview.warnings += try await warningsAboutIsolation() }
            return overview
        }
    }

    /// Only the ingress nodes ask for the password of previews, so only network isolation keeps other organisations'
    /// components out.
    private func warningsAboutIsolation() async throws -> [String] {
        let stored = try await client.get(.key(Keys.network)).first
        guard try stored.map({ try NetworkSettings(json: $0.value) })?.walls != .on else { return [] }
        return [
            "network isolation is off, so any organisation's component can call a preview at its node without the password; "
                + "an admin closes that by megam network walls on"
        ]
    }

    /// Warns if the previews have all registry logins although nobody has chosen that.
    package func warningsAboutLogins(_ rules: PreviewSettings.Rules, of name: String, in organisation: String)
        async throws -> [String]
    {
        guard rules.registryLogins == nil, try await !registryLogins(of: organisation).entries.isEmpty else {
            return []
        }
        return [
            "everybody who can push a branch can read each image that the organisation's registry logins open; "
                + "megam preview set \(name) --no-registry-logins limits that to production's images"
        ]
    }

    /// Changes the variables of an assembly's previews. Before the launch, it stores them for that.
    func changePreviewVariables(
        _ changes: SettingChanges, of name: String, in organisation: String, rights: DeploymentOrder.Rights?
    ) async throws -> SettingsChanged {
        guard rights == nil else {
            throw OperationError(
                .refused, "a limited key cannot change the variables of previews; log in",
                cause: RefusalCause(.forbidden, .key))
        }
        var change = PreviewChange()
        change.variables = changes
        change.variables?.ofPreviews = nil
        let names: [String] = try changes.resolved().names
        try Self.requireSound(name: name, organisation: organisation)
        try await requireEngine(with: .scopedSettings, for: "variables of previews before the launch")
        guard try await client.get(.key(Keys.specification(name))).first == nil else {
            throw OperationError.field(
                "ofPreviews", "\(name) is launched; change its previews by PATCH /v2/assemblies/\(name)/previews")
        }
        try await storeWaitingPreviewSettings(of: name, organisation: organisation) { stored in
            let new = try (stored.map { try PreviewSettings(json: $0) } ?? newPreviewSettings()).applying(change)
            return new.variables.isEmpty ? nil : new.json
        }
        let notes = names.map {
            SettingNote(
                .waiting, name: $0, text: "\($0) is changed for the previews of \(name), which is not launched yet")
        }
        return SettingsChanged(deployment: nil, notes: notes)
    }

    /// Lists an assembly's settings. Before the launch it adds the variables of its previews.
    public func settingListWithPreviews(of name: String, organisation: String) async throws -> SettingList {
        var list = try await settingList(of: name, organisation: organisation)
        if list.revision == nil, let stored = try await waitingPreviewSettings(of: name, organisation: organisation) {
            list.ofPreviews = SettingList.rows(of: try PreviewSettings(json: stored).variables)
        }
        return list
    }

    /// Returns the login in front of an assembly's previews. It creates the settings if there are none.
    public func previewLogin(of name: String) async throws -> PreviewLogin {
        while true {
            let found = try await readPreviews(of: name)
            if let settings = found.settings {
                return PreviewLogin(user: PreviewContract.user, password: settings.password)
            }
            let write = Transaction.if(found.compares).then(.put(Keys.previewSettings(name), newPreviewSettings().json))
            _ = try await client.change(write, mayRepeat: true)
        }
    }

    /// Orders the end of a preview and the removal of its copy, and does not wait for either.
    ///
    /// - Parameter sparingPullRequests: refuses the preview of a pull request, for a key that may only remove uploads.
    public func removePreview(_ key: String, of name: String, sparingPullRequests: Bool = false) async throws
        -> PreviewSummary
    {
        if let complaint = PreviewContract.complaint(aboutKey: key) { throw OperationError.field("key", complaint) }
        while true {
            let found = try await readPreviews(of: name)
            guard let entry = found.openPreview(key), let cancellation = Trial.cancellation(of: entry.stored) else {
                throw OperationError(
                    .notFound, "\(name) has no preview \(key); megam preview list \(name) lists them",
                    cause: RefusalCause(.notFound, .preview, key))
            }
            if sparingPullRequests, entry.trial.preview?.pullRequest != nil {
                throw OperationError(
                    .refused,
                    "the preview \(key) of \(name) follows a pull request, and this key cannot remove it; "
                        + "close the request, or log in", cause: RefusalCause(.conflict, .preview, key))
            }
            if try await client.change(cancellation.and(conditions)).succeeded {
                var trial = entry.trial
                trial.isCancelled = true
                try await cancelDeployments(ofPreview: trial)
                return try await summary(ofPreview: trial)
            }
            if !conditions.isEmpty { try await requireHolding(conditions, for: name) }
        }
    }

    func newPreviewSettings() -> PreviewSettings {
        PreviewSettings(password: GeneratedInputs.draw(), time: .now, by: caller)
    }

    /// Throws unless the cluster can run a preview of this assembly.
    func requirePreviews(beside assembly: Assembly) async throws {
        guard assembly.wanted?.state != .destroyed else {
            throw OperationError(
                .refused, "\(assembly.name) is being destroyed, and gets no preview",
                cause: RefusalCause(.beingDestroyed, .assembly, assembly.name))
        }
        guard try await enforcedPermissions(of: assembly.organisation) != nil else {
            throw OperationError(
                .refused, "an open cluster cannot isolate a preview; gulpctl secure converts it",
                cause: RefusalCause(.conflict, .preview))
        }
    }

    private func requireForge(of id: GitSourceID) async throws {
        if let stored = try await client.get(.key(id.key)).first, let source = try? GitSource(json: stored.value),
            source.removedAt == nil, let forge = source.forge, forge.kind != .plain
        {
            return
        }
        throw OperationError.field(
            "pullRequests",
            "\(id.assembly) must follow a repository at GitHub, GitLab or Gitea with a token; use megam git set "
                + "\(id.assembly) --token-file PATH if it follows one, else megam deploy URL --token-file PATH, "
                + "or megam preview KEY from your CI")
    }

    private func cancelDeployments(ofPreview trial: Trial) async throws {
        try await supersedeDeployments(
            of: trial.copyName, in: trial.organisation, by: "the removal of the preview", where: { _ in true })
    }
}

extension PreviewSettings {
    /// Returns the settings after a change, with the next generation if the previews must be deployed again.
    func applying(_ change: PreviewChange) throws -> PreviewSettings {
        var new = self
        if let isOn = change.pullRequests { new.rules.pullRequests = isOn }
        if let isOn = change.isPublic { new.rules.isPublic = isOn }
        if let isOn = change.hasData { new.rules.hasData = isOn }
        if let isOn = change.hasInternet { new.rules.hasInternet = isOn }
        if let isOn = change.bots { new.rules.bots = isOn ? true : nil }
        if let isOn = change.statuses { new.rules.statuses = isOn }
        if let isOn = change.registryLogins { new.rules.registryLogins = isOn }
        if change.renewsPassword == true { new.password = GeneratedInputs.draw() }
        if let limit = change.limit {
            guard (1...PreviewLimits.perAssembly).contains(limit) else {
                throw OperationError.field("limit", "give a number from 1 to \(PreviewLimits.perAssembly)")
            }
            new.rules.limit = limit
        }
        if let seconds = change.lifetimeSeconds {
            let range = PreviewLimits.lifetimeSeconds
            guard range.contains(seconds) else {
                throw OperationError.field(
                    "lifetimeSeconds",
                    "give a time from \(range.lowerBound) seconds to \(range.upperBound / 86_400) days")
            }
            new.rules.lifetimeSeconds = seconds
        }
        if let file = change.file {
            let climbs: Bool = file.split(separator: "/").contains(where: { $0 == ".." })
            let hasControls: Bool = file.utf8.contains(where: { $0 < 0x20 })
            guard file.utf8.count <= 1_024, !file.hasPrefix("/"), !climbs, !hasControls else {
                throw OperationError.field(
                    "file", "give a path within the project's folder, such as compose.preview.yaml")
            }
            new.rules.file = file.isEmpty ? nil : file
        }
        if let changes = change.variables {
            guard changes == SettingChanges(unset: changes.unset, envFile: changes.envFile, set: changes.set) else {
                throw OperationError.field("variables", "previews take only `set`, `unset` and `envFile`")
            }
            guard (changes.set ?? []).allSatisfy({ $0.storedSecret == nil }) else {
                throw OperationError.field("variables", "a preview gets no stored secret of production; give a `value`")
            }
            new.variables = try changes.applied(toPreviews: variables)
        }
        if new.differsInAccess(from: self) || new.variables != variables || new.rules.file != rules.file
            || new.rules.hasAllLogins != rules.hasAllLogins
        {
            new.generation = min(generation, Int.max - 1) + 1
        }
        return new
    }

    /// Whether they differ in what a preview may have or reach, or in who may visit it.
    func differsInAccess(from other: PreviewSettings) -> Bool {
        if password != other.password || rules.isPublic != other.rules.isPublic { return true }
        return rules.hasData != other.rules.hasData || rules.hasInternet != other.rules.hasInternet
    }

    /// - Parameter open: the previews that were open before the change.
    fileprivate func warnings(
        about name: String, after old: PreviewSettings, ending ended: Int, leaving open: [PreviewReading.Entry]
    ) -> [String] {
        var found: [String] = []
        if rules.hasData, !old.rules.hasData {
            found.append("everybody who can push a branch or deploy a preview can now read production's data")
            found.append(PreviewContract.adviceOnPassword(of: "a restored database", assembly: name))
        }
        if ended > 0 {
            found.append(
                "the open previews are removed with their volumes; those of pull requests return by themselves, "
                    + "and the others with the next megam preview")
        } else if generation != old.generation, open.contains(where: { $0.trial.preview?.pullRequest == nil }) {
            found.append("a preview of megam preview gets this change with its next deployment")
        }
        return found
    }
}
