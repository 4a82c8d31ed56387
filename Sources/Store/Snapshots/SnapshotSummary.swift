import ByteCoding
import StateMachine

/// The figures of a snapshot whose every record was checked.
package struct SnapshotSummary: Equatable, Sendable {
    /// A part of the store that a restore takes over. The record is borrowed.
    enum Item {
        case event(Revision, tombstone: Bool, record: UnsafeRawBufferPointer)
        case lease(StoredLease)
    }

    /// The CRC-32C of all buckets' names, keys and values, as `etcdctl snapshot status` computes it.
    package private(set) var hash: UInt32 = 0
    /// The pairs of all buckets; each revision of a key is one.
    package private(set) var pairs = 0
    /// The size of all pages.
    package let bytes: Int
    package private(set) var alarms = 0
    /// The users and roles, and whether logins were on.
    package private(set) var auth = AuthState()
    package private(set) var trust = SnapshotTrust()
    /// Why `auth` lacks some of the file's users or roles; nil if it has all.
    private(set) var authObstacle: String?
    /// -1 if the store was never compacted.
    private(set) var compactedRevision: Int64 = -1
    /// The CRC-32C of the items alone, which does not depend on the member that made the snapshot.
    private(set) var itemsHash: UInt32 = 0
    private var lastEvent = Revision(main: 0, sub: .max)

    /// The store's revision, or 0 if nothing was ever written. A compaction may have removed the last events.
    package var revision: Int64 { max(lastEvent.main, compactedRevision) }

    /// Walks the file and passes its items to `body`.
    init(_ reader: BoltReader, _ body: (Item) throws -> Void) throws {
        bytes = reader.usedBytes
        var bucket: EtcdBucket?
        var missing: [EtcdBucket] = [.key, .lease, .meta]
        var logins = EtcdAuth()
        try reader.walk { name in
            hash = CRC32C.checksum(name, continuing: hash)
            bucket = EtcdBucket(rawValue: String(decoding: name, as: UTF8.self))
            missing.removeAll { $0 == bucket }
        } pair: { key, value in
            hash = CRC32C.checksum(value, continuing: CRC32C.checksum(key, continuing: hash))
            pairs += 1
            if let bucket { try logins.add(key, value, in: bucket) }
            guard let item = try decode(key, value, in: bucket) else { return }
            itemsHash = CRC32C.checksum(value, continuing: CRC32C.checksum(key, continuing: itemsHash))
            try body(item)
        }
        if let bucket = missing.first {
            throw BoltError.foreign("it is a bbolt file without the bucket \"\(bucket.rawValue)\"")
        }
        auth = logins.state
        authObstacle = logins.obstacle
    }

    private mutating func decode(
        _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, in bucket: EtcdBucket?
    ) throws -> Item? {
        switch bucket {
        case .key:
            let (revision, tombstone) = try EtcdSchema.decodeRevision(key)
            guard revision > lastEvent else { throw BoltError.damaged("revision \(revision.main) is out of order") }
            if let record = try EtcdSchema.checkRecord(value, at: revision, tombstone: tombstone) {
                trust.apply(record, tombstone: tombstone)
            }
            lastEvent = revision
            return .event(revision, tombstone: tombstone, record: value)
        case .lease: return .lease(try EtcdSchema.decodeLease(key, value))
        case .meta where [EtcdSchema.finishedCompaction, EtcdSchema.scheduledCompaction].contains(Array(key)):
            // A compaction that was only begun has removed records too.
            compactedRevision = max(compactedRevision, try EtcdSchema.decodeRevision(value).revision.main)
        case .alarm: alarms += 1
        default: break
        }
        return nil
    }
}
