/// A user's name and password at a registry of images.
public struct RegistryCredentials: Record, CustomStringConvertible {
    /// The images that it is for: `HOST` or `HOST/NAMESPACE`.
    public var registry: String
    public var user: String
    public var password: String

    public init(registry: String, user: String, password: String) {
        self.registry = registry
        self.user = user
        self.password = password
    }

    /// Leaves the password out.
    public var description: String { "\(user) at \(registry)" }

    /// Whether the image is in its registry and namespace.
    package func covers(_ image: ImageName) -> Bool {
        "\(image.registry.lowercased())/\(image.repository)/".hasPrefix(registry + "/")
    }
}

/// An organisation's logins of `megam registries`. docs/contributing/decisions/secrets.md says how they reach nodes.
public struct RegistryLogins: Record {
    /// A login with its last change.
    public struct Entry: Record {
        public var credentials: RegistryCredentials
        public var time: Timestamp
        public var by: String?

        public init(_ credentials: RegistryCredentials, time: Timestamp, by: String?) {
            self.credentials = credentials
            self.time = time
            self.by = by
        }
    }

    /// At most one for each ``RegistryCredentials/registry``.
    public var entries: [Entry] = []

    public init() {}

    /// Returns the login of the narrowest namespace that has the image.
    package func login(for image: ImageName) -> RegistryCredentials? {
        entries.map(\.credentials).filter { $0.covers(image) }.max { $0.registry.count < $1.registry.count }
    }

    /// Returns the login that a node needs to run the component; nil if it pulls nothing.
    package func login(for component: ComponentSpecification) -> RegistryCredentials? {
        guard let container = component.container, container.pull != .never, container.imageBuild == nil else {
            return nil
        }
        return login(for: ImageName(container.image))
    }
}
