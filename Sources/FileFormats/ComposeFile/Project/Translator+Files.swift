import AssemblyFile
import LaunchModel

/// Makes one document of a project's files: those that are merged over the first, those of `include`, and those of `extends`.
extension Translator {
    static let sections = ["volumes", "networks", "secrets", "configs"]
    private static let mostFiles = 100
    private static let longestChain = 32

    /// - Parameter overlays: the files to merge over it, in order.
    func project(of first: Element, overlays: [String], includedBy chain: [String] = []) throws -> Element {
        let later = try overlays.map {
            try document(at: $0, folder: folder(of: first.place), for: first.place, isOverlay: true)
        }
        var root = Element(content: .null, place: first.place)
        for file in [first] + later {
            for item in try file["include"]?.items() ?? [] {
                root = try merge(included(by: item, chain: chain), over: root)
            }
            root = try merge(extended(file), over: root)
        }
        return root.isMap ? root.setting("include", to: nil).withoutResets : root
    }

    private func merge(_ later: Element, over root: Element) throws -> Element {
        guard !root.isNull else { return later }
        guard let own = root["services"], let more = later["services"] else {
            return root.merged(with: later, at: nil, in: around)
        }
        var entries = try own.entries()
        try variables.spend(entries.count, at: more.place)
        let positions = Dictionary(zip(entries.map(\.key), entries.indices)) { first, _ in first }
        for (name, service) in try more.entries() {
            if let index = positions[name] {
                entries[index].value =
                    service.tag == .reset ? service : entries[index].value.merged(with: service, at: [], in: around)
            } else {
                entries.append((name, service))
            }
        }
        let services = Element(content: .map(entries), place: own.place)
        return root.merged(with: later.setting("services", to: nil), at: nil, in: around).setting(
            "services", to: services)
    }

    /// Returns the folder from which the relative paths at a place start, with a slash at its end unless it is empty.
    func folder(of place: Place) -> String { folders[place.file] ?? "" }

    /// Returns a path of the place's file as it leads from the project's folder.
    func path(_ written: String, at place: Place) -> String {
        if let anchored = pathBelowWorkingFolder(written) { return anchored }
        let folder = folder(of: place)
        guard !folder.isEmpty, FileRequest.cleaned(written) != nil, !GitURL.isMeant(written) else { return written }
        return FileRequest.cleaned(folder + written) ?? folder + written
    }

    /// - Parameter folder: nil for the file's own.
    private func document(at path: String, folder: String? = nil, for place: Place, isOverlay: Bool = false) throws
        -> Element
    {
        let shown = shownName(of: path)
        if let known = documents[shown] { return known }
        guard documents.count < Self.mostFiles else {
            throw place.error("a project has at most \(Self.mostFiles) files; join some")
        }
        guard let bytes = try read(path, at: place, isPrivate: false) else {
            throw place.error(
                isOverlay
                    ? "\(shown) is to be merged over this file, but does not exist; check its path"
                    : "there is no file \(shown); create it")
        }
        let root = try YAMLReader.read(bytes, file: shown)
        try variables.spend(root.weight / 16, at: place)
        folders[shown] = folder ?? path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        documents[shown] = root
        return root
    }

    // MARK: include

    /// Returns the services and declarations of an included project.
    private func included(by item: Element, chain: [String]) throws -> Element {
        let keys = item.isMap ? try keys(of: item, .include) : ["path": item]
        func paths(_ key: String) throws -> [String] {
            try keys[key]?.oneOrMore().map { path(try pathText($0), at: item.place) } ?? []
        }
        let files = try paths("path")
        guard let first = files.first else { throw item.error("needs a `path`") }
        guard !chain.contains(first), chain.count < Self.longestChain else {
            throw item.error("\(first) includes itself; remove one `include`")
        }
        let included = try document(
            at: first, folder: paths("project_directory").first.map { $0 + "/" }, for: item.place)
        let named = try paths("env_file")
        var defaults: [EnvFile.Entry] = []
        for path in named.isEmpty ? [folder(of: included.place) + ".env"] : named {
            guard let entries = try envFile(path, at: item.place) else {
                if named.isEmpty || toleratesMissing(path, of: nil) { continue }
                throw item.error("there is no file \(path); create it")
            }
            defaults += entries
        }
        try variables.readDefaults(defaults)
        let other = try project(of: included, overlays: Array(files.dropFirst()), includedBy: chain + [first])
        try variables.spend(other.weight / 16, at: item.place)
        if let own = other["x-megam"] { warn(own, "has no effect in an included file; move it to the main one") }
        return ["name", "version", "x-megam"].reduce(other) { $0.setting($1, to: nil) }
    }

    // MARK: extends

    private func extended(_ root: Element) throws -> Element {
        guard var services = root["services"], services.isMap else { return root }
        services.content = .map(try services.entries().map { ($0.key, try extended($0.value, in: root, depth: 0)) })
        return root.setting("services", to: services)
    }

    private func extended(_ service: Element, in root: Element, depth: Int) throws -> Element {
        guard let link = service["extends"] else { return service }
        guard depth < Self.longestChain else { throw link.error("leads back to its own service; remove one `extends`") }
        let keys = link.isMap ? try keys(of: link, .extends) : ["service": link]
        guard let name = try keys["service"].map(string) else { throw link.error("needs a `service`") }
        let other =
            try keys["file"].map { try document(at: path(pathText($0), at: link.place), for: link.place) } ?? root
        try variables.spend(((try? other["services"]?.entries().count) ?? 0) / 4, at: link.place)
        guard let base = (try? other["services"]?.entries())?.first(where: { $0.key == name })?.value else {
            throw link.error("\(other.place.file) has no service \"\(name)\"")
        }
        if base.isNull { return service.setting("extends", to: nil) }
        try variables.spend(base.weight / 16, at: link.place)
        return try extended(base, in: other, depth: depth + 1).merged(
            with: service.setting("extends", to: nil), at: [], in: around)
    }
}
