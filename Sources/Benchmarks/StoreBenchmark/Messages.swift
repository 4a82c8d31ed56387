import ByteCoding

/// The calls that the workloads make.
enum Method: Int, CaseIterable {
    case range, put, txn, watch, leaseGrant, leaseKeepAlive, status, alarm
    case authEnable, authenticate, userAdd, userGrantRole, roleAdd, roleGrantPermission

    var path: String {
        switch self {
        case .range: "/etcdserverpb.KV/Range"
        case .put: "/etcdserverpb.KV/Put"
        case .txn: "/etcdserverpb.KV/Txn"
        case .watch: "/etcdserverpb.Watch/Watch"
        case .leaseGrant: "/etcdserverpb.Lease/LeaseGrant"
        case .leaseKeepAlive: "/etcdserverpb.Lease/LeaseKeepAlive"
        case .status: "/etcdserverpb.Maintenance/Status"
        case .alarm: "/etcdserverpb.Maintenance/Alarm"
        case .authEnable: "/etcdserverpb.Auth/AuthEnable"
        case .authenticate: "/etcdserverpb.Auth/Authenticate"
        case .userAdd: "/etcdserverpb.Auth/UserAdd"
        case .userGrantRole: "/etcdserverpb.Auth/UserGrantRole"
        case .roleAdd: "/etcdserverpb.Auth/RoleAdd"
        case .roleGrantPermission: "/etcdserverpb.Auth/RoleGrantPermission"
        }
    }
}

/// A protobuf message, written and read field by field: generated code would take as long as the server.
struct ProtoMessage {
    var bytes: [UInt8] = []

    mutating func field(_ number: UInt64, _ value: UInt64) {
        bytes.appendVarint(number << 3)
        bytes.appendVarint(value)
    }

    mutating func field(_ number: UInt64, _ value: some Collection<UInt8>) {
        bytes.appendVarint(number << 3 | 2)
        bytes.appendPrefixed(value)
    }

    mutating func field(_ number: UInt64, _ value: ProtoMessage) { field(number, value.bytes) }
}

/// Goes over a message's fields.
struct FieldSequence: Sequence, IteratorProtocol {
    enum Value {
        case number(UInt64)
        case bytes(UnsafeRawBufferPointer)
    }

    private var reader: ByteReader

    init(_ bytes: UnsafeRawBufferPointer) { reader = ByteReader(bytes) }

    mutating func next() -> (field: UInt64, value: Value)? {
        guard let tag = reader.varint() else { return nil }
        switch tag & 7 {
        case 0: return reader.varint().map { (tag >> 3, .number($0)) }
        case 2: return reader.prefixedSlice().map { (tag >> 3, .bytes($0)) }
        default: return nil
        }
    }

    /// The last value of a field that is a number; 0 without one.
    static func number(_ field: UInt64, in bytes: UnsafeRawBufferPointer) -> UInt64 {
        var found: UInt64 = 0
        for case (field, .number(let number)) in FieldSequence(bytes) { found = number }
        return found
    }

    /// The first value of a field that is a message or text.
    static func part(_ field: UInt64, in bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        for case (field, .bytes(let part)) in FieldSequence(bytes) { return part }
        return nil
    }

    /// An answer's revision, by its header.
    static func revision(in answer: UnsafeRawBufferPointer) -> Int64 {
        part(1, in: answer).map { Int64(bitPattern: number(3, in: $0)) } ?? 0
    }
}
