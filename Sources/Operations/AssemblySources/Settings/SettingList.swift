import LaunchModel

/// The variables of an assembly's current revision with their origins, and its settings of backups.
public struct SettingList: Codable, Sendable {
    /// The place that a value comes from. A later release may add some, which this one reads as `other`.
    public enum Origin: String, Codable, Sendable, CaseIterable {
        /// `megam env` or the web UI.
        case setting
        /// `--input` or `--inputs`.
        case input
        /// The shell of the person who deployed.
        case shell
        /// `.env`, or an `env_file`.
        case envFile = "env-file"
        /// An earlier deployment. The last one lacked the value.
        case kept
        case generated
        /// The assembly's file, also as a default.
        case file
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    /// One value of a variable. A name has several if components get different values.
    public struct Variable: Codable, Hashable, Sendable {
        public var name: String
        /// The component for which it was set; nil for any other value.
        public var component: String?
        /// The `env_file` for which it was set. Before a launch, it is also the file from which it was imported.
        public var file: String?
        /// nil for a secret.
        public var value: String?
        public var isSecret = false
        /// The stored secret that holds the value.
        public var storedSecret: String?
        public var origin: Origin
        /// The path of the `.env` file that has it, or had it.
        public var path: String?
        /// The origin of a different value that this one replaces.
        public var overrides: Origin?
        /// The components that get it, as a variable or in another field; sorted.
        public var components: [String] = []

        public init(name: String, origin: Origin) {
            self.name = name
            self.origin = origin
        }
    }

    public var name: String
    /// nil if the assembly is not launched, so that the variables wait for it.
    public var revision: Int?
    /// Sorted by name.
    public var variables: [Variable] = []
    public var backups: [BackupSetting] = []
    public var rehearses: Bool?
    public var drill: DrillSetting?
    /// The variables of previews that wait for the launch; nil for none.
    public var ofPreviews: [Variable]?

    public init(name: String, revision: Int?) {
        self.name = name
        self.revision = revision
    }
}
