import EtcdAPI
import Foundation
import FuzzTargets
import GRPC
import NIOCore
import Replica
import SeededRandom
import Testing

@testable import MemberRuntime

@Suite struct WireTests {
    private func reading<Value>(
        _ bytes: [UInt8], _ body: (inout ProtoReader) throws(GRPCStatus) -> Value
    ) throws -> Value {
        try ByteBuffer(bytes: bytes).withProtoReader(body)
    }

    @Test func aPutIsReadAsTheGeneratedCodeWritesIt() throws {
        var request = Etcdserverpb_PutRequest()
        request.key = Data([1, 0, 255])
        request.value = Data(repeating: 7, count: 300)
        request.lease = -5
        request.prevKv = true
        request.ignoreLease = true
        let bytes: [UInt8] = try request.serializedBytes()
        let command = try reading(bytes) { reader throws(GRPCStatus) in try PutCommand(decoding: &reader) }
        #expect(command == PutCommand(request))
        #expect(command.lease == -5 && command.value.count == 300 && !command.ignoreValue)
    }

    @Test func aRangeIsReadAsTheGeneratedCodeWritesIt() throws {
        var request = Etcdserverpb_RangeRequest()
        request.key = Data("a".utf8)
        request.rangeEnd = Data([0])
        request.limit = 17
        request.revision = -1
        request.sortOrder = .descend
        request.sortTarget = .mod
        request.serializable = true
        request.keysOnly = true
        request.countOnly = true
        request.minModRevision = 1
        request.maxModRevision = 2
        request.minCreateRevision = 3
        request.maxCreateRevision = .max
        let bytes: [UInt8] = try request.serializedBytes()
        let query = try reading(bytes) { reader throws(GRPCStatus) in try RangeQuery(decoding: &reader) }
        #expect(query == RangeQuery(request))
        #expect(query.maxCreateRevision == .max && query.revision == -1 && query.sortOrder == .descend)
    }

    @Test func unknownFieldsAreSkippedAndFieldZeroIsRefused() throws {
        // Field 100 as each wire type, then the key.
        let known: [UInt8] = [
            0xa0, 0x06, 0x05, 0xa1, 0x06, 1, 2, 3, 4, 5, 6, 7, 8, 0xa2, 0x06, 1, 9, 0xa5, 0x06, 1, 2, 3, 4, 0x0a, 1,
            0x6b,
        ]
        let command = try reading(known) { reader throws(GRPCStatus) in try PutCommand(decoding: &reader) }
        #expect(command.key == [0x6b])
        #expect(throws: GRPCStatus.malformed) {
            try reading([0x02, 0]) { reader throws(GRPCStatus) in try PutCommand(decoding: &reader) }
        }
    }

    @Test func damagedRequestsAreRefusedOrReadButNeverTrap() throws {
        var random = SplitMix64(seed: 7)
        var request = Etcdserverpb_PutRequest()
        request.key = Data("some key".utf8)
        request.value = Data(repeating: 1, count: 200)
        request.lease = 1 << 40
        let whole: [UInt8] = try request.serializedBytes()
        var refused = 0
        for _ in 0..<5_000 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                bytes[Int.random(in: 0..<bytes.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            bytes.removeLast(Int.random(in: 0...bytes.count, using: &random))
            do {
                _ = try reading(bytes) { reader throws(GRPCStatus) in try PutCommand(decoding: &reader) }
            } catch {
                #expect(error as? GRPCStatus == .malformed)
                refused += 1
            }
        }
        #expect(refused > 1_000)
    }

    @Test func aLengthBeyondTheMessageIsRefused() {
        let huge: [UInt8] = [0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01]
        #expect(throws: GRPCStatus.malformed) {
            try reading(huge) { reader throws(GRPCStatus) in try RangeQuery(decoding: &reader) }
        }
    }

    @Test func theHeaderIsWrittenAsTheGeneratedCodeWouldWriteIt() throws {
        for (revision, term): (Int64, UInt64) in [(0, 0), (1, 1), (300, 1 << 21), (.max, .max), (-1, 5)] {
            let header = ResponseHeader(clusterID: 0xcdf8_1819_4e3a_8c32, memberID: 1, revision: revision, term: term)
            var buffer = ByteBuffer()
            header.write(into: &buffer)
            var response = Etcdserverpb_PutResponse()
            response.header = header.message
            #expect(try response.serializedBytes() as [UInt8] == Array(buffer.readableBytesView))
        }
    }
}
