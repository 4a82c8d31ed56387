import CloudModel
import LaunchModel
import Operations
import Provisioners

/// The request to add a cloud. Its description hides the credentials.
package struct CloudDefinition: Codable, Sendable, CustomStringConvertible {
    package var kind: Cloud.Kind
    package var settings: [String: String]?
    package var credentials: [String: String]?

    package init(kind: Cloud.Kind, settings: [String: String]? = nil, credentials: [String: String]? = nil) {
        self.kind = kind
        self.settings = settings
        self.credentials = credentials
    }

    package var description: String { "a cloud of kind \(kind.rawValue)" }

    /// The names whose values are credentials. A command lists its own in the setting `secrets`.
    package var secretNames: [String] {
        let listed = kind == .command ? settings?["secrets"]?.split { $0 == "," || $0 == " " } : nil
        let declared = CloudKindSummary(kind).settings.filter(\.isSecret).map(\.name)
        return declared + (listed ?? []).map(String.init) + (credentials ?? [:]).keys.sorted()
    }

    /// Completes it from the variables and files of the person who calls. A server must never call this.
    package func discovered(as name: String, in environment: [String: String]) throws -> CloudDefinition {
        let (cloud, secrets) = try checked(as: name)
        let given = cloud.settings.merging(secrets.values) { _, secret in secret }
        let found = try secrets.explaining(name) {
            try Provisioners.discover(name, kind: kind, given: given, environment: environment)
        }
        // A command's driver cannot know which of its settings are secret.
        var credentials = found.credentials.values
        for key in secrets.values.keys { credentials[key] = credentials[key] ?? found.cloud.settings[key] }
        let settings = found.cloud.settings.filter { secrets.values[$0.key] == nil }
        return CloudDefinition(kind: kind, settings: settings, credentials: credentials)
    }

    /// Checks the names and sizes. A secret that was given as a setting becomes a credential.
    package func checked(as name: String) throws -> (cloud: Cloud, credentials: CloudCredentials) {
        try requireName(name, of: "cloud")
        let all = Array(settings ?? [:]) + Array(credentials ?? [:])
        let bytes = all.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        guard all.count <= CloudLimits.settings, bytes <= CloudLimits.settingsBytes else {
            throw OperationError.field(
                "settings",
                "a cloud has at most \(CloudLimits.settings), with \(CloudLimits.settingsBytes >> 10) KiB together")
        }
        // The error quotes neither, since a secret may have been pasted into the wrong place.
        guard all.allSatisfy({ isWord($0.key, with: "._-") && !$0.value.utf8.contains(0) }) else {
            throw OperationError.field(
                "settings", "a name has 1 to 63 letters, digits, dots, hyphens and underscores, and a value has no NUL")
        }
        var cloud = Cloud(name: name, kind: kind, settings: settings ?? [:])
        var secrets = credentials ?? [:]
        for key in secretNames {
            if let value = cloud.settings.removeValue(forKey: key) { secrets[key] = secrets[key] ?? value }
        }
        return (cloud, CloudCredentials(secrets))
    }
}

/// A kind of cloud with its settings, for help texts and forms.
package struct CloudKindSummary: Codable, Sendable {
    package var kind: Cloud.Kind
    package var settings: [CloudSetting]

    package init(_ kind: Cloud.Kind) {
        self.kind = kind
        settings = (try? Provisioners.kind(kind))?.settings ?? []
    }
}
