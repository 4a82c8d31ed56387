import GRPC
import NIOCore
import Replica

extension TransactionCommand {
    /// Decodes an `etcdserverpb.TxnRequest` in which no list, at any depth, is longer than `limit`.
    package init(message: ByteBuffer, operationsAtMost limit: Int) throws(GRPCStatus) {
        var decoder = TransactionDecoder(limit: limit)
        self = try message.withProtoReader { reader throws(GRPCStatus) in try decoder.transaction(&reader, depth: 1) }
        // etcd answers an empty operation with `key not found`. This is thrown only after the decoding, because the error
        // for too many operations takes precedence.
        if decoder.hasEmptyOperation { throw GRPCStatus(StoreError.keyNotFound) }
    }
}

/// Decodes a transaction and those nested in it.
private struct TransactionDecoder {
    /// The longest list. It is checked while decoding: two bytes can be an operation, which takes fifty times that memory.
    let limit: Int
    var hasEmptyOperation = false
    /// A branch begins with space for this many, because most have no more.
    private static let usualOperations = 2

    mutating func transaction(_ reader: inout ProtoReader, depth: Int) throws(GRPCStatus) -> TransactionCommand {
        guard depth <= StoreCommand.maximumDepth else { throw GRPCStatus(.tooManyOperations) }
        var command = TransactionCommand()
        while let (field, value) = try reader.next() {
            guard case .bytes(let bytes) = value else { continue }
            switch field {
            case 1:
                guard command.compares.count < limit else { throw GRPCStatus(.tooManyOperations) }
                command.compares.append(try Compare(decoding: bytes))
            case 2: try appendOperation(bytes, to: &command.success, depth: depth)
            case 3: try appendOperation(bytes, to: &command.failure, depth: depth)
            default: break
            }
        }
        return command
    }

    /// Decodes an `etcdserverpb.RequestOp`. Of several requests in one, the last counts, as in etcd.
    private mutating func appendOperation(
        _ bytes: UnsafeRawBufferPointer, to branch: inout [Operation], depth: Int
    ) throws(GRPCStatus) {
        guard branch.count < limit else { throw GRPCStatus(.tooManyOperations) }
        var reader = ProtoReader(bytes)
        if branch.isEmpty { branch.reserveCapacity(Self.usualOperations) }
        let place = branch.count
        while let (field, value) = try reader.next() {
            guard case .bytes(let bytes) = value else { continue }
            var request = ProtoReader(bytes)
            switch field {
            case 1: branch.append(.range(try RangeQuery(decoding: &request)))
            case 2: branch.append(.put(try PutCommand(decoding: &request)))
            case 3: branch.append(.deleteRange(try DeleteRangeCommand(decoding: &request)))
            case 4: branch.append(.transaction(try transaction(&request, depth: depth + 1)))
            default: break
            }
            if branch.count > place + 1 { branch.remove(at: place) }
        }
        guard branch.count == place else { return }
        hasEmptyOperation = true
        // An empty operation counts towards the limit too.
        branch.append(.transaction(TransactionCommand()))
    }
}

extension Compare {
    /// Decodes an `etcdserverpb.Compare`.
    fileprivate init(decoding bytes: UnsafeRawBufferPointer) throws(GRPCStatus) {
        var reader = ProtoReader(bytes)
        var (wireResult, wireTarget): (Int32, Int32) = (0, 0)
        var (key, rangeEnd): ([UInt8], [UInt8]) = ([], [])
        // The operands are fields 4 to 8, in the order of the targets. Only the last one counts.
        var operand: (target: UInt64, number: Int64, value: [UInt8])?
        while let (field, value) = try reader.next() {
            switch (field, value) {
            case (1, .varint(let number)): wireResult = Int32(truncatingIfNeeded: number)
            case (2, .varint(let number)): wireTarget = Int32(truncatingIfNeeded: number)
            case (3, .bytes(let bytes)): key = Array(bytes)
            case (4...6, .varint(let number)), (8, .varint(let number)):
                operand = (field - 4, Int64(bitPattern: number), [])
            case (7, .bytes(let bytes)): operand = (3, 0, Array(bytes))
            case (64, .bytes(let bytes)): rangeEnd = Array(bytes)
            default: break
            }
        }
        // Without the target's own operand, the key is compared with zero.
        if operand?.target != UInt64(exactly: wireTarget) { operand = nil }
        let number = operand?.number ?? 0
        let target: Target? =
            switch wireTarget {
            case 0: .version(number)
            case 1: .createRevision(number)
            case 2: .modRevision(number)
            case 3: .value(operand?.value ?? [])
            case 4: .lease(number)
            default: nil
            }
        self.init(key: key, rangeEnd: rangeEnd, wireTarget: target, UInt8(exactly: wireResult).flatMap(Result.init))
    }

    /// The comparison that etcd makes. `target` and `result` are nil for a number that it does not know.
    package init(key: [UInt8], rangeEnd: [UInt8], wireTarget target: Target?, _ result: Result?) {
        self.init(key: key, rangeEnd: rangeEnd, .version(-1), .greater)
        if let result, let target {
            (self.result, self.target) = (result, target)
        } else if let result, result != .equal {
            // As in etcd, an unknown comparison always holds, and an unknown target equals anything. Any other
            // comparison with that target must fail, as "version < -1" always does.
            self.result = .less
        } else if result == nil, case .value = target {
            // An unknown comparison of the value holds only if the key exists.
            self.target = .version(0)
        }
    }
}
