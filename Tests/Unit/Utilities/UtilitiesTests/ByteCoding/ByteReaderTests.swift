import ByteCoding
import Testing

@Suite struct ByteReaderTests {
    private func read<Value>(_ bytes: [UInt8], _ body: (inout ByteReader) -> Value) -> Value {
        bytes.withUnsafeBytes {
            var reader = ByteReader($0)
            return body(&reader)
        }
    }

    @Test func packedFieldsFollowEachOtherWithoutPadding() {
        var bytes: [UInt8] = [7]
        bytes.appendPacked { fields in
            fields.littleEndian(UInt8(1))
            fields.littleEndian(UInt64(0x0302))
            fields.littleEndian(Int16(-2))
        }
        #expect(bytes == [7, 1, 2, 3, 0, 0, 0, 0, 0, 0, 0xfe, 0xff])
    }

    @Test func valuesAreReadAsTheyWereWritten() {
        var bytes: [UInt8] = [7]
        bytes.appendLittleEndian(UInt16(0x0102))
        bytes.appendBigEndian(Int32(-2))
        bytes.appendVarint(300)
        bytes.appendPrefixed([8, 9])
        #expect(bytes == [7, 2, 1, 0xff, 0xff, 0xff, 0xfe, 0xac, 2, 2, 8, 9])
        read(bytes + [5]) { reader in
            #expect(reader.byte() == 7)
            #expect(reader.littleEndian(UInt16.self) == 0x0102)
            #expect(reader.bigEndian(Int32.self) == -2)
            #expect(reader.varint() == 300)
            #expect(reader.prefixedSlice().map(Array.init) == [8, 9])
            #expect(Array(reader.rest()) == [5])
            #expect(reader.isAtEnd)
        }
    }

    @Test func varintsOfEveryLengthComeBack() {
        for shift in 0...64 {
            let value = UInt64.max >> shift
            var bytes: [UInt8] = []
            bytes.appendVarint(value)
            #expect(bytes.count == Varint.byteCount(of: value))
            #expect(read(bytes) { $0.varint() } == value)
            #expect(read(bytes.dropLast()) { $0.varint() } == nil)
        }
    }

    @Test func missingBytesGiveNil() {
        let nine = [UInt8](repeating: 0xff, count: 9)
        #expect(read([]) { $0.byte() } == nil)
        #expect(read([1, 2, 3]) { $0.littleEndian(UInt32.self) } == nil)
        #expect(read([1]) { $0.slice(-1)?.count } == nil)
        #expect(read([2, 1]) { $0.prefixedSlice()?.count } == nil)
        #expect(read(nine + [1]) { $0.prefixedSlice()?.count } == nil)
        #expect(read(nine + [0x80, 0]) { $0.varint() } == nil)
    }
}
