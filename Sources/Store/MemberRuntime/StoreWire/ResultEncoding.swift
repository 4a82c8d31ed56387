import ByteCoding
import NIOCore
import Replica

/// The most bytes of records in one answer. etcd also refuses more than 2 GiB, and no buffer holds more than 4 GiB.
package var largestAnswerBytes: Int { Int(Int32.max) - 1 << 20 }

extension TransactionResult {
    package var recordBytes: Int {
        responses.reduce(0) { sum, response in
            switch response {
            case .range(let result): sum + result.recordBytes
            case .put(let result): sum + (result.previous?.count ?? 0)
            case .deleteRange(let result): sum + result.recordBytes
            case .transaction(let result): sum + result.recordBytes
            }
        }
    }
}

extension RangeResult {
    package var recordBytes: Int { kvs.reduce(0) { $0 + $1.count } }
}

extension DeleteRangeResult {
    package var recordBytes: Int { previous.reduce(0) { $0 + $1.count } }
}

/// The answers' fields after the header.
extension ByteBuffer {
    package mutating func write(_ result: RangeResult) {
        let bytes = result.kvs.reduce(0) { $0 + FieldSize.bytes($1.count) }
        writeFields(atMost: bytes + FieldWriter.largestVarintField) { fields in
            for kv in result.kvs { fields.bytes(2, kv) }
        }
        write(RangeExtent(more: result.more, count: result.count))
    }

    package mutating func write(_ result: PutResult) {
        if let previous = result.previous { writeBytesField(2, previous) }
    }

    package mutating func write(_ result: DeleteRangeResult) {
        writeVarintField(2, UInt64(bitPattern: result.deleted))
        for kv in result.previous { writeBytesField(3, kv) }
    }

    package mutating func write(_ result: TransactionResult) {
        writeVarintField(2, result.succeeded ? 1 : 0)
        for response in result.responses {
            // ResponseOp { oneof: range 1, put 2, delete range 3, transaction 4 }; the headers inside carry
            // the revision alone.
            let (field, revision, bytes) = response.layout
            let header = FieldSize.integer(revision)
            let answer = FieldSize.bytes(header) + bytes
            writeFields(atMost: 4 * FieldWriter.largestVarintField) { fields in
                fields.beginNested(3, bytes: FieldSize.bytes(answer))
                fields.beginNested(field, bytes: answer)
                fields.beginNested(1, bytes: header)
                fields.varint(3, UInt64(bitPattern: revision))
            }
            switch response {
            case .range(let result): write(result)
            case .put(let result): write(result)
            case .deleteRange(let result): write(result)
            case .transaction(let result): write(result)
            }
        }
    }
}

extension OperationResult {
    /// Its field in a `ResponseOp`, its header's revision, and the size of its fields after the header. Knowing the
    /// sizes first lets nested answers be written in place.
    fileprivate var layout: (field: UInt8, revision: Int64, bytes: Int) {
        switch self {
        case .range(let result):
            let records = result.kvs.reduce(0) { $0 + FieldSize.bytes($1.count) }
            return (
                1, result.revision, records + FieldSize.flag(result.more) + FieldSize.integer(result.count)
            )
        case .put(let result):
            return (2, result.revision, result.previous.map { FieldSize.bytes($0.count) } ?? 0)
        case .deleteRange(let result):
            let records = result.previous.reduce(0) { $0 + FieldSize.bytes($1.count) }
            return (3, result.revision, FieldSize.integer(result.deleted) + records)
        case .transaction(let result):
            let responses = result.responses.reduce(0) { sum, response in
                let (_, revision, bytes) = response.layout
                return sum + FieldSize.bytes(FieldSize.bytes(FieldSize.bytes(FieldSize.integer(revision)) + bytes))
            }
            return (4, result.revision, FieldSize.flag(result.succeeded) + responses)
        }
    }
}

extension ByteBuffer {
    /// Writes the fields that follow the records in a `RangeResponse`.
    package mutating func write(_ extent: RangeExtent) {
        writeFields(atMost: 2 * FieldWriter.largestVarintField) { fields in
            fields.varint(3, extent.more ? 1 : 0)
            fields.varint(4, UInt64(bitPattern: extent.count))
        }
    }
}
