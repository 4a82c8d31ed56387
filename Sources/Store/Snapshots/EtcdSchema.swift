import ByteCoding
import StateMachine

/// The buckets of etcd 3.4 to 3.6, in the order of their names.
enum EtcdBucket: String, CaseIterable {
    case alarm, auth, authRoles, authUsers, cluster, key, lease, members
    case removedMembers = "members_removed"
    case meta
}

/// The forms of etcd's keys and values. Decoding refuses all that a member could not start with.
enum EtcdSchema {
    static let finishedCompaction = Array("finishedCompactRev".utf8)
    static let scheduledCompaction = Array("scheduledCompactRev".utf8)

    static func encode(number: some FixedWidthInteger) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { Array($0) }
    }

    /// The main revision, `_`, the sub revision, and `t` for a deletion.
    static func encode(_ revision: Revision, tombstone: Bool = false) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(18)
        bytes.appendBigEndian(revision.main)
        bytes.append(UInt8(ascii: "_"))
        bytes.appendBigEndian(revision.sub)
        if tombstone { bytes.append(UInt8(ascii: "t")) }
        return bytes
    }

    static func decodeRevision(_ bytes: UnsafeRawBufferPointer) throws -> (revision: Revision, tombstone: Bool) {
        var reader = ByteReader(bytes)
        guard let main: Int64 = reader.bigEndian(), reader.byte() == UInt8(ascii: "_"),
            let sub: Int64 = reader.bigEndian(), case let suffix = reader.byte(),
            suffix == nil || suffix == UInt8(ascii: "t"), reader.isAtEnd
        else { throw BoltError.damaged("a revision is malformed") }
        let highest = Revision.highestRestored
        guard 0...highest.main ~= main, 0...highest.sub ~= sub else {
            throw BoltError.damaged("revision \(main).\(sub) is not between 0 and \(highest.main).\(highest.sub)")
        }
        return (Revision(main: main, sub: sub), suffix != nil)
    }

    /// Returns the decoded record; nil for an empty one.
    @discardableResult
    static func checkRecord(_ bytes: UnsafeRawBufferPointer, at revision: Revision, tombstone: Bool) throws
        -> KeyValueRecord?
    {
        // `etcdutl snapshot restore --bump-revision` leaves an empty record. It stays, because HashKV covers it.
        if bytes.isEmpty, !tombstone { return nil }
        guard let record = try? KeyValueRecord(decoding: bytes), !record.key.isEmpty,
            0...revision.main ~= record.createRevision, 0...Revision.highestRestored.main ~= record.version,
            tombstone || (record.modRevision == revision.main && record.createRevision > 0 && record.version > 0)
        else { throw BoltError.damaged("the record of revision \(revision.main) is malformed") }
        return record
    }

    /// Protobuf's `leasepb.Lease`: ID 1, TTL 2, RemainingTTL 3.
    static func encode(_ lease: StoredLease) -> [UInt8] {
        var bytes: [UInt8] = []
        for (field, value) in zip(UInt8(1)...3, [lease.id, lease.ttl, lease.remainingTTL]) where value != 0 {
            bytes.append(field << 3)
            bytes.appendVarint(UInt64(bitPattern: value))
        }
        return bytes
    }

    static func decodeLease(_ key: UnsafeRawBufferPointer, _ bytes: UnsafeRawBufferPointer) throws -> StoredLease {
        var lease = StoredLease(id: 0, ttl: 0, remainingTTL: 0)
        var reader = ByteReader(bytes)
        while let tag = reader.byte() {
            switch (tag, reader.varint().map(Int64.init(bitPattern:))) {
            case (1 << 3, let value?): lease.id = value
            case (2 << 3, let value?): lease.ttl = value
            case (3 << 3, let value?): lease.remainingTTL = value
            default: throw BoltError.damaged("a lease is malformed")
            }
        }
        guard lease.id != 0, key.elementsEqual(encode(number: lease.id)), 1...LeaseTable.maximumTTL ~= lease.ttl,
            0...LeaseTable.maximumTTL ~= lease.remainingTTL
        else { throw BoltError.damaged("lease \(String(lease.id, radix: 16)) has an impossible id or TTL") }
        return lease
    }
}
