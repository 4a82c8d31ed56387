import LaunchRecords

/// The context of a build, as a node reads it from its bundle, or from the bundles of a ``PartList``.
///
/// A bundle knows only two modes, and no link that leaves its tree. A context that has more carries them as one further
/// file, ``Details``. So a plain context has the bytes that it had in release 0.4, and is not built again.
package struct PackedContext: Sendable {
    /// The properties of a context that a bundle cannot hold, by path.
    struct Details: Record {
        /// The modes that differ from 0644 and 0755.
        var modes: [String: Int] = [:]
        /// The targets of links that may lead outside.
        var links: [String: String] = [:]
    }

    /// The place of a file's content.
    private struct Content {
        var part: FileBundle
        var range: Range<Int>
        var digest: [UInt8]
    }

    static let detailsPath = "\(FileBundle.buildFolder)/details.json"

    package private(set) var tree = ContextTree()
    /// The path of a link that may lead outside; nil if there is none.
    package private(set) var outwardLink: String?
    private var contents: [BundlePath: Content] = [:]
    private let open: @Sendable (FileBundle) throws -> PackedBundle
    private let onDamage: @Sendable (FileBundle) -> Void

    package init(_ packed: PackedBundle) throws { try self.init(parts: [packed.bundle], open: { _ in packed }) }

    /// Reads the indexes, which are untrusted, and no content.
    ///
    /// - Parameters:
    ///   - open: is called for each use of a part, so that a thousand parts do not hold a thousand files open.
    ///   - onDamage: gets a part in which a file does not have its digest.
    package init(
        parts: [FileBundle], open: @escaping @Sendable (FileBundle) throws -> PackedBundle,
        onDamage: @escaping @Sendable (FileBundle) -> Void = { _ in }
    ) throws {
        self.open = open
        self.onDamage = onDamage
        let items = try readIndexes(of: parts)
        let json = try read(Self.detailsPath, atMost: 2 * BundleLimits.indexBytes)
        guard let details = try? json.map({ try Details(json: $0) }) ?? Details() else { throw BundleError.damaged }
        let ownFolder = Array(FileBundle.buildFolder.utf8)
        for (path, item) in items where !path.bytes.prefix(while: { $0 != UInt8(ascii: "/") }).elementsEqual(ownFolder)
        {
            let mode = details.modes.isEmpty ? nil : details.modes[path.description]
            tree.entries[path] = ContextTree.Entry(item: item, mode: mode ?? item.usualMode)
        }
        for (text, target) in details.links {
            let path = try BundlePath(text)
            guard path != .root, tree.entries[path] == nil,
                path.parent == .root || tree.entries[path.parent]?.item == .folder,
                (1...4_095).contains(target.utf8.count), !target.utf8.contains(0),
                tree.count < BundleLimits.context.entries
            else { throw BundleError.damaged }
            tree.entries[path] = ContextTree.Entry(item: .link(target), mode: 0o777)
        }
        outwardLink = details.links.keys.min()
    }

    /// Returns a Dockerfile or an ignore file; nil if there is no regular file at this path.
    package func text(at path: String) throws -> [UInt8]? {
        let text = try read(path, atMost: 1 << 20 + 1)
        guard text?.count ?? 0 <= 1 << 20 else {
            throw BundleError("\(path) is larger than 1 MiB; move its data into files")
        }
        return text
    }

    /// Writes the context into a scratch file as a tar archive.
    ///
    /// - Parameters:
    ///   - paths: one of ``ContextTree/changes(since:inBatchesOf:)``; nil for all entries.
    ///   - extra: files that are added at the root, or in place of those there.
    ///   - time: returns an entry's time in seconds since 1970. Only a file has a digest.
    package func tar(
        of paths: [BundlePath]? = nil, adding extra: [String: [UInt8]] = [:],
        time: (_ path: [UInt8], _ digest: [UInt8]?) -> Int
    ) throws -> OpenFile {
        let output = try OpenFile.scratch()
        var lastPart: PackedBundle?
        for path in paths ?? tree.entries.keys.sorted() where extra.isEmpty || extra[path.description] == nil {
            guard let entry = tree.entries[path] else { throw BundleError.damaged }
            let name = path.bytes
            switch entry.item {
            case .folder: try output.append(Tar.header(.folder, name, mode: entry.mode, time: time(name, nil)))
            case .link(let target):
                let link = Array(target.utf8)
                try output.append(Tar.header(.link, name, mode: entry.mode, link: link, time: time(name, nil)))
            case .file(let size, let digest, _):
                guard let content = contents[path] else { throw BundleError.damaged }
                let part = try lastPart.flatMap { $0.bundle == content.part ? $0 : nil } ?? open(content.part)
                lastPart = part
                try output.append(Tar.header(.file, name, mode: entry.mode, size: size, time: time(name, digest)))
                try check(content, in: part, copyingTo: output)
                try output.append(Tar.padding(after: size))
            }
        }
        for (name, content) in extra.sorted(by: { $0.key < $1.key }) { try output.append(Tar.file(name, content)) }
        try output.append(Tar.end)
        return output
    }

    /// Joins the parts' indexes. Only a folder may be in several, so no part can put a link in the place of another's folder.
    private mutating func readIndexes(of parts: [FileBundle]) throws -> [BundlePath: BundleIndex.Item] {
        var items: [BundlePath: BundleIndex.Item] = [:]
        // Each part repeats the folders above its entries.
        var entriesLeft = 2 * BundleLimits.context.entries
        var nameBytesLeft = 2 * BundleLimits.nameBytes
        var bytesLeft = BundleLimits.context.bytes
        for part in parts {
            var offset = Bundles.signature.count
            for (path, item) in try open(part).readIndex().entries {
                let earlier = items.updateValue(item, forKey: path)
                entriesLeft -= 1
                nameBytesLeft -= path.bytes.count
                bytesLeft -= item.size
                switch item {
                case .folder: break
                case .link(let target): nameBytesLeft -= target.utf8.count
                case .file(let size, let digest, _):
                    contents[path] = Content(part: part, range: offset..<offset + size, digest: digest)
                }
                offset += item.size
                guard earlier == nil || earlier == .folder && item == .folder,
                    min(entriesLeft, nameBytesLeft, bytesLeft) >= 0
                else { throw BundleError.damaged }
            }
        }
        return items
    }

    private func read(_ path: String, atMost limit: Int) throws -> [UInt8]? {
        guard let place = try? BundlePath(path), let content = contents[place] else { return nil }
        let part = try open(content.part)
        try check(content, in: part)
        return try part.file.read(content.range.prefix(limit))
    }

    /// Checks one file against its digest in the index, because a build does not verify whole parts. With a wrong digest, a
    /// later context could look unchanged although the file differs.
    private func check(_ content: Content, in part: PackedBundle, copyingTo copy: OpenFile? = nil) throws {
        guard try part.file.digest(of: content.range, copyingTo: copy) != content.digest else { return }
        onDamage(content.part)
        throw BundleError.damaged
    }
}

extension BundleIndex.Item {
    fileprivate var usualMode: Int {
        switch self {
        case .folder, .file(_, _, isExecutable: true): 0o755
        case .file: 0o644
        case .link: 0o777
        }
    }
}
