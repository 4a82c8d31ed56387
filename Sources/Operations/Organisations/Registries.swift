import EtcdClient
import LaunchModel

/// A registry login without its password.
public struct ListedRegistry: Codable, Sendable {
    /// `HOST` or `HOST/NAMESPACE`.
    public var registry: String
    public var user: String
    public var organisation: String
    public var updatedAt: Timestamp
    public var by: String?

    init(_ entry: RegistryLogins.Entry, of organisation: String) {
        registry = entry.credentials.registry
        user = entry.credentials.user
        self.organisation = organisation
        updatedAt = entry.time
        by = entry.by
    }
}

/// The organisations' logins at registries of images. An organisation of nil is `default`.
extension LaunchStore {
    private static let mostLogins = 32
    /// Every assignment of an image carries its login. A cloud's token or JSON key has a few thousand bytes.
    private static let mostPasswordBytes = 8 << 10

    /// Lists the logins, ordered by organisation and registry.
    public func registries() async throws -> [ListedRegistry] {
        try await client.get(.prefix(Keys.registries)).kvs.flatMap { stored in
            let organisation = String(stored.keyText.dropFirst(Keys.registries.count))
            return Self.logins(in: stored).entries.map { ListedRegistry($0, of: organisation) }
        }
    }

    /// Adds or replaces a login. The next pull uses it, and nothing restarts.
    public func addRegistry(_ name: RegistryName, user: String, password: String, organisation: String?) async throws
        -> ListedRegistry
    {
        try Self.check(user: user, password: password)
        let entry = RegistryLogins.Entry(
            RegistryCredentials(registry: name.description, user: user, password: password), time: .now, by: caller)
        return try await changeLogins(of: organisation ?? Ownership.standard) { entries in
            entries.removeAll { $0.credentials.registry == name.description }
            guard entries.count < Self.mostLogins else {
                throw OperationError(
                    .refused, "an organisation has at most \(Self.mostLogins) logins; megam registries rm removes one",
                    cause: .init(.limitReached, .registry, limit: Self.mostLogins))
            }
            entries.append(entry)
            entries.sort { $0.credentials.registry < $1.credentials.registry }
            return entry
        }
    }

    /// Removes a login. The nodes keep the images that they have.
    public func removeRegistry(_ name: RegistryName, organisation: String?) async throws -> ListedRegistry {
        let owner = organisation ?? Ownership.standard
        return try await changeLogins(of: owner) { entries in
            let names = entries.map(\.credentials.registry)
            guard let index = names.firstIndex(of: name.description) else {
                throw OperationError.missing(
                    "the organisation \(owner) has no login for", name.description, as: .registry, among: names,
                    otherwise: "megam registries lists them")
            }
            return entries.remove(at: index)
        }
    }

    /// Removes all logins of an organisation.
    public func removeRegistries(of organisation: String) async throws {
        _ = try await client.change(
            Transaction().then(.delete(.key(Keys.registries(of: organisation)))), mayRepeat: true)
    }

    /// Returns no login to a user of the store who may launch but not read them.
    package func registryLogins(of organisation: String?) async throws -> RegistryLogins {
        do {
            return Self.logins(
                in: try await client.get(.key(Keys.registries(of: organisation ?? Ownership.standard))).first)
        } catch let error as EtcdError where error.reason == .permissionDenied {
            return RegistryLogins()
        }
    }

    /// An unreadable record counts as empty, so that a new login replaces it.
    private static func logins(in stored: KeyValue?) -> RegistryLogins {
        stored.flatMap { try? RegistryLogins(json: $0.value) } ?? RegistryLogins()
    }

    private func changeLogins(
        of organisation: String, _ change: (inout [RegistryLogins.Entry]) throws -> RegistryLogins.Entry
    )
        async throws -> ListedRegistry
    {
        try Self.requireOrganisationName(organisation)
        let key = Keys.registries(of: organisation)
        while true {
            let stored = try await client.get(.key(key)).first
            var logins = Self.logins(in: stored)
            let changed = try change(&logins.entries)
            let write = Transaction.if(.modRevision(.key(key), .equal, stored?.modRevision ?? 0))
                .then(logins.entries.isEmpty ? .delete(.key(key)) : .put(key, logins.json))
            if try await client.change(write).succeeded { return ListedRegistry(changed, of: organisation) }
        }
    }

    private static func check(user: String, password: String) throws(OperationError) {
        // HTTP's basic authentication ends the name at the first colon.
        guard (1...255).contains(user.utf8.count), user.utf8.allSatisfy({ $0 >= 0x20 && $0 != UInt8(ascii: ":") })
        else {
            throw OperationError(
                .invalid, "user: give a name of 1 to 255 bytes, without a colon or a control character",
                cause: .init(.invalid, .field, "user"))
        }
        guard (1...mostPasswordBytes).contains(password.utf8.count),
            password.utf8.allSatisfy({ $0 >= 0x20 || "\t\r\n".utf8.contains($0) })
        else {
            throw OperationError(
                .invalid, "password: give a text of 1 byte to 8 KiB", cause: .init(.invalid, .field, "password"))
        }
    }
}
