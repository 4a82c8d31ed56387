import EtcdAPI
import Foundation
import FuzzTargets
import GRPC
import NIOCore
import Replica
import SeededRandom
import Testing

@testable import MemberRuntime

/// Transactions and their answers, compared with swift-protobuf on random messages.
@Suite struct TransactionWireTests {
    private var random = SplitMix64(seed: 5)

    private mutating func data() -> Data {
        Data(repeating: UInt8(random.next(below: 256)), count: [0, 1, 5, 200][random.next(below: 4)])
    }
    private mutating func number() -> Int64 { [0, 1, 300, -1, .max][random.next(below: 5)] }

    private mutating func compare() -> Etcdserverpb_Compare {
        var compare = Etcdserverpb_Compare()
        compare.result = .init(rawValue: random.next(below: 6) - 1) ?? .equal
        compare.target = .init(rawValue: random.next(below: 7) - 1) ?? .version
        (compare.key, compare.rangeEnd) = (data(), data())
        let operands: [Etcdserverpb_Compare.OneOf_TargetUnion?] = [
            nil, .version(number()), .createRevision(number()), .modRevision(number()), .value(data()),
            .lease(number()),
        ]
        compare.targetUnion = operands[random.next(below: operands.count)]
        return compare
    }

    private mutating func operation(depth: Int) -> Etcdserverpb_RequestOp {
        var operation = Etcdserverpb_RequestOp()
        let (key, other, number) = (data(), data(), number())
        switch random.next(below: depth < 3 ? 4 : 3) {
        case 0: operation.requestRange = .with { ($0.key, $0.rangeEnd, $0.limit) = (key, other, number) }
        case 1: operation.requestPut = .with { ($0.key, $0.value, $0.lease) = (key, other, number) }
        case 2: operation.requestDeleteRange = .with { ($0.key, $0.rangeEnd, $0.prevKv) = (key, other, number > 0) }
        default: operation.requestTxn = request(depth: depth + 1)
        }
        return operation
    }

    private mutating func request(depth: Int) -> Etcdserverpb_TxnRequest {
        var request = Etcdserverpb_TxnRequest()
        request.compare = (0..<random.next(below: 4)).map { _ in compare() }
        request.success = (0..<random.next(below: 4)).map { _ in operation(depth: depth) }
        request.failure = (0..<random.next(below: 3)).map { _ in operation(depth: depth) }
        return request
    }

    private func decoded(_ request: Etcdserverpb_TxnRequest, limit: Int = 128) throws -> TransactionCommand {
        try TransactionCommand(
            message: ByteBuffer(bytes: request.serializedBytes() as [UInt8]), operationsAtMost: limit)
    }

    @Test mutating func aTransactionIsReadAsTheGeneratedCodeReadsIt() throws {
        for _ in 0..<500 {
            let request = request(depth: 1)
            #expect(try decoded(request) == TransactionCommand(request))
        }
    }

    @Test func ofSeveralRequestsInOneOperationTheLastCounts() throws {
        func request(field: UInt8, key: UInt8) -> [UInt8] { [field << 3 | 2, 3, 0x0a, 1, key] }
        func success(_ requests: [UInt8]...) -> [UInt8] { [0x12, UInt8(requests.joined().count)] + requests.joined() }
        let first = success(request(field: 2, key: 1))
        let second = success(request(field: 1, key: 2), request(field: 2, key: 3), request(field: 3, key: 4))
        let command = try TransactionCommand(message: ByteBuffer(bytes: first + second), operationsAtMost: 2)
        #expect(command.success == [.put(PutCommand(key: [1], value: [])), .deleteRange(DeleteRangeCommand(key: [4]))])
    }

    @Test func aListThatIsTooLongIsRefusedBeforeAnEmptyOperation() {
        var request = Etcdserverpb_TxnRequest()
        request.failure = [.with { $0.requestTxn.success = [.init(), .init(), .init()] }]
        #expect(throws: GRPCStatus(StoreError.keyNotFound)) { try decoded(request, limit: 3) }
        #expect(throws: GRPCStatus(StoreError.tooManyOperations)) { try decoded(request, limit: 2) }
        request = .with { $0.compare = [.init(), .init(), .init()] }
        #expect(throws: GRPCStatus(StoreError.tooManyOperations)) { try decoded(request, limit: 2) }
    }

    /// A random answer, and the message that stands for it.
    private mutating func answer(depth: Int) throws -> (TransactionResult, Etcdserverpb_TxnResponse) {
        var result = TransactionResult(revision: number(), succeeded: random.next(below: 2) == 0)
        var message = Etcdserverpb_TxnResponse()
        message.succeeded = result.succeeded
        for _ in 0..<random.next(below: 4) {
            let (revision, count) = (number(), number())
            let records = (0..<random.next(below: 3)).map { _ in
                KeyValueRecord(key: [1], version: number(), value: Array(data())).encoded()
            }
            let pairs = try records.map { try Mvccpb_KeyValue(serializedBytes: $0) }
            var response = Etcdserverpb_ResponseOp()
            switch random.next(below: depth < 3 ? 4 : 3) {
            case 0:
                var range = RangeResult(revision: revision)
                (range.kvs, range.count, range.more) = (records, count, count > 1)
                result.responses.append(.range(range))
                response.responseRange = .with {
                    ($0.header.revision, $0.kvs, $0.count, $0.more) = (revision, pairs, count, count > 1)
                }
            case 1:
                result.responses.append(.put(PutResult(revision: revision, previous: records.first)))
                response.responsePut.header.revision = revision
                if let pair = pairs.first { response.responsePut.prevKv = pair }
            case 2:
                result.responses.append(
                    .deleteRange(DeleteRangeResult(revision: revision, deleted: count, previous: records)))
                response.responseDeleteRange = .with {
                    ($0.header.revision, $0.deleted, $0.prevKvs) = (revision, count, pairs)
                }
            default:
                let (nested, nestedMessage) = try answer(depth: depth + 1)
                result.responses.append(.transaction(nested))
                response.responseTxn = nestedMessage
                response.responseTxn.header.revision = nested.revision
            }
            message.responses.append(response)
        }
        return (result, message)
    }

    @Test mutating func anAnswerIsWrittenAsTheGeneratedCodeWouldWriteIt() throws {
        for _ in 0..<500 {
            let (result, message) = try answer(depth: 1)
            var buffer = ByteBuffer()
            buffer.write(result)
            #expect(try Data(buffer.readableBytesView) == message.serializedData())
        }
    }
}
