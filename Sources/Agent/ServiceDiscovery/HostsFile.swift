import LaunchModel

/// The text of a run's /etc/hosts.
enum HostsFile {
    struct Entry: Hashable, Sendable {
        var address: IPAddress
        var names: [String]
    }

    /// Replaces the lines of virtual addresses in a hosts file. Other lines lose the names that the entries have, because
    /// a resolver would answer with both addresses.
    static func merge(_ entries: [Entry], into file: [UInt8]) -> [UInt8] {
        let taken = Set(entries.flatMap(\.names).map { $0.lowercased() })
        var merged: [UInt8] = []
        for line in file.split(separator: UInt8(ascii: "\n")) {
            let words = line.prefix { $0 != UInt8(ascii: "#") }.split { $0 <= UInt8(ascii: " ") }
                .map { String(decoding: $0, as: UTF8.self) }
            if words.first.flatMap({ IPAddress($0) })?.isVirtual == true { continue }
            let kept = words.prefix(1) + words.dropFirst().filter { !taken.contains($0.lowercased()) }
            if kept.count == words.count {
                merged += line + "\n".utf8
            } else if kept.count > 1 {
                merged += (kept.joined(separator: " ") + "\n").utf8
            }
        }
        for entry in entries { merged += "\(entry.address) \(entry.names.joined(separator: " "))\n".utf8 }
        return merged
    }
}
