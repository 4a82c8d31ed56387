import ByteCoding

/// Writes a bbolt file from front to back: each node as soon as it is full, and so children before their parent.
///
/// The first pages name the root and the size, which are known only at the end. So the same content is built twice:
/// once to learn the ``BoltMeta``, and once with it. Buckets, and the keys in each, must come in ascending order.
package struct BoltBuilder {
    private typealias Child = (firstKey: [UInt8], page: UInt64)

    private static let pageBytes = 4096
    private static let freeListPage: UInt64 = 2
    /// So many of etcd's revision keys fit one page, with space to spare.
    private static let childrenPerBranch = 100

    private var output: [UInt8] = []
    private var nextPage: UInt64 = 0
    private var buckets: [(name: [UInt8], root: UInt64)] = []
    private var leafElements: [(isBucket: Bool, keyBytes: Int, valueBytes: Int)] = []
    private var leafData: [UInt8] = []
    /// The nodes that have no parent yet, by their height.
    private var levels: [[Child]] = []

    /// - Parameter meta: the result of ``finish()`` for the same content. Without it the output is no valid file.
    package init(meta: BoltMeta?) {
        for transaction: UInt64 in 0...1 {
            var meta = meta
            meta?.transaction = transaction
            writeNode(.meta, elements: [], data: meta?.encoded ?? [])
        }
        writeNode(.freeList, elements: [], data: [])
    }

    /// The number of finished bytes that wait for ``removeOutput()``.
    package var outputBytes: Int { output.count }

    /// Returns the next bytes of the file.
    package mutating func removeOutput() -> [UInt8] { exchange(&output, with: []) }

    /// Adds a pair to the bucket that the next ``endBucket(named:)`` names.
    package mutating func add(_ key: [UInt8], _ value: UnsafeRawBufferPointer) { add(key, value, isBucket: false) }

    /// The same for a value in an array.
    package mutating func add(_ key: [UInt8], _ value: [UInt8]) { value.withUnsafeBytes { add(key, $0) } }

    /// Makes a bucket of the pairs since the last one.
    package mutating func endBucket(named name: String) { buckets.append((Array(name.utf8), endTree())) }

    /// Writes the tree of the buckets, which ends the file.
    package mutating func finish() -> BoltMeta {
        for (name, root) in buckets {
            [root.littleEndian, 0].withUnsafeBytes { add(name, $0, isBucket: true) }
        }
        let root = endTree()
        return BoltMeta(
            pageBytes: Self.pageBytes, root: root, freeList: Self.freeListPage, pageCount: nextPage, transaction: 1)
    }

    private mutating func add(_ key: [UInt8], _ value: UnsafeRawBufferPointer, isBucket: Bool) {
        let used = Page.headerBytes + leafElements.count * Page.elementBytes + leafData.count
        let free = Self.padding(after: used)
        // A leaf grows by further pages until it wastes little. Values of half a page would otherwise double the file.
        if Page.elementBytes + key.count + value.count > free, free <= used / 8 { writeLeaf() }
        leafElements.append((isBucket, key.count, value.count))
        leafData.append(contentsOf: key)
        leafData.append(contentsOf: value)
    }

    /// Returns the root's page.
    private mutating func endTree() -> UInt64 {
        writeLeaf()
        var height = 0
        while height < levels.count - 1 || levels[height].count > 1 {
            writeBranch(over: levels[height].count, at: height)
            height += 1
        }
        return exchange(&levels, with: [])[height][0].page
    }

    private mutating func writeLeaf() {
        var elements: [UInt8] = []
        var distance = leafElements.count * Page.elementBytes
        for element in leafElements {
            elements.appendLittleEndian(UInt32(element.isBucket ? 1 : 0))
            elements.appendLittleEndian(UInt32(distance))
            elements.appendLittleEndian(UInt32(element.keyBytes))
            elements.appendLittleEndian(UInt32(element.valueBytes))
            distance += element.keyBytes + element.valueBytes - Page.elementBytes
        }
        let firstKey = Array(leafData.prefix(leafElements.first?.keyBytes ?? 0))
        addChild((firstKey, writeNode(.leaf, elements: elements, data: leafData)), at: 0)
        leafElements.removeAll(keepingCapacity: true)
        leafData.removeAll(keepingCapacity: true)
    }

    private mutating func addChild(_ child: Child, at height: Int) {
        if height == levels.count { levels.append([]) }
        levels[height].append(child)
        // Two children stay for the next branch, because bbolt panics when it rebalances the only child of a branch.
        if levels[height].count == Self.childrenPerBranch + 2 { writeBranch(over: Self.childrenPerBranch, at: height) }
    }

    private mutating func writeBranch(over count: Int, at height: Int) {
        precondition(count >= 2, "a branch has at least two children")
        let children = Array(levels[height].prefix(count))
        levels[height].removeFirst(count)
        var elements: [UInt8] = []
        var keys: [UInt8] = []
        for child in children {
            elements.appendLittleEndian(UInt32(count * Page.elementBytes - elements.count + keys.count))
            elements.appendLittleEndian(UInt32(child.firstKey.count))
            elements.appendLittleEndian(child.page)
            keys += child.firstKey
        }
        addChild((children[0].firstKey, writeNode(.branch, elements: elements, data: keys)), at: height + 1)
    }

    /// Returns the node's first page.
    @discardableResult
    private mutating func writeNode(_ kind: Page, elements: [UInt8], data: [UInt8]) -> UInt64 {
        let used = Page.headerBytes + elements.count + data.count
        let padding = Self.padding(after: used)
        let pages = (used + padding) / Self.pageBytes
        output.appendLittleEndian(nextPage)
        output.appendLittleEndian(kind.rawValue)
        output.appendLittleEndian(UInt16(elements.count / Page.elementBytes))
        output.appendLittleEndian(UInt32(pages - 1))
        output += elements
        output += data
        output += [UInt8](repeating: 0, count: padding)
        defer { nextPage += UInt64(pages) }
        return nextPage
    }

    private static func padding(after bytes: Int) -> Int { (pageBytes - bytes % pageBytes) % pageBytes }
}
