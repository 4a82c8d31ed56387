/// A relative path that cannot leave its tree. Paths are compared as bytes, as the file system does; Swift's strings would
/// take two spellings of an accent for one name.
package struct BundlePath: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The names with single slashes between them; empty for the root.
    let bytes: [UInt8]

    package static let root = BundlePath(checked: [])
    private static let longest = 1_024
    private static let slash = UInt8(ascii: "/")

    private init(checked bytes: [UInt8]) { self.bytes = bytes }

    /// Drops `.` and doubled slashes, and refuses a path that could leave the tree.
    package init(_ text: String) throws(BundleError) {
        let names = Self.names(in: Array(text.utf8))
        guard text.utf8.count <= Self.longest, names.allSatisfy({ $0.utf8.count <= 255 }) else {
            throw BundleError("the path \(text.prefix(60))… is too long; the limit is 1,024 bytes, and 255 for a name")
        }
        guard text.utf8.first != Self.slash, !names.contains(".."), !text.utf8.contains(0) else {
            throw BundleError("the path \(text.debugDescription) leads outside; use relative paths without \"..\"")
        }
        bytes = Array(names.joined(separator: "/").utf8)
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }
    var names: [String] { Self.names(in: bytes) }
    var name: String { names.last ?? "." }
    var parent: BundlePath { BundlePath(checked: Array(bytes[..<(bytes.lastIndex(of: Self.slash) ?? 0)])) }
    var withoutFirstName: BundlePath { BundlePath(checked: Array(bytes.drop { $0 != Self.slash }.dropFirst())) }

    /// Whether the path belongs to Git or to the bookkeeping of macOS, which change while the content stays.
    package var isLeftOut: Bool {
        names.contains { $0 == ".git" || $0 == "__MACOSX" || $0 == ".DS_Store" || $0.hasPrefix("._") }
    }

    var isOfGit: Bool { names.contains(".git") }

    /// Throws unless a link at this path stays inside the tree.
    ///
    /// A target may climb only at its start, where it passes real folders. A later `..` could follow another link, and so
    /// climb further than it seems to.
    package func checkLink(to target: String) throws(BundleError) {
        let steps = Self.names(in: Array(target.utf8))
        let climbs = steps.prefix { $0 == ".." }.count
        guard (1...Self.longest).contains(target.utf8.count), target.utf8.first != Self.slash,
            !target.utf8.contains(0), climbs < names.count, !steps.dropFirst(climbs).contains("..")
        else {
            throw BundleError(
                "the link \(self) points to \(target.debugDescription), which may lead outside; "
                    + "replace it with a copy, or with a direct relative link")
        }
    }

    package static func < (a: Self, b: Self) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }

    private static func names(in bytes: [UInt8]) -> [String] {
        bytes.split(separator: slash).map { String(decoding: $0, as: UTF8.self) }.filter { $0 != "." }
    }
}
