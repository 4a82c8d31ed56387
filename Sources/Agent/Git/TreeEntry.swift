import LaunchModel

/// A line of `git ls-tree -r -t -l -z`.
struct TreeEntry: Hashable, Sendable {
    enum Kind: String, Sendable {
        case folder = "040000"
        case file = "100644"
        case program = "100755"
        case link = "120000"
        case submodule = "160000"
    }

    var kind: Kind
    var id: String
    /// It is 0 for a folder and a submodule.
    var size: Int
    /// A tree may hold any bytes as a name, also `..`.
    var path: [UInt8]

    var isBlob: Bool { kind != .folder && kind != .submodule }

    /// Returns nil if a line is malformed.
    static func list(_ output: [UInt8]) -> [TreeEntry]? {
        var entries: [TreeEntry] = []
        for line in output.split(separator: 0) {
            guard let tab = line.firstIndex(of: UInt8(ascii: "\t")) else { return nil }
            let words: [String] = line[..<tab].split(separator: UInt8(ascii: " ")).map {
                String(decoding: $0, as: UTF8.self)
            }
            guard words.count == 4, let kind = Kind(rawValue: words[0]), GitCommit.isID(words[2]) else { return nil }
            var entry = TreeEntry(kind: kind, id: words[2], size: 0, path: Array(line[(tab + 1)...]))
            if entry.isBlob {
                guard let size = Int(words[3]), size >= 0 else { return nil }
                entry.size = size
            }
            entries.append(entry)
        }
        return entries
    }
}
