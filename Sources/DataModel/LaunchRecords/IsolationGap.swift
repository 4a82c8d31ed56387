/// Something from which a node of a secure cluster cannot keep its components.
///
/// It is no enum, because a newer agent may know more gaps.
public struct IsolationGap: RawRepresentable, Codable, Hashable, Sendable, CustomStringConvertible {
    public let rawValue: String

    public init(rawValue: String) { self.rawValue = rawValue }

    /// The agent is not root, so all components run as its own user.
    public static let users = IsolationGap(rawValue: "users")
    /// The agent may make no mount namespaces.
    public static let files = IsolationGap(rawValue: "files")
    /// The container engine listens on TCP, or its socket is open to all users.
    public static let engine = IsolationGap(rawValue: "engine")
    /// No packet filter is installed.
    public static let metadata = IsolationGap(rawValue: "metadata")

    /// The gap in words.
    public var description: String {
        switch self {
        case .users: "components run as gulpd's own user, and can read the node's key and each other's files"
        case .files: "components see all processes, and those of the node's files that are open to all users"
        case .engine: "components can give orders to the container engine"
        case .metadata: "components can reach the cloud's metadata addresses"
        default: "components are not kept from \(rawValue)"
        }
    }
}
