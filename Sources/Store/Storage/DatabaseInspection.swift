/// The contents of a database's directory, read before RocksDB opens and changes it.
struct DatabaseInspection {
    /// A manifest whose last record was being written when the machine stopped.
    struct TornFile: Equatable {
        var path: String
        var offset: Int
        var name: String { Files.name(of: path) }

        /// Returns the operator's notice for dropping the record from a file of `size` bytes.
        func notice(size: Int, kept: String? = nil) -> String {
            "the last record of \(path), at byte \(offset), is not whole, as when the machine stops during a write; "
                + "nothing shows that it was in use, and it \(kept == nil ? "is" : "was") dropped (\(size - offset) bytes\(kept.map { "; the file as it was: \($0)" } ?? ""))"
        }
    }

    /// There is no database yet.
    private(set) var isNew = true
    private(set) var torn: [TornFile] = []
    /// The names of the files that were read and checked.
    private(set) var checked: [String] = []

    /// Scans the manifest in `directory`, and looks for all files that it lists.
    /// Throws on damage; changes nothing.
    init(_ directory: String) throws {
        guard Files.exists(directory) else { return }
        let names = try Files.list(directory)
        let logs = names.filter { $0.hasSuffix(".log") }.compactMap { name in
            Int(name.dropLast(4)).map { (number: $0, name: name) }
        }
        .sorted { $0.number < $1.number }.map(\.name)
        let current = directory + "/CURRENT"
        guard names.contains("CURRENT") else {
            guard logs.isEmpty, !names.contains(where: { $0.hasSuffix(".sst") || $0.hasPrefix("MANIFEST") }) else {
                throw StorageError.damaged(current, "it is missing, though the directory holds a database")
            }
            return
        }
        isNew = false
        guard let manifest = Self.manifest(namedIn: try Files.read(current)) else {
            throw StorageError.damaged(current, "it does not name a manifest")
        }
        guard names.contains(manifest) else {
            throw StorageError.damaged(
                directory + "/" + manifest, "it is missing, though \(current) names it as the database's manifest")
        }
        let files = try check(manifest: directory + "/" + manifest)
        let tables = Self.named(files?.tables, "sst")
        let listed = tables + Self.named(files?.blobFiles, "blob")
        for (name, size) in listed {
            let path = directory + "/" + name
            guard Files.exists(path) else {
                throw StorageError.damaged(path, "it is missing, though \(manifest) lists it")
            }
            let found = try Files.size(of: path)
            guard found == size else {
                throw StorageError.damaged(path, "it has \(found) bytes, where \(manifest) says \(size)")
            }
        }
        for (name, size) in tables { try TableFooter.check(directory + "/" + name, size: Int(size)) }
        for path in logs.map({ directory + "/" + $0 }) where try Files.size(of: path) > 0 {
            throw StorageError.damaged(path, "it is not empty, though the state is written without a log")
        }
        checked = ["CURRENT", manifest] + logs + listed.map(\.name)
    }

    private static func named(_ sizes: [UInt64: UInt64]?, _ suffix: String) -> [(name: String, size: UInt64)] {
        (sizes ?? [:]).sorted { $0.key < $1.key }.map { (Files.digits($0.key) + "." + suffix, $0.value) }
    }

    /// Believes the directory, for a test that shows what the scan is for.
    init(unscanned directory: String) { isNew = !Files.exists(directory + "/CURRENT") }

    /// Answers what files the manifest lists; nil if it has fields that are not known here.
    private mutating func check(manifest path: String) throws -> DatabaseFileList? {
        let (verdict, records) = try Files.read(path).withUnsafeBytes(ManifestScan.scan)
        switch verdict {
        case .whole: break
        case .torn(let offset): torn.append(TornFile(path: path, offset: offset))
        case .damaged(let offset):
            throw StorageError.damaged(path, "the record at byte \(offset) is not what was written")
        }
        return DatabaseFileList(records)
    }

    /// The name in a `CURRENT` file, which holds nothing else but the line's end.
    private static func manifest(namedIn bytes: [UInt8]) -> String? {
        let prefix = Array("MANIFEST-".utf8)
        let digits = bytes.dropFirst(prefix.count).dropLast()
        guard bytes.starts(with: prefix), bytes.last == UInt8(ascii: "\n"), !digits.isEmpty,
            digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) })
        else { return nil }
        return String(decoding: bytes.dropLast(), as: UTF8.self)
    }
}
