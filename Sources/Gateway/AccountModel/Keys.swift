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
    /// Its limits; nil for none. A key with either can do only what a verb names.
    public var assemblies: [String]?
    public var verbs: [KeyLimits.Verb]?
    /// The organisation of each of ``assemblies``, by the assembly's name.
    public var organisations: [String: String]?
    /// Tells the key's owner, for 30 days, that an upgrade has chosen ``organisations``. For a new key, it says that the
    /// gateway has chosen its end.
    public var warning: String?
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

    /// Fills in the fields that show the key's limits.
    package mutating func show(_ limits: KeyLimits, now: Int64) {
        assemblies = limits.names
        verbs = limits.verbs
        guard let names = limits.names else { return }
        organisations = limits.organisations
        guard let inference = limits.inference, inference.time > now - 30 * 86_400_000 else { return }
        warning =
            "the key \(name) named no organisation, and is now limited to "
            + "\(KeyLimits.describe(names, in: limits.organisations)); "
            + "if that is wrong, make another with megam keys add --organisation"
    }
}

/// The request to create a key.
public struct NewProgramKey: Codable, Sendable, Exemplified {
    public static let examples = [#"{"name": "deploy", "expiresInDays": 90}"#]

    public var name: String
    public var signs: Bool?
    public var expiresInDays: Int?
    /// In place of ``expiresInDays``.
    public var expiresAt: Timestamp?
    /// Limits the key to these assemblies, which need not be launched yet. Each is `NAME` or `ORGANISATION/NAME`.
    public var assemblies: [String]?
    /// The organisation of the bare names; nil for each name's owner, or else the person's default one.
    public var organisation: String?
    public var verbs: [KeyLimits.Verb]?

    public init(name: String, signs: Bool? = nil, expiresInDays: Int? = nil) {
        self.name = name
        self.signs = signs
        self.expiresInDays = expiresInDays
    }

    /// Returns the key's limits, or nil for none. Throws a problem that names a wrong field.
    public func checkedLimits() throws -> KeyLimits? {
        guard organisation == nil || assemblies != nil else {
            throw Problem.invalid("organisation", "says whose the key's assemblies are; name those too, by --assembly")
        }
        if let complaint = organisation.flatMap(Names.complaint(about:)) {
            throw Problem.invalid("organisation", complaint)
        }
        guard assemblies != nil || verbs != nil else { return nil }
        guard signs != true else {
            throw Problem.invalid("signs", "a limited key cannot sign; send it as a bearer token")
        }
        if verbs?.isEmpty == true { throw Problem.invalid("verbs", "name at least one, or leave it out for all") }
        guard (1...100).contains(assemblies?.count ?? 1) else {
            throw Problem.invalid("assemblies", "name 1 to 100, or leave it out for all")
        }
        return KeyLimits(
            assemblies: try assemblies.map(checkedEntries),
            verbs: verbs.map { KeyLimits.Verb.allCases.filter($0.contains) })
    }

    /// Returns each assembly once, in the order of the names, and with its organisation if the request gives one.
    private func checkedEntries(_ given: [String]) throws -> [String] {
        var entries: [String: String] = [:]
        for text in given {
            let (named, name) = KeyLimits.parts(of: text)
            if let complaint = Names.complaint(about: name) ?? named.flatMap(Names.complaint(about:)) {
                throw Problem.invalid("assemblies", complaint)
            }
            let entry = (named ?? organisation).map { "\($0)/\(name)" } ?? name
            if let earlier = entries.updateValue(entry, forKey: name), earlier != entry {
                throw Problem.invalid("assemblies", "has both \(earlier) and \(entry); give each name one organisation")
            }
        }
        return entries.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Returns the key's end in milliseconds since 1970, or nil for none. Throws a problem that names a wrong field.
    public func checkedEnd(now: Int64) throws -> Int64? {
        let day: Int64 = 86_400_000
        guard let days = expiresInDays else {
            guard let end = expiresAt?.milliseconds, !(now + 1...now + 3_650 * day).contains(end) else {
                return expiresAt?.milliseconds
            }
            throw Problem.invalid("expiresAt", "give a time within the next ten years")
        }
        guard expiresAt == nil else { throw Problem.invalid("expiresAt", "give either this or expiresInDays") }
        guard (1...3_650).contains(days) else {
            throw Problem.invalid(
                "expiresInDays", "give 1 to 3650 days, or leave it out for a key that does not expire")
        }
        return now + Int64(days) * day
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
