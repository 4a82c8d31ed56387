/// Merges the files of a project, and a service with the one that it extends, by the rules of the Compose Specification.
extension Element {
    /// These take the place of an earlier value.
    private static let replaced: Set = ["command", "entrypoint", "test"]
    /// These are a mapping, or a list of names or of `NAME=VALUE`.
    private static let keyed: Set = [
        "environment", "labels", "annotations", "args", "additional_contexts", "sysctls", "depends_on", "networks",
    ]
    /// These are a list, or a single value.
    private static let listed: Set = ["env_file", "dns", "dns_search", "tmpfs", "label_file"]

    /// Returns this value with a later one over it. Lists are joined, and their readers let the later item of a kind win.
    ///
    /// - Parameter path: the keys that lead to it from a service; nil outside of one.
    func merged(with later: Element, at path: [String]?, in around: ComposeFile.Surroundings) -> Element {
        if later.tag == .override { return later }
        if later.isNull { return Self.isClearedByNull(path ?? [], in: around) ? later : self }
        let key = path?.last ?? ""
        if Self.replaced.contains(key), path?.count ?? 0 <= 2 { return later }
        // The lists of megam's own fields, such as a command, are not meant to grow.
        if path?.first == "x-megam", !later.isMap { return later }
        var result = later.normalised(as: key)
        switch (normalised(as: key).content, result.content) {
        case (.map(var entries), .map(let more)):
            let positions = Dictionary(zip(entries.map(\.key), entries.indices)) { first, _ in first }
            for (name, value) in more {
                guard let index = positions[name] else {
                    entries.append((name, value))
                    continue
                }
                let inner: [String]? = path.map { $0 + [name] }
                entries[index].value =
                    value.tag == .reset ? value : entries[index].value.merged(with: value, at: inner, in: around)
            }
            result.content = .map(entries)
        case (.list(let items), .list(let more)): result.content = .list(items + more)
        default: return later
        }
        result.weight += weight
        return result
    }

    /// Whether a later key without a value takes the place of the earlier value.
    private static func isClearedByNull(_ path: [String], in around: ComposeFile.Surroundings) -> Bool {
        if around.isFourthReading {
            if path == ["command"] || path == ["entrypoint"] { return true }
            // A network that is named again keeps its aliases.
            if path.dropLast() == ["networks"] { return false }
        }
        return path.dropLast().last.map(keyed.contains) == true
    }

    /// Returns the value without the keys that `!reset` takes away.
    var withoutResets: Element {
        guard case .map(let entries) = content else { return self }
        var result = self
        result.content = .map(entries.filter { $0.value.tag != .reset }.map { ($0.key, $0.value.withoutResets) })
        return result
    }

    /// Returns the mapping with another value of a key; nil takes the key out.
    func setting(_ key: String, to value: Element?) -> Element {
        var entries: [Entry] = if case .map(let own) = content { own } else { [] }
        let position = entries.firstIndex { $0.key == key }
        if let position { entries.remove(at: position) }
        if let value { entries.insert((key, value), at: position ?? entries.count) }
        var result = self
        result.content = .map(entries)
        return result
    }

    private func normalised(as key: String) -> Element {
        var result = self
        switch content {
        case .scalar where key == "build": result.content = .map([("context", self)])
        case .scalar where Self.listed.contains(key): result.content = .list([self])
        case .map(let entries) where key == "extra_hosts":
            result.content = .list(
                entries.flatMap { name, value -> [Element] in
                    let addresses: [Element] = value.isList ? (try? value.items()) ?? [] : [value]
                    return addresses.map {
                        Element(content: .scalar("\(name)=\((try? $0.written()) ?? "")"), place: $0.place)
                    }
                })
        case .list(let items) where Self.keyed.contains(key):
            var seen: Set<Substring> = []
            let entries: [Entry] = items.reversed().compactMap { item in
                let parts = ((try? item.written()) ?? "").split(
                    separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                guard let name = parts.first, seen.insert(name).inserted else { return nil }
                return (
                    String(name),
                    Element(content: parts.count == 2 ? .scalar(String(parts[1])) : .null, place: item.place)
                )
            }
            result.content = .map(entries.reversed())
        default: break
        }
        return result
    }
}
