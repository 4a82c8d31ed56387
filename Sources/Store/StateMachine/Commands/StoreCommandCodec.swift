import ByteCoding

/// The form of a command in a log entry: a format byte, a kind byte, then the fields in order. Integers are base-128, byte strings
/// and lists carry their length, flags are bits of one byte.
extension StoreCommand {
    private static let format: UInt8 = 1
    /// The deepest nesting that the default limit of operations allows, since each level uses up one operation. Deeper
    /// commands are refused when validated.
    public static let maximumDepth = 129

    private enum Kind: UInt8 {
        case put = 1
        case deleteRange, transaction, compact, leaseGrant, leaseRevoke, leaseCheckpoint, alarm
    }

    /// Appends the encoded command.
    public func encode(into buffer: inout [UInt8]) {
        buffer.append(Self.format)
        switch self {
        case .put(let put):
            buffer.append(Kind.put.rawValue)
            put.encode(into: &buffer)
        case .deleteRange(let delete):
            buffer.append(Kind.deleteRange.rawValue)
            delete.encode(into: &buffer)
        case .transaction(let transaction):
            buffer.append(Kind.transaction.rawValue)
            transaction.encode(into: &buffer)
        case .compact(let compact):
            buffer.append(Kind.compact.rawValue)
            integer(compact.revision, &buffer)
        case .leaseGrant(let grant):
            buffer.append(Kind.leaseGrant.rawValue)
            integer(grant.id, &buffer)
            integer(grant.ttl, &buffer)
        case .leaseRevoke(let revoke):
            buffer.append(Kind.leaseRevoke.rawValue)
            integer(revoke.id, &buffer)
        case .leaseCheckpoint(let checkpoints):
            buffer.append(Kind.leaseCheckpoint.rawValue)
            buffer.appendVarint(UInt64(checkpoints.count))
            for checkpoint in checkpoints {
                integer(checkpoint.id, &buffer)
                integer(checkpoint.remainingTTL, &buffer)
            }
        case .alarm(let command):
            buffer.append(Kind.alarm.rawValue)
            buffer.append(command.action.rawValue)
            buffer.append(command.alarm.code)
            buffer.appendVarint(command.alarm.member)
        }
    }

    public func encoded() -> [UInt8] {
        var buffer: [UInt8] = []
        encode(into: &buffer)
        return buffer
    }

    public init(decoding bytes: ArraySlice<UInt8>) throws(CodecError) {
        self = try bytes.withUnsafeBytes { bytes in
            Result { () throws(CodecError) in try StoreCommand(decoding: bytes) }
        }.get()
    }

    /// Decodes exactly one command from any bytes.
    public init(decoding bytes: UnsafeRawBufferPointer) throws(CodecError) {
        var reader = ByteReader(bytes)
        let format = try reader.requireByte()
        guard format == Self.format else { throw CodecError("a command of format \(format) is not known here") }
        let kindByte = try reader.requireByte()
        guard let kind = Kind(rawValue: kindByte) else {
            throw CodecError("a command of kind \(kindByte) is not known here")
        }
        switch kind {
        case .put: self = .put(try PutCommand(from: &reader))
        case .deleteRange: self = .deleteRange(try DeleteRangeCommand(from: &reader))
        case .transaction: self = .transaction(try TransactionCommand(from: &reader, depth: 1))
        case .compact: self = .compact(CompactCommand(revision: try reader.requireInteger()))
        case .leaseGrant:
            self = .leaseGrant(LeaseGrantCommand(id: try reader.requireInteger(), ttl: try reader.requireInteger()))
        case .leaseRevoke: self = .leaseRevoke(LeaseRevokeCommand(id: try reader.requireInteger()))
        case .leaseCheckpoint:
            var checkpoints: [LeaseCheckpoint] = []
            for _ in 0..<(try reader.requireElementCount()) {
                checkpoints.append(
                    LeaseCheckpoint(id: try reader.requireInteger(), remainingTTL: try reader.requireInteger()))
            }
            self = .leaseCheckpoint(checkpoints)
        case .alarm:
            guard let action = AlarmCommand.Action(rawValue: try reader.requireByte()),
                let alarm = Alarm(code: try reader.requireByte(), member: try reader.requireVarint())
            else { throw CodecError("an unknown alarm before \(reader.offset)") }
            self = .alarm(AlarmCommand(action, alarm))
        }
        guard reader.isAtEnd else { throw CodecError("\(bytes.count - reader.offset) bytes follow the command") }
    }
}

private func integer(_ value: Int64, _ buffer: inout [UInt8]) {
    buffer.appendVarint(UInt64(bitPattern: value))
}

/// Flags as bits, the first the lowest.
private func flags(_ flags: Bool..., to buffer: inout [UInt8]) {
    buffer.append(flags.reversed().reduce(0) { $0 << 1 | ($1 ? 1 : 0) })
}

extension ByteReader {
    fileprivate mutating func flags(atMost limit: UInt8) throws(CodecError) -> UInt8 {
        let flags = try requireByte()
        guard flags < limit else { throw CodecError("unknown flags \(flags) at \(offset - 1)") }
        return flags
    }
}

extension PutCommand {
    fileprivate func encode(into buffer: inout [UInt8]) {
        let flags: UInt8 = (previousKV ? 1 : 0) | (ignoreValue ? 2 : 0) | (ignoreLease ? 4 : 0)
        buffer.append(flags)
        buffer.appendPrefixed(key)
        buffer.appendPrefixed(value)
        integer(lease, &buffer)
    }

    fileprivate init(from reader: inout ByteReader) throws(CodecError) {
        let flags = try reader.flags(atMost: 8)
        self.init(
            key: try reader.requireArray(), value: try reader.requireArray(), lease: try reader.requireInteger(),
            previousKV: flags & 1 != 0,
            ignoreValue: flags & 2 != 0, ignoreLease: flags & 4 != 0)
    }
}

extension DeleteRangeCommand {
    fileprivate func encode(into buffer: inout [UInt8]) {
        flags(previousKV, to: &buffer)
        buffer.appendPrefixed(key)
        buffer.appendPrefixed(rangeEnd)
    }

    fileprivate init(from reader: inout ByteReader) throws(CodecError) {
        let flags = try reader.flags(atMost: 2)
        self.init(key: try reader.requireArray(), rangeEnd: try reader.requireArray(), previousKV: flags & 1 != 0)
    }
}

extension RangeQuery {
    fileprivate func encode(into buffer: inout [UInt8]) {
        flags(serializable, keysOnly, countOnly, isFiltered, to: &buffer)
        buffer.append(sortOrder.rawValue)
        buffer.append(sortTarget.rawValue)
        buffer.appendPrefixed(key)
        buffer.appendPrefixed(rangeEnd)
        integer(limit, &buffer)
        integer(revision, &buffer)
        if isFiltered {
            integer(minModRevision, &buffer)
            integer(maxModRevision, &buffer)
            integer(minCreateRevision, &buffer)
            integer(maxCreateRevision, &buffer)
        }
    }

    fileprivate init(from reader: inout ByteReader) throws(CodecError) {
        let flags = try reader.flags(atMost: 16)
        guard let order = SortOrder(rawValue: try reader.requireByte()),
            let target = SortTarget(rawValue: try reader.requireByte())
        else { throw CodecError("an unknown order before \(reader.offset)") }
        self.init(
            key: try reader.requireArray(), rangeEnd: try reader.requireArray(), limit: try reader.requireInteger(),
            revision: try reader.requireInteger(), sortOrder: order, sortTarget: target, serializable: flags & 1 != 0,
            keysOnly: flags & 2 != 0, countOnly: flags & 4 != 0)
        if flags & 8 != 0 {
            minModRevision = try reader.requireInteger()
            maxModRevision = try reader.requireInteger()
            minCreateRevision = try reader.requireInteger()
            maxCreateRevision = try reader.requireInteger()
        }
    }
}

extension Compare {
    fileprivate func encode(into buffer: inout [UInt8]) {
        buffer.append(result.rawValue)
        buffer.appendPrefixed(key)
        buffer.appendPrefixed(rangeEnd)
        switch target {
        case .version(let number): numeric(0, number, &buffer)
        case .createRevision(let number): numeric(1, number, &buffer)
        case .modRevision(let number): numeric(2, number, &buffer)
        case .value(let value):
            buffer.append(3)
            buffer.appendPrefixed(value)
        case .lease(let number): numeric(4, number, &buffer)
        }
    }

    private func numeric(_ kind: UInt8, _ number: Int64, _ buffer: inout [UInt8]) {
        buffer.append(kind)
        integer(number, &buffer)
    }

    fileprivate init(from reader: inout ByteReader) throws(CodecError) {
        guard let result = Result(rawValue: try reader.requireByte()) else {
            throw CodecError("an unknown comparison before \(reader.offset)")
        }
        let key = try reader.requireArray()
        let rangeEnd = try reader.requireArray()
        let target: Target
        switch try reader.requireByte() {
        case 0: target = .version(try reader.requireInteger())
        case 1: target = .createRevision(try reader.requireInteger())
        case 2: target = .modRevision(try reader.requireInteger())
        case 3: target = .value(try reader.requireArray())
        case 4: target = .lease(try reader.requireInteger())
        case let other: throw CodecError("an unknown comparison target \(other) before \(reader.offset)")
        }
        self.init(key: key, rangeEnd: rangeEnd, target, result)
    }
}

extension TransactionCommand {
    fileprivate func encode(into buffer: inout [UInt8]) {
        buffer.appendVarint(UInt64(compares.count))
        for compare in compares { compare.encode(into: &buffer) }
        buffer.appendVarint(UInt64(success.count))
        for operation in success { operation.encode(into: &buffer) }
        buffer.appendVarint(UInt64(failure.count))
        for operation in failure { operation.encode(into: &buffer) }
    }

    fileprivate init(from reader: inout ByteReader, depth: Int) throws(CodecError) {
        guard depth <= StoreCommand.maximumDepth else {
            throw CodecError("transactions are nested more than \(StoreCommand.maximumDepth) deep")
        }
        self.init()
        for _ in 0..<(try reader.requireElementCount()) { compares.append(try Compare(from: &reader)) }
        success = try Self.branch(from: &reader, depth: depth)
        failure = try Self.branch(from: &reader, depth: depth)
    }

    private static func branch(from reader: inout ByteReader, depth: Int) throws(CodecError) -> [Operation] {
        let count = try reader.requireElementCount()
        var branch: [Operation] = []
        // The count is untrusted, so only the space of an ordinary branch is reserved.
        if count > 0 { branch.reserveCapacity(min(count, 128)) }
        for _ in 0..<count { branch.append(try Operation(from: &reader, depth: depth)) }
        return branch
    }
}

extension Operation {
    fileprivate func encode(into buffer: inout [UInt8]) {
        switch self {
        case .range(let query):
            buffer.append(1)
            query.encode(into: &buffer)
        case .put(let put):
            buffer.append(2)
            put.encode(into: &buffer)
        case .deleteRange(let delete):
            buffer.append(3)
            delete.encode(into: &buffer)
        case .transaction(let transaction):
            buffer.append(4)
            transaction.encode(into: &buffer)
        }
    }

    fileprivate init(from reader: inout ByteReader, depth: Int) throws(CodecError) {
        switch try reader.requireByte() {
        case 1: self = .range(try RangeQuery(from: &reader))
        case 2: self = .put(try PutCommand(from: &reader))
        case 3: self = .deleteRange(try DeleteRangeCommand(from: &reader))
        case 4: self = .transaction(try TransactionCommand(from: &reader, depth: depth + 1))
        case let other: throw CodecError("an unknown operation \(other) before \(reader.offset)")
        }
    }
}
