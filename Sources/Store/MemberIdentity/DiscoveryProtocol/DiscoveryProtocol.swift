/// The forms that discovery's clients, its service and `gulpctl discovery` share. Nothing here does I/O.
///
/// | | below a v2 URL | in a store, below `/_etcd/registry/TOKEN` |
/// | --- | --- | --- |
/// | the size | `_config/size` | `_config/size` |
/// | a ``Registration`` | `ID` | `members/ID` |
/// | a ``Note`` | `_NAME` | `_NAME` |
///
/// The first two are etcd's. Notes are gulpd's own, and etcd's members never see them: v2 hides names that begin with `_`, and v3 lists only `members`.
public enum DiscoveryProtocol {
    /// The path of the size below a token.
    public static let sizePath = "_config/size"
    /// The sizes for which tokens are made.
    public static let sizes = 1...1000

    /// Returns 32 random hexadecimal digits.
    public static func newToken() -> String { (0..<32).map { _ in String(Int.random(in: 0..<16), radix: 16) }.joined() }

    /// Whether the text has the form of ``newToken()``.
    public static func isToken(_ text: Substring) -> Bool {
        text.utf8.count == 32 && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
    }

    /// Whether the text is a member's id as etcd prints it.
    public static func isMemberID(_ text: String) -> Bool {
        UInt64(text, radix: 16).map { String($0, radix: 16) } == text
    }
}

/// The keys of a token in a store.
public struct TokenKeys: Sendable {
    /// All keys of the token begin with this, which ends in a slash.
    public let prefix: String

    /// Drops empty parts of the token's path, as etcd does.
    public init(_ token: String) { prefix = "/_etcd/registry/\(token.split(separator: "/").joined(separator: "/"))/" }

    /// The key of the size.
    public var size: String { prefix + DiscoveryProtocol.sizePath }
    /// The prefix of the registrations.
    public var members: String { prefix + "members/" }
}

/// A value that gulpd keeps beside the registrations.
public enum Note: Equatable, Sendable {
    /// The peer URLs of the current members, separated by commas. It exists once the cluster has had a leader.
    case peers
    /// The client URLs of a secure cluster's voters, separated by commas.
    case clients
    /// The `--max-voters` of the member with this id, if that is less than the size.
    case maxVoters(of: String)
    /// The new peer URLs of the member with this id, separated by commas, for members that have all moved at once.
    case moved(member: String)

    private static let votersPrefix = "_max-voters-"
    private static let movedPrefix = "_moved-"

    /// Returns nil if no note has this path.
    public init?(path: String) {
        let id = String(path.split(separator: "-").last ?? "")
        let ofMember: [Note] = DiscoveryProtocol.isMemberID(id) ? [.maxVoters(of: id), .moved(member: id)] : []
        guard let note = ([.peers, .clients] + ofMember).first(where: { $0.path == path }) else { return nil }
        self = note
    }

    /// The path below the token.
    public var path: String {
        switch self {
        case .peers: "_peers"
        case .clients: "_clients"
        case .maxVoters(let id): Self.votersPrefix + id
        case .moved(let id): Self.movedPrefix + id
        }
    }
}
