import ByteCoding

/// The files of which a database consists, by its manifest: what RocksDB would look for, and name badly or not at all
/// when it is missing or cut short.
///
/// A manifest's record is a list of fields, each a tag (a varint) and a value whose form the tag decides; later records
/// amend earlier ones. Only what our databases have is understood here: one column family.
struct DatabaseFileList: Equatable {
    /// Tables in use and their sizes in bytes, by number.
    private(set) var tables: [UInt64: UInt64] = [:]

    /// For each table that refers to blobs, the number of the oldest file with one.
    private var oldestBlobFiles: [UInt64: UInt64] = [:]
    /// All blob files that were ever listed.
    private var addedBlobFiles: [UInt64: BlobFile] = [:]

    private struct BlobFile: Equatable {
        /// A file's header and footer together.
        static let frameSize: UInt64 = 62

        let size: UInt64
        var blobsInUse: UInt64
    }

    /// Blob files in use and their sizes in bytes, by number. No record removes one: RocksDB deletes it when all its
    /// blobs are garbage, or when no table refers to a file as old.
    var blobFiles: [UInt64: UInt64] {
        guard let oldest = oldestBlobFiles.values.min() else { return [:] }
        return addedBlobFiles.filter { $0.key >= oldest && $0.value.blobsInUse > 0 }.mapValues(\.size)
    }

    private enum Tag {
        static let comparator: UInt64 = 1
        static let logNumber: UInt64 = 2
        static let nextFileNumber: UInt64 = 3
        static let lastSequence: UInt64 = 4
        static let deletedFile: UInt64 = 6
        static let previousLogNumber: UInt64 = 9
        static let lowestLogToKeep: UInt64 = 10
        static let newFile: UInt64 = 103
        static let highestColumnFamily: UInt64 = 203
        static let newBlobFile: UInt64 = 400
        static let blobGarbage: UInt64 = 401
        /// From here on a value has its length before it, so that it can be passed over.
        static let skippable: UInt64 = 1 << 13
    }

    /// The tags of a file's own fields.
    private enum FileTag {
        static let endOfBlobFile: UInt64 = 0
        static let endOfTable: UInt64 = 1
        static let oldestBlobFile: UInt64 = 4
    }

    /// Reads a manifest's records; nil when one has a field that is not known here.
    init?(_ records: [[UInt8]]) {
        for record in records {
            let isUnderstood = record.withUnsafeBytes { bytes in
                var reader = ByteReader(bytes)
                while reader.remaining > 0 { guard read(&reader) else { return false } }
                return true
            }
            guard isUnderstood else { return nil }
        }
    }

    private mutating func read(_ reader: inout ByteReader) -> Bool {
        guard let tag = reader.varint() else { return false }
        switch tag {
        case Tag.comparator:
            return reader.prefixedSlice() != nil
        case Tag.logNumber, Tag.nextFileNumber, Tag.lastSequence, Tag.previousLogNumber, Tag.lowestLogToKeep,
            Tag.highestColumnFamily:
            return reader.varint() != nil
        case Tag.deletedFile:
            guard reader.varint() != nil, let number = reader.varint() else { return false }
            tables[number] = nil
            oldestBlobFiles[number] = nil
        case Tag.newFile:
            return readTable(&reader)
        case Tag.newBlobFile:
            guard let number = reader.varint(), let count = reader.varint(), let bytes = reader.varint(),
                reader.prefixedSlice() != nil, reader.prefixedSlice() != nil
            else { return false }
            addedBlobFiles[number] = BlobFile(size: bytes &+ BlobFile.frameSize, blobsInUse: count)
            return Self.skipFieldsOfBlobFile(&reader)
        case Tag.blobGarbage:
            guard let number = reader.varint(), let count = reader.varint(), reader.varint() != nil,
                let inUse = addedBlobFiles[number]?.blobsInUse
            else { return false }
            addedBlobFiles[number]?.blobsInUse = inUse - min(inUse, count)
            return Self.skipFieldsOfBlobFile(&reader)
        case Tag.skippable...:
            return reader.prefixedSlice() != nil
        default:
            return false
        }
        return true
    }

    private mutating func readTable(_ reader: inout ByteReader) -> Bool {
        guard reader.varint() != nil, let number = reader.varint(), let size = reader.varint(),
            reader.prefixedSlice() != nil, reader.prefixedSlice() != nil, reader.varint() != nil, reader.varint() != nil
        else { return false }
        while let field = reader.varint() {
            if field == FileTag.endOfTable {
                tables[number] = size
                return true
            }
            guard let value = reader.prefixedSlice() else { return false }
            if field == FileTag.oldestBlobFile {
                var value = ByteReader(value)
                oldestBlobFiles[number] = value.varint()
            }
        }
        return false
    }

    private static func skipFieldsOfBlobFile(_ reader: inout ByteReader) -> Bool {
        while let field = reader.varint() {
            if field == FileTag.endOfBlobFile { return true }
            guard reader.prefixedSlice() != nil else { return false }
        }
        return false
    }
}
