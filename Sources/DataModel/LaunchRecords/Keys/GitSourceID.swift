/// Names the git source of one assembly, and builds its keys.
///
/// A source exists before its assembly is launched and reserves no name, so the organisation is part of its keys.
public struct GitSourceID: Record {
    public var organisation: String
    public var assembly: String

    public init(organisation: String, assembly: String) {
        self.organisation = organisation
        self.assembly = assembly
    }

    /// Parses any of the four keys of a source. Returns nil for other keys.
    public init?(key: String) {
        let kinds: [KeyKind] = [.gitSource, .gitLogin, .gitStatus, .gitNudge]
        guard let (kind, names) = KeyKind.match(key), kinds.contains(kind), names.count == 2 else { return nil }
        self.init(organisation: names[0], assembly: names[1])
    }

    /// The key of its `GitSource`.
    public var key: String { KeyKind.gitSource.key(organisation, assembly) }

    /// The key of its `GitLogin`.
    public var loginKey: String { KeyKind.gitLogin.key(organisation, assembly) }

    /// The key of its `GitStatus`.
    public var statusKey: String { KeyKind.gitStatus.key(organisation, assembly) }

    /// The key of its `GitNudge`.
    public var nudgeKey: String { KeyKind.gitNudge.key(organisation, assembly) }
}

extension Keys {
    /// Prefix of the records of all git sources.
    public static let gitSources = KeyKind.gitSource.key()

    /// Prefix of the records of an organisation's git sources.
    public static func gitSources(in organisation: String) -> String { KeyKind.gitSource.key(organisation) }

    /// `PreviewSettings`.
    public static func previewSettings(_ name: String) -> String { KeyKind.previewSettings.key(name) }
}
