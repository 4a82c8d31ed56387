import LaunchModel
import Operations
import SecretRedaction

/// An assembly's settings together with their values.
struct SettingValues: Sendable {
    /// Sorted as a revision stores them.
    private(set) var variables: [VariableSetting] = []
    /// By ``LaunchModel/VariableSetting/inputName``. A stored secret has none.
    private(set) var values: [String: String] = [:]
    private(set) var backups: [BackupSetting] = []
    private(set) var rehearses: Bool?
    private(set) var drill: DrillSetting?
    /// The inputs of the settings whose `file` only says where they were imported from.
    private var imported: Set<String> = []
    /// The inputs in the order in which they were set. It decides between imports that turn out to share a scope.
    private var positions: [String: Int] = [:]
    private var settingCount = 0
    /// Whether the settings replace every missing `env_file`. It is true if release 0.5 has stored some of the variables
    /// that wait for the launch, because that release used them so.
    private(set) var fillEveryFile = false

    init() {}

    init(of revision: AssemblySpecification) {
        variables = revision.settings?.variables ?? []
        backups = revision.settings?.backups ?? []
        rehearses = revision.settings?.rehearses
        drill = revision.settings?.drill
        for setting in variables where setting.storedSecret == nil {
            values[setting.inputName] = revision.inputs[setting.inputName] ?? ""
        }
    }

    init(waiting: [SettingChanges.Value]) {
        for value in waiting { set(value) }
        fillEveryFile = waiting.contains { $0.reachesBuilds != true && $0.component == nil }
    }

    var isEmpty: Bool { variables.isEmpty && backups.isEmpty && rehearses == nil && drill == nil }

    var stored: AssemblySettings {
        var settings = AssemblySettings(variables: variables, backups: backups)
        settings.rehearses = rehearses
        settings.drill = drill
        return settings
    }

    /// The values of the settings of the whole assembly.
    var valuesOfAssembly: [String: String] {
        var found: [String: String] = [:]
        for setting in variables where setting.isOfAssembly { found[setting.name] = values[setting.inputName] }
        return found
    }

    /// The variables as they wait for a launch: by name, and then in the order in which they were set.
    var waiting: [SettingChanges.Value] {
        let ordered = variables.sorted {
            ($0.name, positions[$0.inputName] ?? 0) < ($1.name, positions[$1.inputName] ?? 0)
        }
        return ordered.map { setting in
            var value = SettingChanges.Value(
                name: setting.name, component: setting.component, value: values[setting.inputName],
                isSecret: setting.isSecret)
            (value.storedSecret, value.reachesBuilds) = (setting.storedSecret, setting.reachesBuilds)
            if isImported(setting) {
                value.importedFrom = setting.file
            } else {
                value.file = setting.file
            }
            return value
        }
    }

    /// The texts to hide.
    var secrets: Set<String> { SettingChanges(set: waiting).secrets }

    mutating func set(_ new: SettingChanges.Value) {
        var setting = remove(new.setting) ?? new.setting
        if setting.storedSecret != nil { setting.isSecret = true }
        setting.isSecret = new.storedSecret == nil ? new.isSecret ?? setting.isSecret : nil
        (setting.storedSecret, setting.reachesBuilds) = (new.storedSecret, new.reachesBuilds)
        values[setting.inputName] = new.value
        if new.importedFrom != nil { imported.insert(setting.inputName) }
        settingCount += 1
        positions[setting.inputName] = settingCount
        let index = variables.firstIndex { $0.order > setting.order }
        variables.insert(setting, at: index ?? variables.count)
    }

    /// Whether its `file` only says where it was imported from.
    func isImported(_ setting: VariableSetting) -> Bool { imported.contains(setting.inputName) }

    /// Replaces only the value of a setting.
    mutating func setValue(_ value: String, of setting: VariableSetting) { values[setting.inputName] = value }

    /// Removes the setting with this name and scope. Returns nil if there was none.
    mutating func remove(_ named: VariableSetting) -> VariableSetting? {
        guard let index = variables.firstIndex(where: { $0.order == named.order }) else { return nil }
        let removed = variables.remove(at: index)
        values[removed.inputName] = nil
        imported.remove(removed.inputName)
        return removed
    }

    /// Removes the imports of a name whose scope is not settled, and returns them.
    mutating func removeImports(of name: String) -> [VariableSetting] {
        variables.filter { $0.name == name && imported.contains($0.inputName) }.compactMap { remove($0) }
    }

    /// - Parameter setting: nil to remove the component's.
    mutating func setBackup(_ setting: BackupSetting?, of component: String) {
        backups.removeAll { $0.component == component }
        if let setting { backups.append(setting) }
        backups.sort { $0.component < $1.component }
    }

    /// Takes the choices of rehearsals and drills. A default is kept as nil, so that naming it makes no revision.
    mutating func setTrials(by changes: SettingChanges) {
        if let isOn = changes.rehearses { rehearses = isOn ? true : nil }
        if let new = changes.drill { drill = new == DrillSetting() ? nil : new }
    }

    /// Throws if the settings pass their limits, or if two would share an input.
    func check() throws {
        var owners: [String: VariableSetting] = [:]
        for setting in variables {
            guard let other = owners.updateValue(setting, forKey: setting.inputName) else { continue }
            throw OperationError(
                .invalid, "\(other.label) and \(setting.label) would share the input \(setting.inputName); rename one",
                cause: .init(.invalid, .setting, setting.name))
        }
        let bytes = values.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        guard variables.count <= AssemblySettings.maximumVariables, bytes <= AssemblySettings.maximumBytes else {
            throw SettingChanges.excess
        }
        if let excess = Upload.excess(ofSecrets: secrets) {
            throw OperationError(.tooLarge, excess, cause: .init(.tooLarge, .setting))
        }
    }
}

extension VariableSetting {
    /// Identifies and sorts it.
    fileprivate var order: (String, String, String) { (name, component ?? "", file ?? "") }
}
