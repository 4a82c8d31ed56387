/// The files of one restic repository, by the names of restic's REST protocol: `config` and `KIND/HASH`.
///
/// An ``OffsiteError`` that is not passing ends the run of restic. restic repeats a request after any other error.
package protocol RepositoryFiles: Sendable {
    /// Returns a JSON array of ``RepositoryLayout/Entry``.
    func list(_ kind: String) async throws -> [UInt8]
    /// Returns nil if there is no such file.
    ///
    /// - Parameter length: the most bytes; nil for all up to the end.
    func read(_ name: String, offset: Int, length: Int?) async throws -> [UInt8]?
    func write(_ bytes: [UInt8], as name: String) async throws
    func delete(_ name: String) async throws
}

/// restic's layout of a repository, on a disk and in a bucket.
package enum RepositoryLayout {
    package struct Entry: Encodable {
        let name: String
        let size: Int

        package init(name: String, size: Int) {
            self.name = name
            self.size = size
        }
    }

    package static let kinds = ["data", "index", "keys", "locks", "snapshots"]
    /// restic's packs have some 16 MiB, and more if a folder has very many files.
    package static let mostFileBytes = 128 << 20

    /// Returns the path within a repository for `config` or `KIND/HASH`; nil for any other name.
    package static func place(of name: String) -> String? {
        if name == "config" { return name }
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, kinds.contains(String(parts[0])), parts[1].utf8.count == 64,
            parts[1].utf8.allSatisfy("0123456789abcdef".utf8.contains)
        else { return nil }
        return parts[0] == "data" ? "data/\(parts[1].prefix(2))/\(parts[1])" : name
    }
}
