import Digests
import LaunchRecords

/// A packed tree in an open file.
public final class PackedBundle: Sendable {
    /// The digest and size of the file.
    public let bundle: FileBundle
    package let file: OpenFile
    /// The parts that must travel with it, if it is a ``PartList`` that was packed here.
    package let parts: [ContextPart]

    /// Reads the whole file to compute its digest.
    package init(file: OpenFile, parts: [ContextPart] = []) throws {
        let size = try file.status().st_size
        bundle = FileBundle(digest: try file.digest(of: 0..<size).hexadecimal, bytes: Int64(size))
        self.file = file
        self.parts = parts
    }

    /// Takes a file whose digest the caller has checked.
    package init(file: OpenFile, digest: String) throws {
        bundle = FileBundle(digest: digest, bytes: Int64(try file.status().st_size))
        self.file = file
        parts = []
    }

    /// Packs entries in any order. The folders above them are implied.
    ///
    /// - Throws: ``BundleError``.
    public convenience init(entries: [BundleEntry]) throws {
        var draft = BundleDraft()
        let contents = try OpenFile.scratch()
        var offset = 0
        for entry in entries {
            let path = try BundlePath(entry.path)
            switch entry.content {
            case .folder: try draft.add(.folder, at: path)
            case .link(let target): try draft.add(.link(target), at: path)
            case .file(let bytes, let isExecutable):
                let source = BundleDraft.Source.part(of: contents, offset: offset)
                try draft.add(.file(source, size: bytes.count, isExecutable: isExecutable), at: path)
                try contents.append(bytes)
                offset += bytes.count
            }
        }
        try self.init(file: draft.pack())
    }

    /// Reads and checks the index. A right digest does not make the bytes trustworthy, because anybody can compute one.
    func readIndex() throws -> BundleIndex {
        let place = try indexPlace()
        let index = try BundleIndex(bytes: file.read(place))
        guard index.entries.reduce(Bundles.signature.count, { $0 + $1.item.size }) == place.lowerBound else {
            throw BundleError.damaged
        }
        return index
    }

    /// The index has each file's digest, so this one vouches for the whole tree.
    package func indexDigest() throws -> [UInt8] { try file.digest(of: indexPlace()) }

    private func indexPlace() throws -> Range<Int> {
        let (start, end) = (Bundles.signature.count, Int(bundle.bytes) - 4)
        guard start <= end, try file.read(0..<start) == Bundles.signature else { throw BundleError.damaged }
        let length = try file.read(end..<end + 4).reversed().reduce(0) { $0 << 8 | Int($1) }
        guard length <= min(end - start, BundleLimits.indexBytes) else { throw BundleError.damaged }
        return end - length..<end
    }
}
