/// A few integers that are gathered on the stack, because each append to an array costs more than writing them all.
public struct PackedFields {
    /// The most bytes that the fields may take together.
    @inlinable public static var capacity: Int { 48 }

    @usableFromInline let memory: UnsafeMutableRawBufferPointer
    @usableFromInline var count: Int

    @inlinable init(_ memory: UnsafeMutableRawBufferPointer) {
        self.memory = memory
        count = 0
    }

    /// Adds an integer with its lowest byte first.
    @inlinable @inline(__always)
    public mutating func littleEndian<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value) {
        precondition(count + MemoryLayout<Value>.size <= Self.capacity, "too many fields are packed together")
        memory.storeBytes(of: value.littleEndian, toByteOffset: count, as: Value.self)
        count += MemoryLayout<Value>.size
    }
}

extension [UInt8] {
    /// Appends the fields that `write` adds, in one step.
    @inlinable @inline(__always)
    public mutating func appendPacked(_ write: (inout PackedFields) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: PackedFields.capacity, alignment: 8) { memory in
            var fields = PackedFields(memory)
            write(&fields)
            append(contentsOf: UnsafeRawBufferPointer(start: memory.baseAddress, count: fields.count))
        }
    }
}
