/// The opening of one database, which can be taken back until it is finished: its files are scanned, a copy of them is
/// kept beside, and what a stop of the machine left half written is cut off, all before RocksDB sees them.
///
/// RocksDB's open replaces the manifest, turns write-ahead logs into tables and deletes every table that the manifest
/// does not name. Whether what it came to is what was there is known only when log and state have been read and compared.
struct DatabaseOpening {
    let path: String
    let inspection: DatabaseInspection
    private let copy: OpeningCopy
    private let keptIn: String

    /// Puts back what an interrupted opening left, and scans. Throws on damage, and then has changed nothing.
    ///
    /// - Parameters:
    ///   - path: the database's directory; files that are taken out are kept beside it, in `damaged`.
    ///   - copyPath: a name beside it for the copy.
    ///   - scans: false only to show in a test what the scan is for.
    static func inspect(_ path: String, copyPath: String, scans: Bool = true) throws -> DatabaseInspection {
        try OpeningCopy.restoreInterrupted(path, at: copyPath)
        return scans ? try DatabaseInspection(path) : DatabaseInspection(unscanned: path)
    }

    /// Begins to open what was inspected.
    init(_ path: String, copyPath: String, _ inspection: DatabaseInspection) throws {
        self.path = path
        self.inspection = inspection
        keptIn = Files.parent(of: path) + "/damaged"
        try Files.makeDirectory(path)
        copy = try OpeningCopy(of: path, at: copyPath, written: inspection.torn.map(\.name))
        do {
            for torn in inspection.torn { try Files.truncate(torn.path, to: torn.offset) }
        } catch {
            takeBack()
            throw error
        }
    }

    /// Restores the files from the copy made before the opening. The database must be closed. If the restore fails, the next
    /// opening repeats it.
    func takeBack() { try? copy.restore() }

    /// Keeps the opened database as it is now. Answers what to tell the operator.
    func finish() throws -> [String] {
        if !inspection.torn.isEmpty {
            try Files.remove(keptIn)
            try Files.makeDirectory(keptIn)
            for torn in inspection.torn { try copy.link(torn.name, into: keptIn) }
            try Files.sync(keptIn)
        }
        let notices = try inspection.torn.map { torn in
            let kept = keptIn + "/" + torn.name
            return torn.notice(size: try Files.size(of: kept), kept: kept)
        }
        try copy.discard()
        return notices
    }
}

/// Opens a database, making its directory if need be. `what` is what the operator knows it as.
func openDatabase(_ path: String, options: Database.Options, named what: String) throws -> Database {
    if options.access == .readWrite { try Files.makeDirectory(path) }
    do throws(RocksDBError) {
        return try Database(path: path, options: options)
    } catch {
        let advice =
            error.isCorruption
            ? StorageError.adviceAfterLoss
            : "look at the disk, and at the permissions and the owner of the directory"
        throw StorageError(
            error.isCorruption ? .corruption : .system, path,
            "the \(what) in \(path) cannot be opened: \(error.message)\(suspects(error, among: ".sst")); \(advice)")
    }
}

/// Returns a list of the files that may be damaged, to append to a corruption error in which RocksDB names no data file.
/// RocksDB may blame the manifest instead, but that was scanned and is intact.
private func suspects(_ error: RocksDBError, among suffix: String) -> String {
    guard error.isCorruption, ![".sst", ".log", ".blob"].contains(where: { error.message.contains($0) }),
        let names = try? Files.list(error.path).filter({ $0.hasSuffix(suffix) }), !names.isEmpty
    else { return "" }
    return " (one of these files is meant: " + names.map { error.path + "/" + $0 }.joined(separator: ", ") + ")"
}

extension StorageError {
    /// Wraps an error that RocksDB met while it read the log or the state. It names a damaged table, but no blob file.
    init(reading what: String, _ error: RocksDBError) {
        let advice = error.isCorruption ? Self.adviceAfterLoss : "look at the disk"
        self.init(
            error.isCorruption ? .corruption : .system, error.path,
            "the \(what) in \(error.path) cannot be read: \(error.message)\(suspects(error, among: ".blob")); \(advice)"
        )
    }
}
