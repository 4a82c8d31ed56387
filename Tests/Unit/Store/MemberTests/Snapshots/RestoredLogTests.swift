import ByteCoding
import SeededRandom
import Testing

@testable import Snapshots

struct RestoredLogTests {
    private typealias Record = (type: UInt64, data: [UInt8])

    private func message(_ numbers: [UInt64], then bytes: [UInt8]? = nil) -> [UInt8] {
        var encoded: [UInt8] = []
        for (place, number) in numbers.enumerated() {
            encoded.append(UInt8(place + 1) << 3)
            encoded.appendVarint(number)
        }
        guard let bytes else { return encoded }
        encoded.append(UInt8(numbers.count + 1) << 3 | 2)
        encoded.appendVarint(UInt64(bytes.count))
        return encoded + bytes
    }

    private func founder(_ id: UInt64, index: UInt64) -> Record {
        let json = Array(#"{"id":\#(id),"peerURLs":["http://m:\#(index)"],"name":"m\#(index)"}"#.utf8)
        return (2, message([1, 1, index], then: message([0, 0, id], then: json)))
    }

    private var restored: [Record] {
        [
            (4, []), (1, message([.max, 9])), (5, message([0, 0])), founder(.max, index: 1), founder(5, index: 2),
            (3, message([1, 5, 2])), (5, message([2, 1])),
        ]
    }

    private func file(_ records: [Record]) -> [UInt8] {
        var bytes: [UInt8] = []
        var checksum: UInt32 = 0
        for record in records {
            checksum = CRC32C.checksum(record.data, continuing: checksum)
            let frame = message([record.type, UInt64(checksum)], then: record.data)
            let padding = (8 - frame.count % 8) % 8
            bytes.appendLittleEndian(UInt64(frame.count) | (padding == 0 ? 0 : UInt64(0x80 | padding) << 56))
            bytes += frame + [UInt8](repeating: 0, count: padding)
        }
        return bytes + [UInt8](repeating: 0, count: 64)
    }

    private func read(_ bytes: [UInt8]) throws -> RestoredLog { try bytes.withUnsafeBytes { try RestoredLog($0) } }

    @Test func theFoundersAreReadInTheOrderOfTheirIDs() throws {
        let log = try read(file(restored))
        #expect(log.member.rawValue == .max && log.founders.map(\.name) == ["m2", "m1"])
        #expect(try read(file(restored + [(3, message([2, 5, 2]))])) == log)
    }

    @Test func anythingAfterTheRestoreShowsThatEtcdHasRun() {
        let logs = [
            file(restored + [(2, message([0, 2, 3]))]), file(restored + [(5, message([90, 3]))]),
            file(restored) + [1], file(restored.dropLast() + [(2, message([0, 2, 3]))]),
        ]
        for log in logs { #expect(throws: RestoredLog.Refusal.etcdHasRun) { try read(log) } }
        #expect(throws: RestoredLog.Refusal.unfinished) { try read(file(restored.dropLast())) }
    }

    @Test func changedBytesAreRefusedOrChangeNothing() throws {
        var random = SplitMix64(seed: 1)
        let whole = file(restored)
        let expected = try read(whole)
        for _ in 0..<3000 {
            var bytes = Array(whole.prefix(Int.random(in: 1...2 * whole.count, using: &random)))
            bytes[Int.random(in: bytes.indices, using: &random)] = .random(in: 0...255, using: &random)
            if let log = try? read(bytes) { #expect(log == expected) }
            // With right checksums the change reaches the records' readers, which must not trap.
            var records = restored
            let place = Int.random(in: 1..<records.count, using: &random)
            records[place].data[Int.random(in: records[place].data.indices, using: &random)] = .random(
                in: 0...255, using: &random)
            _ = try? read(file(records))
        }
    }
}
