/// A commit, and the branch, tag or pull request at which it was found.
public struct GitCommit: Record {
    /// 40 hexadecimal digits.
    public var id: String
    /// The whole name, such as `refs/heads/main`. It may have any character that git allows.
    public var ref: String
    /// The start of its message, printable and at most 100 characters long; nil until it is fetched.
    public var subject: String?
    /// The name of its author, as the commit gives it; nil until it is fetched. Nobody has verified it.
    public var author: String?
    /// The branch of a pull request, whose ``ref`` has only its number; nil for any other commit.
    public var branch: String?

    public init(id: String, ref: String, subject: String? = nil) {
        self.id = id
        self.ref = ref
        self.subject = subject
    }

    /// The first digits of ``id``.
    public var shortID: String { String(id.prefix(8)) }

    /// The ref without `refs/heads/` or `refs/tags/`.
    public var shortRef: String {
        for start in ["refs/heads/", "refs/tags/"] where ref.hasPrefix(start) {
            return String(ref.dropFirst(start.count))
        }
        return ref
    }

    /// Whether a text is the id of a commit.
    public static func isID(_ text: String) -> Bool {
        text.utf8.count == 40 && text.utf8.allSatisfy { "0123456789abcdef".utf8.contains($0) }
    }
}

/// Says which commit of a repository is wanted.
public enum GitChoice: Record {
    /// The head of the repository's default branch.
    case defaultBranch
    case branch(String)
    /// The highest version among the tags that match a pattern, in which `*` stands for any text.
    case tags(String)
}

/// The result of one look at a repository. It has either a head or a fault.
public struct GitObservation: Record {
    public var head: GitCommit?
    public var fault: GitFault?
    /// The host's lines for `known_hosts`, if SSH had none. They are learned also if the login is refused.
    public var knownHosts: String?

    public init(head: GitCommit? = nil, fault: GitFault? = nil, knownHosts: String? = nil) {
        self.head = head
        self.fault = fault
        self.knownHosts = knownHosts
    }
}
