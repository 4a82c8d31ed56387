import Bundles
import TOSCA

/// The content of an archive, in memory. A path is only ever looked up here, so none can lead to the disk.
package struct FileTree: Sendable {
    /// By path, with all folders but the root.
    package var contents: [String: BundleEntry.Content]
    /// The ignored paths that were not unpacked; nil for none. Each look-up records there the paths that it has missed.
    var omissions: Omissions?
    /// Whether it holds a commit of a repository, which needs other advice than an upload.
    var isCommit = false

    package init(_ entries: [BundleEntry] = []) {
        contents = Dictionary(entries.map { ($0.path, $0.content) }) { _, last in last }
    }

    /// Unpacks an uploaded archive.
    package init(upload bytes: [UInt8], file: String) throws(SourceError) {
        do { self.init(try Archive.entries(ofUpload: bytes, unwraps: false)) } catch {
            throw SourceError(file: file, "\(file) cannot be read as an archive: \(error)")
        }
    }

    /// The folder around everything with its slash, or nothing. People often pack the folder rather than its content.
    package var wrapper: String {
        let paths = contents.filter { $0.value != .folder && !$0.key.hasPrefix(".") }.keys
        let tops = Set(paths.map { String($0.prefix { $0 != "/" }) })
        guard tops.count == 1, let top = tops.first, contents[top] == .folder, top != "TOSCA-Metadata" else {
            return ""
        }
        return top + "/"
    }

    /// Returns the content of a file, through links; nil if there is no such file.
    package func file(at path: String) -> [UInt8]? { resolve(path).flatMap { contents[$0]?.bytes } }

    /// Follows links and `..`; nil if the path leaves the tree, goes in a circle or leads to nothing.
    package func resolve(_ path: String) -> String? {
        var (done, waiting): ([Substring], [Substring]) = ([], path.split(separator: "/").reversed())
        for _ in 0..<256 {
            guard let name = waiting.popLast() else { return done.joined(separator: "/") }
            if name == ".." {
                guard done.popLast() != nil else { return nil }
            } else if name != "." {
                let place = (done + [name]).joined(separator: "/")
                switch contents[place] {
                case nil:
                    omissions?.noteMiss(at: place, before: Array(waiting.reversed()))
                    return nil
                case .link(let target): waiting += target.split(separator: "/").reversed()
                default: done.append(name)
                }
            }
        }
        return nil
    }

    /// Returns the entries that `PackedBundle(path:)` would pack if the tree were on disk.
    func bundleEntries(at path: String, ignoring outer: IgnoreRules) throws -> [BundleEntry] {
        guard !contents.isEmpty, let real = resolve(path) else { throw absence(of: path) }
        if let content = contents[real], let bytes = content.bytes {
            return Archive.suffixes.contains(where: path.lowercased().hasSuffix)
                ? try Archive.entries(ofUpload: bytes, unwraps: true)
                : [BundleEntry(path: String(path.split(separator: "/").last ?? ""), content: content)]
        }
        let entries = entries(below: real)
        var rules = ["": outer]
        try addIgnoreFile(in: real, to: &rules["", default: outer])
        // Each folder sorts before its contents. An ignored folder gets no rules, which leaves its contents out.
        let sorted = entries.sorted { $0.path.utf8.lexicographicallyPrecedes($1.path.utf8) }
        let chosen = try sorted.filter { entry in
            let slash = entry.path.utf8.lastIndex(of: UInt8(ascii: "/"))
            let name = String(
                decoding: entry.path.utf8[(slash ?? entry.path.startIndex)...].dropFirst(slash == nil ? 0 : 1),
                as: UTF8.self)
            let parent = String(decoding: entry.path.utf8[..<(slash ?? entry.path.startIndex)], as: UTF8.self)
            guard let own = rules[parent], try !own.ignores(name, isFolder: entry.content == .folder) else {
                return false
            }
            guard entry.content == .folder else { return true }
            var inner = own.entering(name)
            try addIgnoreFile(in: real.isEmpty ? entry.path : "\(real)/\(entry.path)", to: &inner)
            rules[entry.path] = inner
            return true
        }
        try omissions?.notePacking(of: real) { path, isFolder in
            guard let own = rules[ArchiveSelection.parent(of: path)] else { return false }
            return try !own.ignores(String(path.split(separator: "/").last ?? ""), isFolder: isFolder)
        }
        return chosen
    }

    /// Returns the error for a path that leads to nothing.
    func absence(of path: String) -> BundleError {
        if isCommit { return BundleError("\(path) is not in the commit; correct the path, or commit the file") }
        return BundleError("\(path) is not in the upload; send a zip or tar archive that holds it beside this file")
    }

    /// Returns the contents of a resolved folder, with paths from there, in no order.
    func entries(below folder: String) -> [BundleEntry] {
        let prefix = folder.isEmpty ? [] : Array("\(folder)/".utf8)
        return contents.filter { $0.key.utf8.starts(with: prefix) }.map {
            BundleEntry(path: String(decoding: $0.key.utf8.dropFirst(prefix.count), as: UTF8.self), content: $0.value)
        }
    }

    /// Adds the `.megamignore` of a folder, if it has one.
    func addIgnoreFile(in folder: String, to rules: inout IgnoreRules) throws {
        let path = folder.isEmpty ? IgnoreRules.fileName : "\(folder)/\(IgnoreRules.fileName)"
        if let bytes = file(at: path) { try rules.add(bytes, path: path) }
    }

    /// Returns the files as a template sees them whose root is `folder`, which is empty or ends with a slash.
    func templateFiles(in folder: String) -> TemplateFiles {
        var files: [String: [UInt8]] = [:]
        // A link into an ignored folder is no reason to unpack that folder.
        var present = self
        present.omissions = nil
        for (path, content) in contents where content != .folder {
            files[path] = content.bytes ?? present.file(at: path)
        }
        let whole = TemplateFiles(files)
        func place(_ path: String) -> String {
            let written = TemplateFiles.path("/\(folder)\(path)", from: "")
            return resolve(written) ?? written
        }
        return TemplateFiles(
            read: { try whole.read(place($0)) }, exists: { whole.exists(place($0)) }, list: { whole.list(place($0)) })
    }
}

extension BundleEntry.Content {
    /// The content of a file; nil for a folder or a link.
    package var bytes: [UInt8]? { if case .file(let bytes, _) = self { bytes } else { nil } }
}
