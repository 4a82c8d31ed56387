import ByteCoding

/// The elements of a branch or a leaf, checked against the node's bounds. It borrows the node's bytes.
struct BoltNode {
    typealias Pair = (key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, isBucket: Bool)

    /// Empty for a leaf.
    private(set) var children: [UInt64] = []
    /// Empty for a branch.
    private(set) var pairs: [Pair] = []

    /// Returns nil if the bytes are no node.
    init?(_ bytes: UnsafeRawBufferPointer) {
        var data = ByteReader(bytes)
        guard data.slice(8) != nil, let kind = data.littleEndian(UInt16.self).flatMap(Page.init),
            let count: UInt16 = data.littleEndian(), data.slice(4) != nil,
            kind == .leaf || kind == .branch && count > 0, let table = data.slice(Int(count) * Page.elementBytes)
        else { return nil }
        var elements = ByteReader(table)
        while !elements.isAtEnd {
            let start = Page.headerBytes + elements.offset
            let flags: UInt32? = kind == .leaf ? elements.littleEndian() : 0
            // bbolt leaves no gaps, so a wrong count or length shows as a key that is not where the last value ends.
            guard let distance: UInt32 = elements.littleEndian(), start + Int(distance) == data.offset,
                let keyBytes: UInt32 = elements.littleEndian(), let key = data.slice(Int(keyBytes))
            else { return nil }
            if kind == .leaf {
                guard let flags, flags <= 1, let valueBytes: UInt32 = elements.littleEndian(),
                    let value = data.slice(Int(valueBytes))
                else { return nil }
                pairs.append((key, value, flags == 1))
            } else {
                guard let child: UInt64 = elements.littleEndian() else { return nil }
                children.append(child)
            }
        }
    }
}
