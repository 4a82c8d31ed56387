/// A regular file within a bundle.
package struct PackedFile: Sendable {
    package let path: String
    /// The SHA-256 of its content.
    package let digest: [UInt8]
    fileprivate let range: Range<Int>
    fileprivate let bundle: OpenFile

    package func read(atMost limit: Int = .max) throws -> [UInt8] { try bundle.read(range.prefix(limit)) }
}

extension PackedBundle {
    /// Lists the regular files, whose contents follow the signature in the order of the index.
    package func files() throws -> [PackedFile] {
        var offset = Bundles.signature.count
        return try readIndex().entries.compactMap { path, item in
            guard case .file(let size, let digest, _) = item else { return nil }
            defer { offset += size }
            return PackedFile(path: path.description, digest: digest, range: offset..<offset + size, bundle: file)
        }
    }
}
