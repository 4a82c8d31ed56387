/// The small file that a commit has in place of a file of Git LFS.
struct LFSPointer: Hashable, Sendable {
    /// The sizes that a pointer can have.
    static let sizes = 100..<1_024
    private static let versions: [Substring] = [
        "https://git-lfs.github.com/spec/v1", "https://hawser.github.com/spec/v1",
    ]

    /// The SHA-256 of the content, in hexadecimal.
    let digest: String
    let size: Int

    /// Returns nil for any other file.
    init?(_ bytes: [UInt8]) {
        guard Self.sizes.contains(bytes.count), bytes.starts(with: "version".utf8) else { return nil }
        var fields: [Substring: Substring] = [:]
        for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline) {
            let words = line.split(separator: " ")
            guard words.count == 2 else { return nil }
            fields[words[0]] = words[1]
        }
        guard let version = fields["version"], Self.versions.contains(version), let oid = fields["oid"],
            oid.hasPrefix("sha256:"), let written = fields["size"], let size = Int(written), size >= 0
        else { return nil }
        let digest = String(oid.dropFirst("sha256:".count))
        guard digest.utf8.count == 64, digest.utf8.allSatisfy({ "0123456789abcdef".utf8.contains($0) }) else {
            return nil
        }
        self.digest = digest
        self.size = size
    }

    /// The place of the content within a repository.
    var objectPath: String { "lfs/objects/\(digest.prefix(2))/\(digest.dropFirst(2).prefix(2))/\(digest)" }
}
