/// Describes how a file uses variables. It decides which components get a setting.
package struct VariableUse: Sendable {
    /// The components that use each input, in any field.
    package var users: [String: Set<String>] = [:]
    /// For each input, the components that build the variable of the same name from it.
    package var builders: [String: Set<String>] = [:]
    /// The paths of each component's `env_file`, in their order.
    package var envFiles: [String: [String]] = [:]
    /// For each component, the path of the file that gives each line.
    package var linePaths: [String: [String: String]] = [:]
    /// The names in each component's `environment`. They win over its files.
    package var written: [String: Set<String>] = [:]
    /// The names in each component's `build.args` that have no value, or only that of the variable of their name.
    package var passedArguments: [String: Set<String>] = [:]
    /// The components that get the assembly's settings in place of an `env_file` which is missing, and was never seen.
    package var lackingFile: Set<String> = []

    package init() {}

    /// The components whose `env_file` is `.env`.
    package var withDotenv: Set<String> { Set(envFiles.filter { $0.value.contains(".env") }.keys) }
}

extension ComponentSpecification {
    /// Whether the component has a variable, as a value or as a secret.
    package func hasVariable(_ name: String) -> Bool {
        environment[name] != nil || secrets?.contains { $0.variable == name } == true
    }

    /// Removes a variable, with its mark as a template.
    package mutating func removeVariable(_ name: String) {
        environment[name] = nil
        secrets?.removeAll { $0.variable == name }
        if secrets?.isEmpty == true { secrets = nil }
        templatedVariables?.removeAll { $0 == name }
        if templatedVariables?.isEmpty == true { templatedVariables = nil }
    }

    /// Whether a ``BackupSetting`` has any effect on it.
    package var takesBackupSetting: Bool { hasVolumes && archive == nil }
}

extension AssemblySpecification {
    /// Returns the specification of a file with the settings merged into it.
    ///
    /// The file must have been read with those of the values that it declares as inputs.
    ///
    /// - Parameter values: by ``VariableSetting/inputName``.
    package func applying(_ settings: AssemblySettings, values: [String: String], use: VariableUse) -> Self {
        var merged = self
        let variables = (settings.variables ?? []).map { notingReceivers(of: $0, use: use) }
        for setting in variables {
            let input = setting.inputName
            if setting.storedSecret == nil {
                // If the file declares this input, keep the value from reading the file. It may differ from the setting: an
                // empty value may have been replaced by a generated one.
                if !setting.isOfAssembly || inputs[input] == nil { merged.inputs[input] = values[input] ?? "" }
                merged.givenInputs = Set((merged.givenInputs ?? []) + [input]).sorted()
            }
            let names = Set(receivers(of: setting, among: variables, use: use))
            var isSecret = setting.isSecret
            for index in components.indices where names.contains(components[index].name) {
                let wasSecret = components[index].secrets?.contains { $0.variable == setting.name } == true
                if wasSecret, isSecret == nil { isSecret = true }
                let value = merged.inputs[input]
                merged.components[index].replaceVariable(by: setting, value: value, assembly: name)
            }
            if let isSecret, setting.storedSecret == nil {
                merged.declaredSecrets = (merged.declaredSecrets ?? [:]).merging([input: isSecret]) { _, own in own }
            }
        }
        for setting in settings.backups ?? [] { merged.apply(setting) }
        var stored = AssemblySettings(
            variables: variables.isEmpty ? nil : variables,
            backups: settings.backups?.isEmpty == false ? settings.backups : nil)
        stored.rehearses = settings.rehearses
        stored.drill = settings.drill
        merged.settings = stored == AssemblySettings() ? nil : stored
        return merged
    }

    /// Returns the components of a file's specification that get a setting as a variable.
    package func receivers(of setting: VariableSetting, among all: [VariableSetting], use: VariableUse) -> [String] {
        if let own = setting.component { return component(own) == nil ? [] : [own] }
        let namesakes = all.filter { $0.name == setting.name }
        let withOwn = Set(namesakes.compactMap(\.component))
        let files = Set(namesakes.compactMap(\.file))
        /// Returns the `env_file` whose setting a component gets. As in Compose, it is nil if `environment` or a line of a
        /// later file overrides the variable.
        func fileOfSetting(for component: String) -> String? {
            guard !files.isEmpty, use.written[component]?.contains(setting.name) != true else { return nil }
            let ofLine: String? = use.linePaths[component]?[setting.name]
            let last: String? = use.envFiles[component]?.last { files.contains($0) || $0 == ofLine }
            return last.flatMap { files.contains($0) ? $0 : nil }
        }
        let candidates = components.filter { !withOwn.contains($0.name) && fileOfSetting(for: $0.name) == setting.file }
        if setting.file != nil { return candidates.map(\.name) }
        let excluded: Set<String> = use.builders[setting.name] ?? []
        var open = use.withDotenv.union(setting.replacesFileOf ?? [])
        if let only = setting.addedTo { open.insert(only) }
        let found = candidates.filter { open.contains($0.name) || $0.hasVariable(setting.name) }
        return found.map(\.name).filter { !excluded.contains($0) }
    }

    /// Records the components that must keep a variable when the file changes: the assembly's only component, and those that
    /// got the variable in place of a missing `env_file`.
    private func notingReceivers(of setting: VariableSetting, use: VariableUse) -> VariableSetting {
        guard setting.isOfAssembly else { return setting }
        var noted = setting
        if components.count == 1, inputs[setting.name] == nil { noted.addedTo = components[0].name }
        let lacking = Set(use.envFiles.keys).intersection(setting.replacesFileOf ?? []).union(use.lackingFile)
        noted.replacesFileOf = lacking.isEmpty ? nil : lacking.sorted()
        return noted
    }

    private mutating func apply(_ setting: BackupSetting) {
        guard let index = components.firstIndex(where: { $0.name == setting.component && $0.takesBackupSetting })
        else { return }
        var component = components[index]
        defer { components[index] = component }
        component.declinesBackup = setting.isEnabled ? nil : true
        guard setting.isEnabled else {
            component.backup = nil
            return
        }
        if component.backup == nil {
            let written = (component.volumes ?? []).filter { $0.isReadOnly != true }
            let chosen = written.filter { setting.volumes?.contains($0.name) ?? true }
            let schedule = nightlySchedule(of: component)
            _ = component.addBackup(of: chosen.isEmpty ? component.volumes ?? [] : chosen, at: schedule)
            component.backup?.isAutomatic = nil
        }
        // A person has asked for it, so a cluster without a bucket must refuse it rather than leave it out.
        component.backup?.isOptional = nil
        if let schedule = setting.schedule { component.backup?.schedule = schedule }
        if let keep = setting.keep { component.backup?.keep = keep }
        if let names = setting.volumes {
            let present = component.backedUpVolumes.filter { names.contains($0.name) }
            let added = names.filter { name in !present.contains { $0.name == name } }
            component.backup?.volumes = present + added.map { BackupSpecification.Volume(name: $0) }
        }
    }

    /// Returns a sentence for each setting of `current` that a return to this revision takes back.
    package func settingsTakenBack(from current: AssemblySpecification) -> [String] {
        func state(of input: String, in revision: AssemblySpecification) -> [String?]? {
            let setting = revision.settings?.variables?.first { $0.inputName == input }
            return setting.map { [$0.storedSecret, revision.inputs[input]] }
        }
        var seen: Set<String> = []
        var warnings: [String] = []
        for setting in (current.settings?.variables ?? []) + (settings?.variables ?? []) {
            guard seen.insert(setting.inputName).inserted else { continue }
            let now = state(of: setting.inputName, in: current)
            let then = state(of: setting.inputName, in: self)
            if now == then { continue }
            let effect = then == nil ? "is removed" : now == nil ? "comes back" : "gets its earlier value"
            warnings.append("the setting \(setting.label) \(effect)")
        }
        let backups = Set(current.settings?.backups ?? []).symmetricDifference(settings?.backups ?? [])
        for component in Set(backups.map(\.component)).sorted() {
            warnings.append("the setting of the backups of \(component) returns to that of revision \(revisionNumber)")
        }
        if current.settings?.rehearses != settings?.rehearses {
            let state = settings?.rehearses == true ? "on" : "off"
            warnings.append("rehearsals are \(state) again (megam deployments rehearse)")
        }
        if current.settings?.drill != settings?.drill {
            warnings.append("the setting of the drills returns to that of revision \(revisionNumber)")
        }
        return warnings
    }
}

extension ComponentSpecification {
    fileprivate mutating func replaceVariable(by setting: VariableSetting, value: String?, assembly: String) {
        guard let secret = setting.storedSecret else {
            removeVariable(setting.name)
            environment[setting.name] = value ?? ""
            return
        }
        removeVariable(setting.name)
        // This is `SecretID.valueKey`, whose module builds on this one.
        let key = "\(Keys.application(assembly))secrets/\(secret)"
        let added = SecretReference(variable: setting.name, source: .key, location: key)
        secrets = (secrets ?? []) + [added]
    }
}
