/// A build context in a repository, written as for Docker: `URL`, `URL#REF`, `URL#REF:FOLDER` or `URL#:FOLDER`.
package struct GitContext: Hashable, Sendable {
    /// Stands for the context's files until a deployment has fetched them. No bundle has this digest.
    package static let placeholder = FileBundle(digest: String(repeating: "0", count: 64), bytes: 1)

    package let url: GitURL
    /// A branch, a tag or a commit's id; empty for the default branch.
    package let ref: String
    /// It is `.` for the root of the repository.
    package let folder: String

    /// Returns nil for any other text.
    package init?(_ text: String) {
        let address = text.prefix { $0 != "#" }
        let fragment = text.dropFirst(address.count + 1)
        let name = fragment.prefix { $0 != ":" }
        let steps = fragment.dropFirst(name.count + 1).split(separator: "/").filter { $0 != "." }
        guard text.utf8.count <= 2_000, text.utf8.allSatisfy({ $0 >= 0x20 }), let url = GitURL(String(address)),
            !name.contains("*"), !steps.contains(where: { $0 == ".." })
        else { return nil }
        self.url = url
        ref = String(name)
        folder = steps.isEmpty ? "." : steps.joined(separator: "/")
    }

    /// The lookups that can find ``ref``, in the order in which they are tried. A commit's id needs none.
    package var choices: [GitChoice] {
        if GitCommit.isID(ref) { return [] }
        if ref.isEmpty { return [.defaultBranch] }
        if ref.hasPrefix("refs/heads/") { return [.branch(String(ref.dropFirst("refs/heads/".count)))] }
        if ref.hasPrefix("refs/tags/") { return [.tags(String(ref.dropFirst("refs/tags/".count)))] }
        return [.branch(ref), .tags(ref)]
    }
}
