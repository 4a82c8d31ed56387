/// The variables and backups that a person has set on the cluster. They apply to whichever file comes next.
///
/// They are part of the revision, so a rollback restores them with everything else (docs/contributing/decisions/updates.md).
public struct AssemblySettings: Record {
    /// Sorted by name and then by component; nil for none.
    public var variables: [VariableSetting]?
    /// Sorted by component; nil for none.
    public var backups: [BackupSetting]?
    /// Each deployment is rehearsed on a copy first; nil for false.
    public var rehearses: Bool?
    /// nil leaves the drills to the cluster, without a command.
    public var drill: DrillSetting?

    public init(variables: [VariableSetting]? = nil, backups: [BackupSetting]? = nil) {
        self.variables = variables
        self.backups = backups
    }

    /// The most variables of one assembly.
    public static let maximumVariables = 500
    /// The limit of their names and values together.
    public static let maximumBytes = 128 << 10
}

/// Marks a variable as set by a person. Its value is the revision's input ``inputName``, and is hidden like any input.
public struct VariableSetting: Record {
    public var name: String
    /// The only component that gets it; nil for the whole assembly.
    public var component: String?
    /// The `env_file` whose line it stands for, so that only the services with that file get it; nil for none.
    public var file: String?
    /// It reaches the builds within its scope; nil if release 0.5 has stored it.
    public var reachesBuilds: Bool?
    /// Whether the value is a secret; nil if the file or the name decides.
    public var isSecret: Bool?
    /// The stored secret that holds the value. There is no input then.
    public var storedSecret: String?
    /// The component that got it as the assembly's only one. It keeps the variable when the file gains others.
    public var addedTo: String?
    /// The components that got it in place of a missing `env_file`, sorted. They keep it when that file appears.
    public var replacesFileOf: [String]?

    public init(name: String, component: String? = nil) {
        self.name = name
        self.component = component
    }

    public init(name: String, component: String?, file: String?) {
        self.init(name: name, component: component)
        self.file = file
    }

    /// Whether its scope is the whole assembly. Only then does it fill `${NAME}`.
    public var isOfAssembly: Bool { component == nil && file == nil }

    /// A compose file names the input for a secret line of a service's `env_file` in the same way.
    public var inputName: String {
        let plain: String = name.contains(".") ? name.replacing(".", with: "--") : name
        guard let file else { return component.map { "\($0)-\(plain)" } ?? plain }
        let words = file.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        return (["file"] + words.map(String.init) + [plain]).joined(separator: "-")
    }

    /// Names it in a sentence.
    public var label: String { (component ?? file).map { "\(name) of \($0)" } ?? name }

    /// The flag of `megam env` that names its scope; nil for the whole assembly.
    public var scopeFlag: String? { component.map { "--component \($0)" } ?? file.map { "--env-file \($0)" } }
}

/// A person's choice of backups for the volumes of one component.
public struct BackupSetting: Record {
    public var component: String
    /// false ends the backups. true keeps the file's place for them, and otherwise uses the cluster's bucket.
    public var isEnabled: Bool
    /// A cron expression; nil for the file's, or that of automatic backups.
    public var schedule: String?
    /// The number of backups to keep for each period, such as `daily`; nil for the file's, or the default.
    public var keep: [String: Int]?
    /// nil for all volumes of the component.
    public var volumes: [String]?

    public init(component: String, isEnabled: Bool) {
        self.component = component
        self.isEnabled = isEnabled
    }
}

/// A person's choices for the drills of an assembly.
public struct DrillSetting: Record {
    /// false ends the weekly drills.
    public var isEnabled: Bool
    public var command: DrillCommand?

    public init(isEnabled: Bool = true, command: DrillCommand? = nil) {
        self.isEnabled = isEnabled
        self.command = command
    }
}

/// A command that runs in a drill's copy after its health checks have passed, and must end with 0.
public struct DrillCommand: Record {
    /// nil if the assembly has one component.
    public var component: String?
    /// The program and its arguments.
    public var words: [String]

    /// The limit of the words together.
    public static let maximumBytes = 8 << 10

    public init(component: String?, words: [String]) {
        self.component = component
        self.words = words
    }
}
