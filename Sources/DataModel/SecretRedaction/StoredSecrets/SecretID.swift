import LaunchModel

/// A valid name of a secret, with its assembly.
public struct SecretID: Hashable, Sendable {
    public let assembly: String
    public let name: String

    /// Describes the valid names. An error must not quote a wrong one, which may be `NAME=VALUE`.
    public static let nameRule =
        "a secret's name has 1 to 63 letters, digits, dots, hyphens and underscores, and begins with a letter or a digit"

    /// Returns nil if either name is invalid.
    public init?(assembly: String, name: String) {
        func isAlphanumeric(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber)
        }
        guard Names.complaint(about: assembly) == nil, name.utf8.count <= 63, name.first.map(isAlphanumeric) == true,
            name.allSatisfy({ isAlphanumeric($0) || "._-".contains($0) })
        else { return nil }
        self.assembly = assembly
        self.name = name
    }

    /// Returns nil unless the key is a ``valueKey``.
    public init?(valueKey key: String) {
        let parts = key.split(separator: "/")
        guard parts.count == 4 else { return nil }
        self.init(assembly: String(parts[1]), name: String(parts[3]))
        guard valueKey == key else { return nil }
    }

    /// Returns nil unless the key is a ``recordKey``.
    public init?(recordKey key: String) {
        let parts = key.split(separator: "/")
        guard parts.count == 4 else { return nil }
        self.init(assembly: String(parts[2]), name: String(parts[3]))
        guard recordKey == key else { return nil }
    }

    /// The key that a component's `secrets` names.
    public var valueKey: String { "\(Keys.application(assembly))secrets/\(name)" }
    /// The key of its ``SecretRecord``.
    public var recordKey: String { Keys.secretRecords(assembly) + name }
}
