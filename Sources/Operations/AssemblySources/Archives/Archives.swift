import Bundles
import Glibc

/// Reads tar and zip files as people make them.
///
/// libarchive decodes the formats, and `BundleDraft` checks the paths and limits. Nothing is extracted under its own name.
/// Agents never call this code: they receive bundles, so no agent parses a foreign format as root.
public enum Archive {
    /// Whether a file that begins with these bytes is a zip file, a tar file or compressed. 262 bytes are enough.
    public static func isArchive(_ firstBytes: [UInt8]) -> Bool {
        let signatures: [[UInt8]] = [[0x50, 0x4b, 3, 4], [0x50, 0x4b, 5, 6]] + ArchiveReader.filters.map(\.signature)
        return signatures.contains { firstBytes.starts(with: $0) }
            || (firstBytes.dropFirst(257).starts(with: "ustar".utf8) && firstBytes.prefix(257).contains(0))
    }

    /// Returns an archive's entries in the order of their paths, with all folders. A folder around everything stays.
    ///
    /// - Throws: `BundleError` if the archive is damaged, passes a limit, or has a path or link that leads outside.
    public static func entries(of bytes: [UInt8], limits: BundleLimits = .inMemory) throws -> [BundleEntry] {
        let file = try OpenFile.scratch()
        try file.append(bytes)
        return try ArchiveReader(file, limits: limits).read(unwraps: false).entries()
    }

    /// Like ``entries(of:limits:)``, for a server. It undoes only one compression: layers within layers can take any
    /// time before they yield the first byte that the limits count.
    package static func entries(ofUpload bytes: [UInt8], unwraps: Bool) throws -> [BundleEntry] {
        let file = try OpenFile.scratch()
        try file.append(bytes)
        return try ArchiveReader(file, limits: .inMemory).read(unwraps: unwraps, takesLayers: false).entries()
    }

    static func survey(ofUpload bytes: [UInt8]) throws -> ArchiveSurvey { try projectReader(bytes).survey() }

    /// Returns a part of a surveyed archive. Only that part counts for the limits of an upload.
    static func entries(ofUpload bytes: [UInt8], chosenBy selection: ArchiveSelection) throws -> [BundleEntry] {
        try projectReader(bytes).read(chosenBy: selection).entries()
    }

    private static func projectReader(_ bytes: [UInt8]) throws -> ArchiveReader {
        let file = try OpenFile.scratch()
        try file.append(bytes)
        return try ArchiveReader(file, limits: .inMemory, outerLimits: ArchiveSurvey.limits)
    }

    static let gzipSignature: [UInt8] = [0x1f, 0x8b]
    /// The name decides whether a file is unpacked, because a jar or a wheel is a zip file that must arrive whole.
    package static let suffixes = [
        ".zip", ".tar", ".tar.gz", ".tgz", ".tar.xz", ".txz", ".tar.bz2", ".tbz2", ".tar.zst",
    ]
}

extension PackedBundle {
    /// Packs the contents of a folder or an archive, or a single file. A folder around all of an archive is taken off.
    ///
    /// - Throws: `BundleError`.
    public convenience init(path: String, limits: BundleLimits = .standard) throws {
        try self.init(path: path, limits: limits, ignoring: IgnoreRules())
    }

    /// - Parameter outer: the rules of the folders above `path`. They do not apply within an archive.
    package convenience init(path: String, limits: BundleLimits = .standard, ignoring outer: IgnoreRules) throws {
        var status = stat()
        guard stat(path, &status) == 0 else { throw BundleError(cannot: "read", path) }
        var draft = BundleDraft(limits: limits)
        if status.st_mode & S_IFMT == S_IFDIR {
            try draft.addContents(of: path, ignoring: outer)
        } else if Archive.suffixes.contains(where: path.lowercased().hasSuffix) {
            draft = try ArchiveReader(OpenFile(path), limits: limits).read(unwraps: true)
        } else {
            try draft.addFile(path, status, at: BundlePath(String(path.split(separator: "/").last ?? "")))
        }
        try self.init(file: draft.pack())
    }
}
