import LaunchModel
import REST

/// A key with which a program acts as a person.
public struct ProgramKey: Codable, Sendable {
    public var id: String
    public var name: String
    public var email: String
    /// Whether the key can also sign requests.
    public var signs: Bool
    public var createdAt: Timestamp
    public var expiresAt: Timestamp?
    public var lastUsedAt: Timestamp?
    /// Only the answer that creates the key has it.
    public var secret: String?

    public init(
        id: String, name: String, email: String, signs: Bool, createdAt: Timestamp, expiresAt: Timestamp? = nil,
        lastUsedAt: Timestamp? = nil, secret: String? = nil
    ) {
        self.id = id
        self.name = name
        self.email = email
        self.signs = signs
        self.createdAt = createdAt
        self.expiresAt = expiresAt
        self.lastUsedAt = lastUsedAt
        self.secret = secret
    }
}

/// The request to create a key.
public struct NewProgramKey: Codable, Sendable, Exemplified {
    public static let examples = [#"{"name": "deploy", "expiresInDays": 90}"#]

    public var name: String
    public var signs: Bool?
    public var expiresInDays: Int?

    public init(name: String, signs: Bool? = nil, expiresInDays: Int? = nil) {
        self.name = name
        self.signs = signs
        self.expiresInDays = expiresInDays
    }
}

/// A person's public SSH key.
public struct SSHKey: Codable, Sendable {
    public var id: String
    public var name: String
    public var email: String
    public var type: String
    public var bits: Int
    public var fingerprint: String
    public var publicKey: String
    public var createdAt: Timestamp

    public init(
        id: String, name: String, email: String, type: String, bits: Int, fingerprint: String, publicKey: String,
        createdAt: Timestamp
    ) {
        self.id = id
        self.name = name
        self.email = email
        self.type = type
        self.bits = bits
        self.fingerprint = fingerprint
        self.publicKey = publicKey
        self.createdAt = createdAt
    }
}

/// The request to add an SSH key.
public struct NewSSHKey: Codable, Sendable, Exemplified {
    public static let examples = [
        #"{"publicKey": "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKgwoiXXIaBQzvXu6sfbT5JvT9TcYKPlUO4N9GJbrS01 ada"}"#
    ]

    public var publicKey: String
    public var name: String?

    public init(publicKey: String, name: String?) {
        self.publicKey = publicKey
        self.name = name
    }
}
