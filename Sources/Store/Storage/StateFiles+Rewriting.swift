/// Gives the space of removed records back to the file system.
extension StateFiles {
    /// The bytes in blob files to which no table refers any more.
    public var unusedBlobBytes: Int { property("live-blob-file-garbage-size") }

    /// Gives back the space that removed records took, while reads and writes go on. Waits for it, and throws if it was not done: the files
    /// then still hold all records in use. One call at a time.
    /// - Parameters:
    ///   - all: rewrites every file.
    ///   - inUse: about how large they will be. If the disk has less space than that, nothing is begun: a disk that becomes full would end the member.
    public func compact(all: Bool, inUse: Int = 0) throws {
        if let free = Files.freeBytes(at: path) {
            guard free >= inUse else {
                throw StorageError(
                    .system, path,
                    "the files in \(path) were not rewritten: that takes \(inUse) bytes of space for a while, and the disk has \(free)"
                )
            }
        }
        do throws(RocksDBError) {
            // This drops the references to removed blobs, and with them each blob file that holds nothing else.
            try database.compact(from: [], to: [0xff], all: all)
            if all ? property("num-blob-files") > 0 : blobFilesAreWasteful { try rewriteBlobFiles() }
        } catch {
            throw StorageError(.system, path, "the files in \(path) were not rewritten: \(error.message)")
        }
    }

    /// Ends a `compact` that is under way, and lets none begin: the state is about to be closed.
    public func stopCompacting() { database.stopCompacting() }

    /// Whether an eighth of the blobs' bytes is unused, or the files are many and small. Each flush may leave one, and each takes
    /// a file descriptor.
    private var blobFilesAreWasteful: Bool {
        let bytes = property("live-blob-file-size")
        return unusedBlobBytes > bytes / 8 || property("num-blob-files") > 64 + bytes / (8 << 20)
    }

    /// Copies the blobs in use to new files. RocksDB's own merges pause meanwhile, because each would copy them all again.
    private func rewriteBlobFiles() throws(RocksDBError) {
        let outcome = Result { () throws(RocksDBError) in
            // A change may take effect and still fail, if the disk has no space for its note.
            try database.change(["enable_blob_garbage_collection": "true", "disable_auto_compactions": "true"])
            try database.compact(from: [], to: [0xff], all: true)
        }
        try database.change(["enable_blob_garbage_collection": "false", "disable_auto_compactions": "false"])
        try outcome.get()
    }
}
