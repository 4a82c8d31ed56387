import Foundation
import LaunchModel

/// A person's changes to the settings of an assembly. The fields apply in the order of their declaration.
public struct SettingChanges: Record {
    /// Names one variable.
    public struct Name: Record {
        public var name: String
        /// nil for the variable of the whole assembly.
        public var component: String?
        /// The `env_file` for which it was set.
        public var file: String?

        public init(name: String, component: String? = nil) {
            self.name = name
            self.component = component
        }

        var setting: VariableSetting { VariableSetting(name: name, component: component, file: file) }
    }

    /// A new value. It has either ``value`` or ``storedSecret``.
    public struct Value: Record {
        public var name: String
        /// nil for the whole assembly.
        public var component: String?
        public var value: String?
        /// nil keeps an earlier choice. Without one, the file or the name decides.
        public var isSecret: Bool?
        /// The name of a stored secret. It needs a ``component``.
        public var storedSecret: String?
        /// The `env_file` whose services alone get it.
        public var file: String?
        /// The path of the file that it was read from. It becomes ``file`` if that is an `env_file` of the project.
        public var importedFrom: String?
        /// The cluster sets it in the records that it keeps; see `VariableSetting.reachesBuilds`.
        public var reachesBuilds: Bool?

        public init(name: String, component: String? = nil, value: String? = nil, isSecret: Bool? = nil) {
            self.name = name
            self.component = component
            self.value = value
            self.isSecret = isSecret
        }

        /// Its name and scope. An import counts as an `env_file` until a reading has settled that.
        var setting: VariableSetting { VariableSetting(name: name, component: component, file: file ?? importedFrom) }
    }

    /// A `.env` file whose lines become settings.
    public struct Import: Record {
        /// The file's bytes, in any encoding.
        public var content: Data
        /// nil for the whole assembly.
        public var component: String?
        /// true makes every line a secret; nil lets each name decide.
        public var isSecret: Bool?
        /// See ``Value/file`` and ``Value/importedFrom``.
        public var file: String?
        public var importedFrom: String?

        public init(content: Data, component: String? = nil, isSecret: Bool? = nil) {
            self.content = content
            self.component = component
            self.isSecret = isSecret
        }
    }

    /// The settings, and the values kept from earlier deployments, to remove.
    public var unset: [Name]?
    public var envFile: Import?
    public var set: [Value]?
    /// The components whose backups follow the file again.
    public var unsetBackups: [String]?
    public var backups: [BackupSetting]?
    /// nil leaves each of these as it is.
    public var rehearses: Bool?
    public var drill: DrillSetting?
    /// The variables are those of the assembly's previews; nil for production's.
    public var ofPreviews: Bool?

    /// The changes as a gateway of release 0.5 takes them.
    package var withoutImportPaths: SettingChanges {
        var plain = self
        for index in (self.set ?? []).indices { plain.set?[index].importedFrom = nil }
        return plain
    }

    public init(unset: [Name]? = nil, envFile: Import? = nil, set: [Value]? = nil) {
        self.unset = unset
        self.envFile = envFile
        self.set = set
    }
}

/// The variables that were set before an assembly's launch. The launch moves them into revision 1.
public struct WaitingSettings: Record {
    public var variables: [SettingChanges.Value]
    /// The record of the previews' settings that the launch writes; nil for none.
    public var previewSettings: Data?
    /// The time and the author of the last change.
    public var time: Timestamp
    public var by: String?

    public init(variables: [SettingChanges.Value], time: Timestamp, by: String?) {
        self.variables = variables
        self.time = time
        self.by = by
    }

    /// The most names for which one organisation has such a record.
    public static let maximumPerOrganisation = 20
}
