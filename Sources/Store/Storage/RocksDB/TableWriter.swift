import CRocksDB

/// Writes records that arrive in order straight into a table file, which then joins a database.
///
/// It takes a fraction of the CPU time that the same records need through a write buffer and its flush.
public final class TableWriter {
    private let database: Database
    private let path: String
    private let handle: OpaquePointer

    /// - Parameter path: a file in the database's directory, whose name is not one of RocksDB's. It must not exist.
    public init(for database: Database, at path: String) throws(RocksDBError) {
        self.database = database
        self.path = path
        let environment = rocksdb_envoptions_create()
        defer { rocksdb_envoptions_destroy(environment) }
        handle = rocksdb_sstfilewriter_create(environment, database.options)
        try checked(database.path, "begin a table of") { rocksdb_sstfilewriter_open(handle, path, &$0) }
    }

    deinit { rocksdb_sstfilewriter_destroy(handle) }

    /// Adds a record. Throws unless its key is greater than the last.
    public func append(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws(RocksDBError) {
        try checked(database.path, "write a table of") {
            rocksdb_sstfilewriter_put(handle, key.characters, key.count, value.characters, value.count, &$0)
        }
    }

    /// Moves the file into the database, durably and as a whole. Its records replace those of the same keys. It must
    /// have at least one record, and takes no more afterwards.
    public func ingest() throws(RocksDBError) {
        try checked(database.path, "finish a table of") { rocksdb_sstfilewriter_finish(handle, &$0) }
        let options = rocksdb_ingestexternalfileoptions_create()
        defer { rocksdb_ingestexternalfileoptions_destroy(options) }
        rocksdb_ingestexternalfileoptions_set_move_files(options, 1)
        try checked(database.path, "add a table to") { message in
            path.withCString { rocksdb_ingest_external_file(database.handle, [$0], 1, options, &message) }
        }
    }
}
