import ByteCoding
import Digests

/// The table of contents of a bundle.
///
/// Its paths ascend, each path's parent is a folder of the index, and each link stays inside.
struct BundleIndex {
    enum Item: Hashable {
        case folder
        case file(size: Int, digest: [UInt8], isExecutable: Bool)
        case link(String)

        var size: Int { if case .file(let size, _, _) = self { size } else { 0 } }
    }

    private enum Tag: UInt8 { case folder, file, program, link }

    var entries: [(path: BundlePath, item: Item)] = []

    init() {}

    /// Reads untrusted bytes.
    init(bytes: [UInt8]) throws {
        var folders: Set<BundlePath> = [.root]
        entries = try bytes.withUnsafeBytes { raw in
            var reader = ByteReader(raw)
            var entries: [(path: BundlePath, item: Item)] = []
            while !reader.isAtEnd {
                let path = try BundlePath(Self.readText(&reader))
                guard entries.count < BundleLimits.standard.entries, (entries.last?.path ?? .root) < path,
                    folders.contains(path.parent)
                else { throw BundleError.damaged }
                let item = try Self.readItem(&reader)
                if case .link(let target) = item { try path.checkLink(to: target) }
                if item == .folder { folders.insert(path) }
                entries.append((path, item))
            }
            return entries
        }
    }

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for (path, item) in entries {
            bytes.appendPrefixed(path.bytes)
            switch item {
            case .folder: bytes.append(Tag.folder.rawValue)
            case .file(let size, let digest, let isExecutable):
                bytes.append((isExecutable ? Tag.program : .file).rawValue)
                bytes.appendLittleEndian(UInt32(size))
                bytes += digest
            case .link(let target):
                bytes.append(Tag.link.rawValue)
                bytes.appendPrefixed(target.utf8)
            }
        }
        return bytes
    }

    private static func readItem(_ reader: inout ByteReader) throws -> Item {
        guard let tag = reader.byte().flatMap(Tag.init) else { throw BundleError.damaged }
        switch tag {
        case .folder: return .folder
        case .link: return .link(try readText(&reader))
        case .file, .program:
            guard let size = reader.littleEndian(UInt32.self), let digest = reader.slice(SHA256.digestBytes)
            else { throw BundleError.damaged }
            return .file(size: Int(size), digest: Array(digest), isExecutable: tag == .program)
        }
    }

    private static func readText(_ reader: inout ByteReader) throws -> String {
        guard let bytes = reader.prefixedSlice(), let text = String(validating: bytes, as: UTF8.self) else {
            throw BundleError.damaged
        }
        return text
    }
}
