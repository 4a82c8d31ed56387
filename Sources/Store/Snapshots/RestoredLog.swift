import ByteCoding
import Foundation
import Replica

/// The log that `etcdutl snapshot restore` writes: one entry for each founder, and then the mark of a snapshot.
///
///     frame    length u64, little endian (a set top bit: the next 7 bits count the padding)   record   padding
///     record   protobuf: 1 type, 2 the CRC-32C of all records' data so far, 3 data
struct RestoredLog: Equatable {
    enum Refusal: Error, Equatable {
        /// The log has more than a restore writes, so the database may lack acknowledged writes.
        case etcdHasRun
        /// The log ends before the restore's last record.
        case unfinished
        case damaged
    }

    private enum RecordType: UInt64 {
        case metadata = 1
        case entry, state, checksum, snapshot
    }

    private struct Founder: Decodable {
        var id: UInt64
        var name: String
        var peerURLs: [String]
    }

    /// A restore's records take some 150 bytes for each founder. The rest of the file is zeros.
    static let mostBytes = 1 << 20

    private(set) var member = MemberID.none
    /// Sorted by id.
    private(set) var founders: [MemberAttributes] = []
    private var isComplete = false

    /// Reads the beginning of the log's first file.
    init(_ bytes: UnsafeRawBufferPointer) throws(Refusal) {
        var reader = ByteReader(bytes)
        var checksum: UInt32 = 0
        while let length: UInt64 = reader.littleEndian(), length != 0 {
            let padding = length >> 63 == 1 ? Int(length >> 56 & 7) : 0
            guard let frame = reader.slice(Int(length & (1 << 56 - 1))), reader.slice(padding) != nil,
                let record = Fields(frame), let type = RecordType(rawValue: record.number(1))
            else { throw isComplete ? .etcdHasRun : .damaged }
            checksum = CRC32C.checksum(record.bytes(3), continuing: checksum)
            guard record.number(2) == checksum, let data = Fields(record.bytes(3)) else {
                throw isComplete ? .etcdHasRun : .damaged
            }
            try add(type, data)
        }
        guard reader.rest().allSatisfy({ $0 == 0 }) else { throw isComplete ? .etcdHasRun : .damaged }
        guard isComplete else { throw .unfinished }
        guard founders.contains(where: { $0.id == member }) else { throw .damaged }
        founders.sort { $0.id < $1.id }
    }

    private mutating func add(_ type: RecordType, _ data: Fields) throws(Refusal) {
        switch type {
        case .metadata: member = MemberID(data.number(1))
        // An etcd that has started but never had a leader has changed no more than its term and vote.
        case .state, .checksum: break
        case .entry:
            let isChangeOfMembers = data.number(1) == 1
            guard !isComplete, isChangeOfMembers, data.number(2) == 1, data.number(3) == founders.count + 1 else {
                throw .etcdHasRun
            }
            try addFounder(from: data.bytes(4))
        case .snapshot:
            // Every log of etcd begins with the mark of an empty snapshot.
            if data.number(1) == 0, founders.isEmpty { return }
            guard !isComplete, data.number(1) == founders.count else { throw .etcdHasRun }
            isComplete = true
        }
    }

    /// The change is protobuf: 2 its kind (0 adds a voter), 3 the id, 4 the member as JSON.
    private mutating func addFounder(from bytes: UnsafeRawBufferPointer) throws(Refusal) {
        guard let change = Fields(bytes), change.number(2) == 0,
            let founder = try? JSONDecoder().decode(Founder.self, from: Data(change.bytes(4))),
            founder.id == change.number(3), founder.id != 0,
            !founders.contains(where: { $0.id.rawValue == founder.id }),
            // The state's format counts in 16 bits.
            change.bytes(4).count <= UInt16.max, !founder.peerURLs.isEmpty
        else { throw .damaged }
        founders.append(
            MemberAttributes(id: MemberID(founder.id), name: founder.name, peerURLs: founder.peerURLs, clientURLs: []))
    }
}

/// The numbers and byte strings of a protobuf message. The bytes are borrowed.
private struct Fields {
    private var numbers: [UInt64: UInt64] = [:]
    private var strings: [UInt64: UnsafeRawBufferPointer] = [:]

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        while !reader.isAtEnd {
            guard let tag = reader.varint() else { return nil }
            if tag & 7 == 0, let number = reader.varint() {
                numbers[tag >> 3] = number
            } else if tag & 7 == 2, let string = reader.prefixedSlice() {
                strings[tag >> 3] = string
            } else {
                return nil
            }
        }
    }

    func number(_ field: UInt64) -> UInt64 { numbers[field] ?? 0 }
    func bytes(_ field: UInt64) -> UnsafeRawBufferPointer { strings[field] ?? .init(start: nil, count: 0) }
}
