/// Writes a protobuf message. OTLP needs so few fields that generated code would cost more than it saves.
struct ProtobufWriter {
    private(set) var bytes: [UInt8] = []

    mutating func varint(_ field: UInt64, _ value: UInt64) {
        append(varint: field << 3)
        append(varint: value)
    }

    mutating func fixed64(_ field: UInt64, _ value: UInt64) {
        append(varint: field << 3 | 1)
        withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
    }

    mutating func text(_ field: UInt64, _ value: String) { delimited(field, value.utf8) }

    mutating func message(_ field: UInt64, _ fill: (inout ProtobufWriter) -> Void) {
        var inner = ProtobufWriter()
        fill(&inner)
        delimited(field, inner.bytes)
    }

    private mutating func delimited(_ field: UInt64, _ value: some Collection<UInt8>) {
        append(varint: field << 3 | 2)
        append(varint: UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    private mutating func append(varint: UInt64) {
        var rest = varint
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(rest))
    }
}

/// The top-level fields of a protobuf message, by their numbers.
struct ProtobufFields {
    private(set) var varints: [UInt64: UInt64] = [:]
    private(set) var delimited: [UInt64: ArraySlice<UInt8>] = [:]

    /// Returns nil if the bytes are no message.
    init?(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        while !rest.isEmpty {
            guard let tag = Self.readVarint(&rest) else { return nil }
            switch tag & 7 {
            case 0:
                guard let value = Self.readVarint(&rest) else { return nil }
                varints[tag >> 3] = value
            case 1 where rest.count >= 8: rest = rest.dropFirst(8)
            case 5 where rest.count >= 4: rest = rest.dropFirst(4)
            case 2:
                guard let length = Self.readVarint(&rest), length <= UInt64(rest.count) else { return nil }
                delimited[tag >> 3] = rest.prefix(Int(length))
                rest = rest.dropFirst(Int(length))
            default: return nil
            }
        }
    }

    private static func readVarint(_ rest: inout ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}
