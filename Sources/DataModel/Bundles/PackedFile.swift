/// A regular file within a bundle.
package struct PackedFile: Sendable {
    package let path: String
    /// The SHA-256 of its content.
    package let digest: [UInt8]
    package let isExecutable: Bool
    fileprivate let range: Range<Int>
    fileprivate let bundle: OpenFile

    package var size: Int { range.count }

    package func read(atMost limit: Int = .max) throws -> [UInt8] { try bundle.read(range.prefix(limit)) }
}

/// A folder, link or file within a bundle.
package enum PackedEntry: Sendable {
    case folder(path: String)
    case link(path: String, target: String)
    case file(PackedFile)
}

extension PackedBundle {
    /// Lists all entries without reading their contents, which follow the signature in the order of the index.
    package func entries() throws -> [PackedEntry] {
        var offset = Bundles.signature.count
        var entries: [PackedEntry] = []
        for (path, item) in try readIndex().entries {
            switch item {
            case .folder: entries.append(.folder(path: path.description))
            case .link(let target): entries.append(.link(path: path.description, target: target))
            case .file(let size, let digest, let isExecutable):
                let packed = PackedFile(
                    path: path.description, digest: digest, isExecutable: isExecutable, range: offset..<offset + size,
                    bundle: file)
                entries.append(.file(packed))
                offset += size
            }
        }
        return entries
    }

    /// Lists the regular files.
    package func files() throws -> [PackedFile] {
        try entries().compactMap { entry -> PackedFile? in
            guard case .file(let packed) = entry else { return nil }
            return packed
        }
    }
}
