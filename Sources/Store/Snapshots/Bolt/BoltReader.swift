import ByteCoding

/// Walks an untrusted bbolt file. For any content, a walk reads no more pages than the file has.
package final class BoltReader {
    /// Returns exactly the bytes of a range, which lies inside the file.
    package typealias Read = (Range<Int>) throws -> [UInt8]

    /// A node is read whole, so this bounds the memory. bbolt puts at most four large values in one.
    private static let largestNodeBytes = 256 << 20
    private static let greatestDepth = 64

    private let read: Read
    private let meta: BoltMeta
    private var pagesLeft: UInt64 = 0

    /// The size of all pages. The file may be longer.
    package var usedBytes: Int { meta.fileBytes }

    /// Reads the meta pages. bbolt makes do with one of them; here both must be whole, because the other may describe
    /// an older state.
    /// - Throws: ``BoltError``, and the errors of `read`.
    package init(fileBytes: Int, read: @escaping Read) throws {
        func meta(at offset: Int) throws -> BoltMeta? {
            let start = offset + Page.headerBytes
            guard start + BoltMeta.encodedBytes <= fileBytes else { return nil }
            return try read(start..<start + BoltMeta.encodedBytes).withUnsafeBytes(BoltMeta.decode)
        }
        guard let first = try meta(at: 0) else {
            throw BoltError.foreign(fileBytes == 0 ? "it is empty" : "it does not begin as a bbolt file does")
        }
        guard first.fileBytes <= fileBytes else { throw BoltError.cut(expectedBytes: first.fileBytes) }
        guard let second = try meta(at: first.pageBytes), second.pageBytes == first.pageBytes else {
            throw BoltError.damaged("page 1 is no meta page")
        }
        guard second.fileBytes <= fileBytes else { throw BoltError.cut(expectedBytes: second.fileBytes) }
        self.meta = second.transaction > first.transaction ? second : first
        self.read = read
    }

    /// Calls `bucket` with each bucket's name and then `pair` with its keys and values, all in ascending order. The
    /// bytes are borrowed for the call.
    package func walk(
        bucket: (_ name: UnsafeRawBufferPointer) throws -> Void,
        pair: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws -> Void
    ) throws {
        pagesLeft = meta.pageCount
        var lastName: [UInt8] = []
        try walk(page: meta.root, depth: 0) { entry in
            try Self.advance(&lastName, to: entry.key)
            try bucket(entry.key)
            var lastKey: [UInt8] = []
            try walk(bucket: entry) { entry in
                guard !entry.isBucket else { throw BoltError.foreign("it has a bucket inside a bucket") }
                try Self.advance(&lastKey, to: entry.key)
                try pair(entry.key, entry.value)
            }
        }
    }

    private static func advance(_ last: inout [UInt8], to key: UnsafeRawBufferPointer) throws {
        guard last.lexicographicallyPrecedes(key) else { throw BoltError.damaged("its keys are out of order") }
        last.removeAll(keepingCapacity: true)
        last.append(contentsOf: key)
    }

    private func walk(bucket: BoltNode.Pair, _ body: (BoltNode.Pair) throws -> Void) throws {
        var reader = ByteReader(bucket.value)
        guard bucket.isBucket, let root: UInt64 = reader.littleEndian(), reader.slice(8) != nil else {
            throw BoltError.damaged("its list of buckets is malformed")
        }
        guard root == 0 else { return try walk(page: root, depth: 0, body) }
        guard let leaf = BoltNode(reader.rest()), leaf.children.isEmpty else {
            throw BoltError.damaged("an inline bucket is malformed")
        }
        try leaf.pairs.forEach(body)
    }

    private func walk(page: UInt64, depth: Int, _ body: (BoltNode.Pair) throws -> Void) throws {
        guard depth < Self.greatestDepth else { throw BoltError.damaged("page \(page) is too deep in its tree") }
        let children = try readNode(at: page).withUnsafeBytes { bytes in
            guard let node = BoltNode(bytes) else { throw BoltError.damaged("page \(page) is malformed") }
            try node.pairs.forEach(body)
            return node.children
        }
        for child in children { try walk(page: child, depth: depth + 1, body) }
    }

    private func readNode(at page: UInt64) throws -> [UInt8] {
        guard page < meta.pageCount else { throw BoltError.damaged("it refers to page \(page) of \(meta.pageCount)") }
        let start = Int(page) * meta.pageBytes
        let first = try read(start..<start + meta.pageBytes)
        let pages = try first.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard reader.littleEndian() == page, reader.slice(4) != nil, let further: UInt32 = reader.littleEndian(),
                page + UInt64(further) < meta.pageCount
            else { throw BoltError.damaged("page \(page) has a wrong header") }
            return UInt64(further) + 1
        }
        guard pages <= pagesLeft else { throw BoltError.damaged("it uses pages twice") }
        pagesLeft -= pages
        let size = Int(pages) * meta.pageBytes
        guard size <= Self.largestNodeBytes else {
            throw BoltError.damaged("page \(page) claims \(size) bytes, and the limit is \(Self.largestNodeBytes)")
        }
        return pages == 1 ? first : try read(start..<start + size)
    }
}
