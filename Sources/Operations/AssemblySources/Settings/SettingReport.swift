import AssemblyFile
import ComposeFile
import LaunchModel
import Operations

/// Finds the effect of the settings in one reading. It looks only at the result, so it promises nothing else.
struct SettingReport {
    let loaded: LoadedAssembly
    /// The specification of the file alone.
    let file: AssemblySpecification
    /// The file's inputs with the values that they have without settings; nil if there is no file to compare with.
    private let outline: AssemblyOutline?

    init(_ loaded: LoadedAssembly, outline: AssemblyOutline?) {
        self.loaded = loaded
        self.outline = outline
        file = loaded.withoutSettings ?? loaded.specification
    }

    var settings: [VariableSetting] { loaded.specification.settings?.variables ?? [] }

    /// Returns the components that get a setting as a variable.
    func receivers(of setting: VariableSetting) -> [String] {
        file.receivers(of: setting, among: settings, use: loaded.use)
    }

    /// Returns the components that get a setting as a variable or in another field, sorted.
    func components(of setting: VariableSetting) -> [String] {
        let users = setting.isOfAssembly ? users(ofInput: setting.name) : []
        return Set(receivers(of: setting) + users).union(loaded.builtWith[setting.inputName] ?? []).sorted()
    }

    /// Returns the components that use an input, without those in which a setting replaces that use.
    func users(ofInput name: String) -> [String] {
        guard file.inputs[name] != nil else { return [] }
        let replaced = Set(settings.filter { $0.name == name }.compactMap(\.component))
        let hidden = replaced.intersection(loaded.use.builders[name] ?? [])
        return (loaded.use.users[name] ?? []).subtracting(hidden).sorted()
    }

    /// Returns the place of a different value that a setting replaces, and the components that would get that value.
    func overridden(by setting: VariableSetting) -> (place: OutsideValue?, components: [String])? {
        guard let outline else { return nil }
        let name = setting.name
        let value = loaded.specification.inputs[setting.inputName]
        var place: OutsideValue?
        var components: Set<String> = []
        var differs = false
        if setting.isOfAssembly, let usual = outline.inputs[name] ?? nil, usual != value {
            place = loaded.outside.variables[name]
            // A compose file reads a variable that nobody has set as empty.
            differs = place != nil || !usual.isEmpty
            if differs { components.formUnion(users(ofInput: name)) }
        }
        for receiver in receivers(of: setting) {
            guard let own = file.component(receiver), own.hasVariable(name) else { continue }
            let line = loaded.outside.lines[receiver]?[name]
            guard value == nil || (line?.value ?? own.environment[name]) != value else { continue }
            differs = true
            components.insert(receiver)
            place = place ?? line
        }
        return differs ? (place, components.sorted()) : nil
    }

    /// Returns the notes of a plan. It throws for a change that has no effect which a person could expect.
    func notes(about step: SettingStep) throws -> [SettingNote] {
        if let name = step.unknown.first { throw refusal(toUnset: name, in: step) }
        var notes = settings.flatMap { self.notes(about: $0, isNew: step.changed.contains($0.inputName)) }
        notes += step.unset.map { note(aboutUnset: $0) }
        notes += keptNotes
        for setting in loaded.specification.settings?.backups ?? [] {
            notes += try self.notes(about: setting, isNew: step.changedBackups.contains(setting.component))
        }
        notes += try drillNotes(isNew: step.changesDrill)
        if step.beginsRehearsals, let obstacle = loaded.specification.trialObstacle {
            let text = "each deployment will stop at its rehearsal, because \(obstacle.text)"
            notes.append(SettingNote(.unused, name: SettingChanges.nameOfRehearsals, text: text))
        }
        return notes
    }

    /// Reports a command of the drills that has no component to run in. It refuses a new one.
    private func drillNotes(isNew: Bool) throws -> [SettingNote] {
        guard let command = loaded.specification.settings?.drill?.command else { return [] }
        // A job with a schedule is not copied.
        let names: [String] = file.components.filter { $0.schedule == nil }.map(\.name)
        let only: String? = file.components.count == 1 ? names.first : nil
        let hasPlace: Bool = (command.component ?? only).map { names.contains($0) } ?? false
        if hasPlace { return [] }
        let lack: String = command.component.map { "a copy has no component \($0)" } ?? "it names no component"
        let text = "the command of the drills cannot run, because \(lack); choose one of \(list(names)) by --component"
        if isNew { throw OperationError(.invalid, text, cause: .init(.invalid, .setting, SettingChanges.nameOfDrills)) }
        return [SettingNote(.unused, name: SettingChanges.nameOfDrills, text: text)]
    }

    private func notes(about setting: VariableSetting, isNew: Bool) -> [SettingNote] {
        let name = setting.name
        let components = self.components(of: setting)
        let narrower: [String] = settings.filter { setting.isOfAssembly && $0.name == name }.compactMap(\.scopeFlag)
        guard !components.isEmpty || (setting.isOfAssembly && file.inputs[name] != nil) else {
            var fix = "write ${\(name)} in the file, or set it for one component"
            if let flag = narrower.first { fix = "to change the one that is in use, give \(flag)" }
            if let component = setting.component { fix = "the file has no component \(component)" }
            if let path = setting.file {
                let isNamed: Bool = loaded.use.envFiles.values.contains { $0.contains(path) }
                fix =
                    isNamed
                    ? "`environment`, a later file or --component wins over \(path)"
                    : "no service has the env_file \(path); give --env-file as the file has it"
            }
            let ofFiles = settings.filter { setting.isOfAssembly && $0.name == name && $0.file != nil }
            let holders: [String] = Set(ofFiles.flatMap { receivers(of: $0) }).sorted()
            let state: String =
                holders.isEmpty ? "is set, but no component gets it" : "of the whole assembly reaches no component"
            return [SettingNote(.unused, name: name, components: holders, text: "\(name) \(state); \(fix)")]
        }
        var notes: [SettingNote] = []
        if isNew {
            var text =
                components.isEmpty
                ? "\(name) is an input of the file"
                : "\(setting.file == nil ? name : setting.label) goes to \(list(components))"
            if let builds = loaded.builtWith[setting.inputName] {
                text += "; the build of \(list(builds.sorted())) gets it"
            }
            if !narrower.isEmpty { text += "; its other values stay (\(list(narrower)))" }
            notes.append(SettingNote(.set, name: name, components: components, text: text))
        }
        if let hidden = overridden(by: setting) {
            let whose = hidden.components.isEmpty ? "" : " for \(list(hidden.components))"
            let text = "\(name) (megam env) overrides \(words(for: hidden.place))\(whose)"
            notes.append(SettingNote(.overridesVariable, name: name, components: hidden.components, text: text))
        }
        return notes
    }

    private func notes(about setting: BackupSetting, isNew: Bool) throws -> [SettingNote] {
        let name = setting.component
        let found = file.component(name)
        guard let written = found, written.takesBackupSetting else {
            var reason = found == nil ? "the file has no such component" : "it has no volumes"
            if found?.archive != nil { reason = "it backs itself up, as `archive` in the file says" }
            let text = "the backups of \(name) cannot be set, because \(reason)"
            if isNew { throw OperationError(.invalid, text, cause: .init(.invalid, .setting, name)) }
            return [SettingNote(.unused, text: text)]
        }
        let merged = loaded.specification.component(name)
        guard written.backup != nil || written.declinesBackup == true,
            written.backup != merged?.backup || written.declinesBackup != merged?.declinesBackup
        else { return [] }
        let text = "the backups of \(name) are set on the cluster, which overrides the file's `backup`"
        return [SettingNote(.overridesBackup, components: [name], text: text)]
    }

    /// The kept values that no setting or given input hides.
    private var keptNotes: [SettingNote] {
        let given = Set(loaded.specification.givenInputs ?? [])
        var users: [String: Set<String>] = [:]
        for (name, value) in loaded.outside.variables where value.source == .kept && !given.contains(name) {
            users[name] = Set(self.users(ofInput: name))
        }
        let replaced = replacedVariables
        for (component, lines) in loaded.outside.lines {
            for (name, line) in lines where line.source == .kept && replaced[component]?.contains(name) != true {
                users[name, default: []].insert(component)
            }
        }
        var notes = users.sorted { $0.key < $1.key }.map { entry in
            let text = "\(entry.key) keeps its last value, because the source lacks it; megam env unset removes it"
            return SettingNote(.kept, name: entry.key, components: entry.value.sorted(), text: text)
        }
        for path in loaded.outside.inUse.secretFiles.keys.sorted() {
            notes.append(
                SettingNote(.kept, text: "the secret in \(path) keeps its last value, because the file is missing"))
        }
        return notes
    }

    /// For each component, the variables that it has from settings.
    var replacedVariables: [String: Set<String>] {
        var found: [String: Set<String>] = [:]
        for setting in settings {
            for component in receivers(of: setting) { found[component, default: []].insert(setting.name) }
        }
        return found
    }

    /// Returns the source of the value that a name has after this reading; nil if it has none.
    private func remainingValue(of name: SettingChanges.Name) -> (words: String, components: [String], isOutside: Bool)?
    {
        let candidates = loaded.specification.components.filter { (name.component ?? $0.name) == $0.name }
        var holders = candidates.filter { $0.hasVariable(name.name) }.map(\.name)
        let isInput = name.component == nil && file.inputs[name.name]?.isEmpty == false
        guard isInput || !holders.isEmpty else { return nil }
        var place = loaded.outside.variables[name.name]
        if !isInput { place = holders.compactMap { loaded.outside.lines[$0]?[name.name] }.first }
        if isInput { holders += users(ofInput: name.name) }
        let isSetting = settings.contains { $0.name == name.name && (name.component == nil || $0.component == nil) }
        return (isSetting ? "another setting" : words(for: place), Set(holders).sorted(), place != nil)
    }

    private func note(aboutUnset name: SettingChanges.Name) -> SettingNote {
        let label = name.setting.label
        guard let remaining = remainingValue(of: name) else {
            return SettingNote(.removed, name: name.name, text: "\(label) is removed")
        }
        let text = "\(label) is unset, and now has its value from \(remaining.words)"
        return SettingNote(.uncovered, name: name.name, components: remaining.components, text: text)
    }

    private func refusal(toUnset name: SettingChanges.Name, in step: SettingStep) -> OperationError {
        guard !settings.contains(where: { $0.name == name.name }), let remaining = remainingValue(of: name) else {
            return step.notSet(name)
        }
        // A deployment keeps a value that is removed outside the file.
        var fix =
            remaining.isOutside
            ? "remove it there, run megam deploy, then unset it" : "remove it there and run megam deploy"
        fix += ", or replace it by megam env set"
        if step.kept.has(name.name) { fix = "leave --component out" }
        return OperationError(
            .refused, "\(name.name) is no setting: its value comes from \(remaining.words); \(fix)",
            cause: .init(.conflict, .setting, name.name))
    }

    private func words(for place: OutsideValue?) -> String {
        guard let place else { return "the file" }
        switch place.source {
        case .shell: return "the shell"
        case .file: return place.path ?? "an included .env"
        case .kept: return "an earlier deployment"
        }
    }

    private func list(_ names: [String]) -> String { names.joined(separator: ", ") }
}
