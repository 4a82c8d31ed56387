/// The files that a field asks to have packed. A packer gets its ``key``, under which a kept file also names the bundle.
public enum FileRequest: Hashable, Sendable {
    /// `files: PATH`: the contents of a folder or an archive, or one file.
    case contents(String)
    /// `files: [PATH, …]`: each file or folder at its ``place(of:)``.
    case selection([String])
    /// The context of a `build`, without the files that its `.dockerignore` names. Without a Dockerfile, that path is empty.
    case context(String, dockerfile: String)

    /// A control character, which `cleaned` refuses in a path. A gateway refuses NUL.
    private static let separator = "\u{1F}"

    /// The key of `contents` is the path itself, as earlier releases stored it.
    public var key: String {
        switch self {
        case .contents(let path): path
        case .selection(let paths): (["", "selection"] + paths).joined(separator: Self.separator)
        case .context(let path, let dockerfile): ["", "context", path, dockerfile].joined(separator: Self.separator)
        }
    }

    public init(key: String) {
        let parts = key.unicodeScalars.split(separator: "\u{1F}" as Unicode.Scalar, omittingEmptySubsequences: false)
            .map { String($0) }
        if parts.starts(with: ["", "selection"]) {
            self = .selection(Array(parts.dropFirst(2)))
        } else if parts.starts(with: ["", "context"]), parts.count == 4 {
            self = .context(parts[2], dockerfile: parts[3])
        } else {
            self = .contents(key)
        }
    }

    /// The paths, for people.
    public var paths: [String] {
        switch self {
        case .contents(let path), .context(let path, _): [path]
        case .selection(let paths): paths
        }
    }

    /// Returns a relative path in its shortest spelling; nil for an absolute one, or one from a home directory.
    public static func cleaned(_ path: String) -> String? {
        guard !path.isEmpty, !path.hasPrefix("/"), !path.hasPrefix("~"), path.utf8.allSatisfy({ $0 >= 0x20 }) else {
            return nil
        }
        var names: [Substring] = []
        for name in path.split(separator: "/") where name != "." {
            if name == "..", names.last ?? ".." != ".." { names.removeLast() } else { names.append(name) }
        }
        return names.isEmpty ? "." : names.joined(separator: "/")
    }

    /// Returns where a cleaned path of a selection is in the bundle, which nothing may climb out of.
    public static func place(of path: String) -> String {
        path.split(separator: "/").map { $0 == ".." ? "__" : $0 }.joined(separator: "/")
    }
}
