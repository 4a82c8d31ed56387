import Bundles

/// A file of a commit in the syntax of git's configuration, as `git config --list -z` prints it.
struct GitSettings: Sendable {
    struct Submodule: Hashable, Sendable {
        var url: String
        /// It has `update = none`, so git does not fetch it either.
        var isSkipped: Bool
    }

    /// Of a repeated key, the last value counts.
    private var values: [String: String] = [:]

    init(_ output: [UInt8]) {
        for entry in output.split(separator: 0) {
            guard let end = entry.firstIndex(of: UInt8(ascii: "\n")) else { continue }
            let key = String(decoding: entry[..<end], as: UTF8.self)
            values[key] = String(decoding: entry[(end + 1)...], as: UTF8.self)
        }
    }

    /// The server that `.lfsconfig` names.
    var lfsServer: String? { values["lfs.url"] ?? values["remote.origin.lfsurl"] }

    /// The submodules of `.gitmodules`, by their paths. Their names are never used, because a name may contain `..`.
    var submodules: [BundlePath: Submodule] {
        var found: [BundlePath: Submodule] = [:]
        for key in values.keys.sorted() where key.hasPrefix("submodule.") && key.hasSuffix(".path") {
            let section = String(key.dropLast("path".count))
            guard let text = values[key], let path = try? BundlePath(text), let url = values[section + "url"] else {
                continue
            }
            found[path] = Submodule(url: url, isSkipped: values[section + "update"] == "none")
        }
        return found
    }
}
