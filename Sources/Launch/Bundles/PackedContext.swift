import LaunchRecords

/// The context of a build, as a node reads it from its bundle.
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

    static let detailsPath = "\(FileBundle.buildFolder)/details.json"

    private let packed: PackedBundle
    private let details: Details

    package init(_ packed: PackedBundle) throws {
        self.packed = packed
        let file = try packed.files().first { $0.path == Self.detailsPath }
        guard
            let details = try? file.map({ try Details(json: $0.read(atMost: 2 * BundleLimits.indexBytes)) })
                ?? Details()
        else { throw BundleError.damaged }
        self.details = details
    }

    /// The path of a link that may lead outside; nil if there is none.
    package var outwardLink: String? { details.links.keys.min() }

    /// Returns a Dockerfile or an ignore file; nil if there is no regular file at this path.
    package func text(at path: String) throws -> [UInt8]? {
        let text = try packed.files().first { $0.path == path }?.read(atMost: 1 << 20 + 1)
        guard text?.count ?? 0 <= 1 << 20 else {
            throw BundleError("\(path) is larger than 1 MiB; move its data into files")
        }
        return text
    }

    /// Writes the context into a scratch file as a tar archive.
    ///
    /// - Parameters:
    ///   - extra: files that are added at the root, or in place of those there.
    ///   - time: returns an entry's time in seconds since 1970. Only a file has a digest.
    package func tar(
        adding extra: [String: [UInt8]] = [:], time: (_ path: [UInt8], _ digest: [UInt8]?) -> Int
    ) throws -> OpenFile {
        let output = try OpenFile.scratch()
        var offset = Bundles.signature.count
        var isFolder: [BundlePath: Bool] = [.root: true]
        func add(
            _ kind: Tar.Kind, at path: BundlePath, mode: Int, size: Int = 0, link: String = "", digest: [UInt8]? = nil
        )
            throws
        {
            isFolder[path] = kind == .folder
            try output.append(
                Tar.header(
                    kind, path.bytes, mode: details.modes[path.description] ?? mode, size: size, link: Array(link.utf8),
                    time: time(path.bytes, digest)))
        }
        for (path, item) in try packed.readIndex().entries {
            defer { offset += item.size }
            guard path.names.first != FileBundle.buildFolder, extra[path.description] == nil else { continue }
            switch item {
            case .folder: try add(.folder, at: path, mode: 0o755)
            case .link(let target): try add(.link, at: path, mode: 0o777, link: target)
            case .file(let size, let digest, let isExecutable):
                try add(.file, at: path, mode: isExecutable ? 0o755 : 0o644, size: size, digest: digest)
                _ = try packed.file.digest(of: offset..<offset + size, copyingTo: output)
                try output.append(Tar.padding(after: size))
            }
        }
        for (name, content) in extra.sorted(by: { $0.key < $1.key }) { try output.append(Tar.file(name, content)) }
        // They come last and lie in real folders, so nothing is unpacked through one of them.
        for (text, target) in details.links.sorted(by: { $0.key < $1.key }) {
            let path = try BundlePath(text)
            guard isFolder[path] == nil, isFolder[path.parent] == true, (1...4_095).contains(target.utf8.count),
                !target.utf8.contains(0), isFolder.count <= BundleLimits.standard.entries
            else { throw BundleError.damaged }
            try add(.link, at: path, mode: 0o777, link: target)
        }
        try output.append(Tar.end)
        return output
    }
}
