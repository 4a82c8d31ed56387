import AssemblySources
import Deployments
import REST

/// The request to deploy, or to plan a deployment. In JSON, its own fields stand beside those of the file.
public struct DeployRequest: Codable, Sendable, Exemplified {
    public static var examples: [String] { Upload.examples }

    /// Without a file, it names the assembly whose kept file is read again.
    public var file: NextFile
    public var settings: SettingChanges?
    /// A random text of at most 64 bytes, which makes it safe to send the request again.
    public var token: String?
    /// Whether the update is tried on a copy with data first; nil lets the assembly's settings decide.
    public var rehearse: Bool?
    /// The copy of a failed rehearsal stays for a while.
    public var keep: Bool?

    private enum CodingKeys: CodingKey { case settings, token, rehearse, keep }

    public init(_ file: NextFile, settings: SettingChanges? = nil, token: String? = nil) {
        self.file = file
        self.settings = settings
        self.token = token
    }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        settings = try fields.decodeIfPresent(SettingChanges.self, forKey: .settings)
        token = try fields.decodeIfPresent(String.self, forKey: .token)
        rehearse = try fields.decodeIfPresent(Bool.self, forKey: .rehearse)
        keep = try fields.decodeIfPresent(Bool.self, forKey: .keep)
        file = try NextFile(from: decoder)
    }

    public func encode(to encoder: any Encoder) throws {
        try file.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encodeIfPresent(settings, forKey: .settings)
        try fields.encodeIfPresent(token, forKey: .token)
        try fields.encodeIfPresent(rehearse, forKey: .rehearse)
        try fields.encodeIfPresent(keep, forKey: .keep)
    }

    /// Describes the source for the deployment's record.
    public var sourceKind: Deployment.Source.Kind {
        if file.upload.excerpt != nil { return .folder }
        return file.upload.hasFile ? .upload : .settings
    }
}

/// The request to change an assembly's settings.
public struct SettingsRequest: Codable, Sendable, Exemplified {
    public static let examples = [#"{"changes": {"set": [{"name": "LOG_LEVEL", "value": "debug"}]}}"#]

    public var changes: SettingChanges
    /// Counts only if the assembly is not launched.
    public var organisation: String?
    /// See ``DeployRequest/token``.
    public var token: String?

    public init(_ changes: SettingChanges, organisation: String? = nil, token: String? = nil) {
        self.changes = changes
        self.organisation = organisation
        self.token = token
    }
}
