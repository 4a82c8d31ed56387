/// Says why git or a forge has not done its work. Code reads the kind, and people read the text.
public struct GitFault: Record, Error, CustomStringConvertible {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// The host refuses the token or the deploy key, or does not show the repository to it.
        case denied
        /// The repository has no such branch, or no matching tag.
        case noRef = "no-ref"
        /// The SSH host shows another key than at the first use.
        case hostKey = "host-key"
        case unreachable
        /// No node can do it now, or the forge limits its calls.
        case busy
        /// The commit passes a limit.
        case tooLarge = "too-large"
        /// The commit cannot be put together, as without one of its submodules or LFS files.
        case incomplete
        case other

        /// A later release may add kinds.
        public init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .other }
    }

    public var kind: Kind
    /// The finding and its fix in one printable line, without any secret.
    public var text: String

    public init(_ kind: Kind, _ text: String) {
        self.kind = kind
        self.text = text
    }

    public var description: String { text }

    /// Whether the commit itself is at fault, so that it is not tried again.
    public var isOfCommit: Bool { kind == .tooLarge || kind == .incomplete }
}
