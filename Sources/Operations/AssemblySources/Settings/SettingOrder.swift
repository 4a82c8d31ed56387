import ComposeFile
import LaunchModel
import Operations

/// Says what a reading does with an assembly's settings. The empty order only carries them over.
public struct SettingOrder: Sendable {
    /// Marks the reading of a deployment's own file, which keeps missing values, counts and policies.
    struct Deploying: Sendable {
        /// The counts and policies of the last file, in case that file is not kept.
        var lastFromFile: AssemblySpecification
    }

    /// Must be ``SettingChanges/resolved()``.
    var changes = SettingChanges()
    /// The variables that wait for the launch, and their record.
    var waiting: [SettingChanges.Value] = []
    var waitingRecord: RevisionSource.Waiting?
    var deployment: Deploying?
    var advice = ValueAdvice.folder

    public init() {}

    var isOfRepository: Bool { if case .folder = advice { false } else { true } }

    var isOfPreview: Bool { if case .preview = advice { true } else { false } }

    var hasImports: Bool { (waiting + (changes.set ?? [])).contains { $0.importedFrom != nil } }

    /// Gives each imported value its scope: the `env_file` that it was read from, or else the whole assembly.
    mutating func settleImports(among envFiles: Set<String>) {
        func settled(_ value: SettingChanges.Value) -> SettingChanges.Value {
            guard let path = value.importedFrom else { return value }
            var own = value
            own.importedFrom = nil
            // The command may have been given in a folder above or below the project's.
            let alike = envFiles.filter { $0.hasSuffix("/\(path)") || path.hasSuffix("/\($0)") }
            let longest: Int? = alike.map(\.count).max()
            let best = envFiles.contains(path) ? [path] : alike.filter { $0.count == longest || $0.count > path.count }
            if best.count == 1, best.first != ".env" { own.file = best.first }
            // It could be either file, so it reaches no service, and the reading says so.
            if best.count > 1 { own.file = path }
            return own
        }
        waiting = waiting.map(settled)
        changes.set = changes.set?.map(settled)
    }
}

/// The settings and kept values of the next revision, and how they differ from the last one's.
struct SettingStep {
    private(set) var settings: SettingValues
    private(set) var kept: KeptValues
    /// The given inputs, and those to reset, that are no settings.
    private(set) var inputs: [String: String]
    private(set) var reset: [String] = []
    /// The inputs whose earlier values must not be carried over.
    private(set) var removed: Set<String> = []
    /// The inputs of the settings that a person sets now.
    private(set) var changed: Set<String> = []
    private(set) var unset: [SettingChanges.Name] = []
    /// The names to unset for which the cluster has no value. The reading reports where they are written.
    private(set) var unknown: [SettingChanges.Name] = []
    /// The components whose backups a person sets now.
    let changedBackups: Set<String>
    /// Whether a person sets the drills now, or turns the rehearsals on.
    let changesDrill: Bool
    let beginsRehearsals: Bool

    /// - Parameter earlier: nil for a launch.
    init(
        _ order: SettingOrder, inputs given: [String: String], reset names: [String],
        after earlier: AssemblySpecification?, kept: KeptValues
    ) throws {
        settings = earlier.map { SettingValues(of: $0) } ?? SettingValues(waiting: order.waiting)
        self.kept = kept
        inputs = given
        changedBackups = Set((order.changes.backups ?? []).map(\.component))
        changesDrill = order.changes.drill != nil
        beginsRehearsals = order.changes.rehearses == true
        if earlier == nil { changed = Set(settings.variables.map(\.inputName)) }
        var byInput = Dictionary(settings.variables.map { ($0.inputName, $0) }) { first, _ in first }
        for name in names { resetInput(name, setting: byInput.removeValue(forKey: name)) }
        for name in order.changes.unset ?? [] where !unset.contains(name) { remove(name, after: earlier) }
        for var value in order.changes.set ?? [] {
            value.reachesBuilds = true
            settings.set(value)
            changed.insert(value.setting.inputName)
        }
        for setting in settings.variables where setting.storedSecret == nil {
            guard let value = inputs.removeValue(forKey: setting.inputName) else { continue }
            settings.setValue(value, of: setting)
        }
        for component in order.changes.unsetBackups ?? [] { settings.setBackup(nil, of: component) }
        for backup in order.changes.backups ?? [] { settings.setBackup(backup, of: backup.component) }
        settings.setTrials(by: order.changes)
        try settings.check()
    }

    private mutating func resetInput(_ name: String, setting: VariableSetting?) {
        kept.variables[name] = nil
        guard inputs[name] == nil, let setting else {
            reset.append(name)
            return
        }
        _ = settings.remove(setting)
        removed.insert(name)
    }

    private mutating func remove(_ name: SettingChanges.Name, after earlier: AssemblySpecification?) {
        let isOfAssembly: Bool = name.setting.isOfAssembly
        let found =
            [settings.remove(name.setting)].compactMap(\.self)
            + (isOfAssembly ? settings.removeImports(of: name.name) : [])
        if !found.isEmpty {
            removed.formUnion(found.map(\.inputName))
        } else if isOfAssembly, earlier?.givenInputs?.contains(name.name) == true {
            removed.insert(name.name)
        } else if isOfAssembly, kept.has(name.name) {
            kept.remove(name.name)
            removed.insert(name.name)
        } else {
            unknown.append(name)
            return
        }
        unset.append(name)
    }

    /// Returns the refusal of a name that is neither set nor written in a file.
    func notSet(_ name: SettingChanges.Name) -> OperationError {
        let others = settings.variables.filter { $0.name == name.name }
        var hint = "megam env list shows the variables"
        if let other = others.first {
            hint =
                other.scopeFlag.map { "give \($0)" } ?? "leave \(name.file == nil ? "--component" : "--env-file") out"
        }
        let label = name.setting.label
        return OperationError(.notFound, "\(label) is not set; \(hint)", cause: .init(.notFound, .setting, name.name))
    }
}
