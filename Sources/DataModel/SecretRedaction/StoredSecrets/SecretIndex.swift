import LaunchModel

/// The present and former values of stored secrets, gathered from the store's keys so that they can be hidden.
public struct SecretIndex: Sendable {
    /// The values by assembly and key.
    private var values: [String: [String: [String]]] = [:]

    public init() {}

    /// Returns the assembly whose secrets a key under `/megam/` holds; nil for any other key.
    public static func assembly(ofKey key: String) -> String? {
        if key.hasPrefix(Keys.secretRecords) { return SecretID(recordKey: key)?.assembly }
        let name = String(key.dropFirst(Keys.assemblies.count).prefix { $0 != "/" })
        return key == Keys.formerSecrets(name) ? name : nil
    }

    /// Applies a put, or a deletion for nil. It ignores other keys.
    public mutating func apply(_ json: [UInt8]?, at key: String) {
        guard let assembly = Self.assembly(ofKey: key) else { return }
        values[assembly, default: [:]][key] = json.flatMap { json -> [String]? in
            if key.hasPrefix(Keys.secretRecords) {
                return (try? SecretRecord(json: json)).map { Self.withParts($0.value) }
            }
            guard let former = try? FormerSecrets(json: json) else { return nil }
            // The engine has chosen the parts of the shared values already.
            return former.values.flatMap(Self.withParts) + (former.shared ?? [:]).values.flatMap { $0 }
        }
        if values[assembly]?.isEmpty == true { values[assembly] = nil }
    }

    /// Returns the values to hide for an assembly, with their parts, such as the password in a URL.
    public func values(of assembly: String) -> Set<String> {
        Set(values[assembly, default: [:]].values.joined())
    }

    /// Returns a secret together with its parts.
    package static func withParts(_ value: String) -> [String] {
        Array(SecretInputs.values(among: ["": value], declared: ["": true]))
    }
}
