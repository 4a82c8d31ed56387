import LaunchRecords

/// The content of the bundle that stands for a large context. The files are in the parts, which are ordinary bundles.
///
/// ```
///   "gulp parts 1\n" | the JSON of this record | spaces, up to a multiple of 4,099 bytes
/// ```
///
/// A revision names only the list, and a holder must keep the parts too. The odd size tells the holder which few of a
/// revision's bundles it has to read.
package struct PartList: Record {
    package static let mostParts = 4_096
    private static let signature = Array("gulp parts 1\n".utf8)
    private static let sizeStep = 4_099
    private static let mostBytes = 128 * sizeStep

    package var parts: [FileBundle]

    /// Whether a bundle has the size of a list.
    package static func mayBe(_ bundle: FileBundle) -> Bool {
        (1...Int64(mostBytes)).contains(bundle.bytes) && bundle.bytes.isMultiple(of: Int64(sizeStep))
    }

    init(parts: [FileBundle]) { self.parts = parts }

    /// Reads untrusted bytes. Returns nil for anything but a valid list; a malformed one then fails as a damaged tree.
    package init?(in packed: PackedBundle) throws {
        let start = Self.signature.count
        guard Self.mayBe(packed.bundle), try packed.file.read(0..<start) == Self.signature else { return nil }
        let json = try packed.file.read(start..<Int(packed.bundle.bytes))
        guard let list = try? PartList(json: json), list.isWithinLimits else { return nil }
        self = list
    }

    /// Returns the digests of a list's parts, and none for a bundle of another kind. It throws only for an error of the disk.
    package static func digests(in packed: PackedBundle) throws -> [String] {
        try PartList(in: packed)?.parts.map(\.digest) ?? []
    }

    /// Bounds the number and the declared sizes of the parts, because a node downloads them before it can check their
    /// contents. The total may exceed a context's limit by a quarter, which is ample for the parts' indexes.
    private var isWithinLimits: Bool {
        parts.count <= Self.mostParts && parts.allSatisfy { (1...Int64(BundleLimits.packedBytes)).contains($0.bytes) }
            && parts.reduce(0) { $0 + Int($1.bytes) } <= BundleLimits.context.bytes / 4 * 5
    }

    /// Writes the list into a scratch file.
    func pack() throws -> OpenFile {
        let text = Self.signature + json
        let file = try OpenFile.scratch()
        try file.append(text + [UInt8](repeating: UInt8(ascii: " "), count: Self.sizeStep - text.count % Self.sizeStep))
        return file
    }
}
