import AssemblyFile
import ComposeFile
import LaunchModel
import SecretRedaction

extension SettingList {
    /// Lists the variables that wait for a launch.
    init(name: String, waiting: SettingValues) {
        self.init(name: name, revision: nil)
        let filter = SecretFilter(waiting.secrets)
        variables = waiting.variables.map { setting in
            var row = Variable(setting)
            if waiting.isImported(setting) { row.path = setting.file }
            row.show(waiting.values[setting.inputName], declared: setting.isSecret, hiding: filter)
            return row
        }
    }

    /// Returns the rows of variables that belong to no revision, such as those of previews.
    package static func rows(of values: [SettingChanges.Value]) -> [Variable] {
        SettingList(name: "", waiting: SettingValues(waiting: values)).variables
    }

    /// Lists the variables of a revision. The origins come from its kept file, and the values from the revision itself.
    init(_ earlier: EarlierRevision) {
        let revision = earlier.specification
        self.init(name: revision.name, revision: revision.revisionNumber)
        backups = revision.settings?.backups ?? []
        rehearses = revision.settings?.rehearses
        drill = revision.settings?.drill
        let report = (try? earlier.report()) ?? SettingReport(LoadedAssembly(specification: revision), outline: nil)
        let rows = VariableRows(revision: revision, report: report)
        let all = rows.ofSettings + rows.ofInputs + rows.ofComponents
        var components: [Variable: Set<String>] = [:]
        var order: [Variable] = []
        for var row in all {
            let own = row.components
            row.components = []
            if components[row] == nil { order.append(row) }
            components[row, default: []].formUnion(own)
        }
        for key in order {
            var row = key
            row.components = components[key]?.sorted() ?? []
            variables.append(row)
        }
        variables.sort { $0.name < $1.name }
    }
}

extension EarlierRevision {
    fileprivate func report() throws -> SettingReport {
        let (source, inputs) = try openAgain()
        var loaded = try source.load(name: specification.name, inputs: inputs)
        if source.settings.isEmpty { source.noteUse(in: &loaded) }
        var bare = source
        bare.settings = SettingValues()
        return SettingReport(loaded, outline: try bare.outline())
    }
}

/// Makes a row for each use of a value. Equal rows are joined later.
private struct VariableRows {
    let revision: AssemblySpecification
    let report: SettingReport
    private let filter: SecretFilter

    init(revision: AssemblySpecification, report: SettingReport) {
        self.revision = revision
        self.report = report
        filter = SecretFilter(SecretInputs.values(of: [revision]))
    }

    var ofSettings: [SettingList.Variable] {
        report.settings.map { setting in
            var row = SettingList.Variable(setting)
            let input = setting.inputName
            row.show(revision.inputs[input], declared: revision.declaredSecrets?[input], hiding: filter)
            row.components = report.components(of: setting)
            if let hidden = report.overridden(by: setting) { row.overrides = SettingList.Origin(hidden.place) }
            return row
        }
    }

    var ofInputs: [SettingList.Variable] {
        let outside = report.loaded.outside
        let skipped = Set(report.settings.map(\.inputName)).union(outside.madeInputs)
        let generated = Set(report.loaded.specification.inputsToGenerate)
        var rows: [SettingList.Variable] = []
        for (name, value) in revision.inputs where !skipped.contains(name) {
            var row = SettingList.Variable(name: name, origin: SettingList.Origin(outside.variables[name]))
            if revision.givenInputs?.contains(name) == true {
                row.origin = .input
            } else if generated.contains(name) {
                row.origin = .generated
            } else {
                row.path = outside.variables[name]?.path
            }
            row.show(value, declared: revision.declaredSecrets?[name], hiding: filter)
            row.components = report.users(ofInput: name)
            rows.append(row)
        }
        return rows
    }

    var ofComponents: [SettingList.Variable] {
        let replaced = report.replacedVariables
        var rows: [SettingList.Variable] = []
        for component in revision.components {
            let skipped = replaced[component.name] ?? []
            for (name, value) in component.environment where !skipped.contains(name) {
                let isInput = report.loaded.use.builders[name]?.contains(component.name) == true
                if isInput, revision.inputs[name] == value { continue }
                let line = report.loaded.outside.lines[component.name]?[name]
                var row = SettingList.Variable(name: name, origin: SettingList.Origin(line))
                row.path = line?.path
                row.show(value, declared: nil, hiding: filter)
                row.components = [component.name]
                rows.append(row)
            }
            for secret in component.secrets ?? [] where !skipped.contains(secret.variable) {
                var row = SettingList.Variable(name: secret.variable, origin: .file)
                row.isSecret = true
                if secret.source == .key { row.storedSecret = SecretID(valueKey: secret.location)?.name }
                row.components = [component.name]
                rows.append(row)
            }
        }
        return rows
    }
}

extension SettingList.Origin {
    fileprivate init(_ place: OutsideValue?) {
        switch place?.source {
        case .shell?: self = .shell
        case .file?: self = .envFile
        case .kept?: self = .kept
        case nil: self = .file
        }
    }
}

extension SettingList.Variable {
    fileprivate init(_ setting: VariableSetting) {
        self.init(name: setting.name, origin: .setting)
        (component, file) = (setting.component, setting.file)
        storedSecret = setting.storedSecret
    }

    /// Takes a value, unless it is a secret or holds one.
    ///
    /// - Parameter text: nil for a stored secret.
    fileprivate mutating func show(_ text: String?, declared: Bool?, hiding filter: SecretFilter) {
        guard let text, filter.hide(text) == text, !SecretInputs.holdsSecret(name, value: text, declared: declared)
        else {
            isSecret = true
            return
        }
        value = text
    }
}
