/// Something that components may do in a secure cluster only if an admin has granted it to their organisation.
///
/// It is no enum, because a newer release may know more permissions.
public struct Permission: RawRepresentable, Codable, Hashable, Sendable, Comparable, CustomStringConvertible {
    /// The name in commands, routes and records.
    public let rawValue: String

    public init(rawValue: String) { self.rawValue = rawValue }

    /// A process may run as root, and so as any other user.
    public static let root = Permission(rawValue: "root")
    /// A secret may come from a file of the node.
    public static let nodeFiles = Permission(rawValue: "node-files")
    /// A secret may come from a key outside `/app/ASSEMBLY/`.
    public static let outsideKeys = Permission(rawValue: "outside-keys")
    /// A container may run as any user with the engine's usual capabilities, and publish ports below 1024. On the node's
    /// network this needs ``metadata`` too. Images may be built.
    public static let containerEngine = Permission(rawValue: "container-engine")
    /// A component may reach the cloud's metadata addresses.
    public static let metadata = Permission(rawValue: "metadata")
    /// A container may have power over its node: capabilities, devices, sysctls, the node's paths and the engine's socket.
    /// That includes ``containerEngine`` and ``metadata``.
    public static let privileged = Permission(rawValue: "privileged")
    /// A preview may be built by a builder without a user namespace, whose root is the node's.
    public static let previewBuilds = Permission(rawValue: "preview-builds")

    /// A process may run as this user, spelt as in its `user`.
    public static func user(_ name: String) -> Permission {
        name == "root" || name == "0" ? .root : Permission(rawValue: userPrefix + name)
    }

    /// All permissions but those of single users.
    public static let fixed = [root, nodeFiles, outsideKeys, containerEngine, metadata, privileged, previewBuilds]

    private static let userPrefix = "user:"

    /// Reads a name that a person has typed; nil if this release knows no such permission.
    public init?(name: String) {
        self.init(rawValue: name)
        if Self.fixed.contains(self) { return }
        guard let user, (1...64).contains(user.utf8.count), user.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { return nil }
        self = .user(user)
    }

    /// The name in `user:NAME`; nil for any other permission.
    public var user: String? {
        rawValue.hasPrefix(Self.userPrefix) ? String(rawValue.dropFirst(Self.userPrefix.count)) : nil
    }

    public var description: String { rawValue }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}

/// A set of permissions. Its JSON is the sorted list of their names.
public struct Permissions: Record, ExpressibleByArrayLiteral {
    /// In the order of their names.
    public let all: [Permission]

    public init(_ permissions: some Sequence<Permission>) { all = Set(permissions).sorted() }
    public init(arrayLiteral permissions: Permission...) { self.init(permissions) }

    /// Whether the permission is granted, by its own name or through ``Permission/root`` or ``Permission/privileged``.
    public func allows(_ permission: Permission) -> Bool {
        all.contains(permission) || (permission.user != nil && all.contains(.root))
            || ([.containerEngine, .metadata].contains(permission) && all.contains(.privileged))
    }

    public init(from decoder: any Decoder) throws { self.init(try [Permission](from: decoder)) }
    public func encode(to encoder: any Encoder) throws { try all.encode(to: encoder) }
}
