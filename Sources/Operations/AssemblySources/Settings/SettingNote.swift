import LaunchModel

/// Reports how a setting affects a revision. It never has the value of a variable.
public struct SettingNote: Record {
    /// A later release may add kinds, which this one reads as `other`.
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// A setting takes the place of a different value in the file or in `.env`.
        case overridesVariable = "overrides-variable"
        case overridesCount = "overrides-count"
        case overridesPolicy = "overrides-policy"
        case overridesBackup = "overrides-backup"
        /// The source lacks a value, so the last one stays.
        case kept
        /// A variable changes, and a kept value that was made from it does not follow.
        case stale
        /// A required file of variables is missing, and settings replace it.
        case missingFile = "missing-file"
        /// A variable was set, and ``SettingNote/components`` get it.
        case set
        /// A variable is set, and no component gets it. ``SettingNote/components`` have it from an `env_file`'s setting.
        case unused
        /// A variable was set before the launch.
        case waiting
        /// A variable was unset, and no component has it any more.
        case removed
        /// A variable was unset, and the value of the file or of `.env` applies again.
        case uncovered
        case other

        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    public var kind: Kind
    /// The variable or the policy; nil for a count, a backup or a file.
    public var name: String?
    /// The components that it affects, sorted.
    public var components: [String]
    /// The same as a sentence, for people.
    public var text: String

    public init(_ kind: Kind, name: String? = nil, components: [String] = [], text: String) {
        self.kind = kind
        self.name = name
        self.components = components
        self.text = text
    }
}
