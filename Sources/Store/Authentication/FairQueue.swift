/// A bounded queue whose sources take turns, so that one source with many items delays another by one item at most.
struct FairQueue<Item> {
    private let capacity: Int
    private var lanes: [String: [Item]] = [:]
    /// The sources that have items, in the order of their turns.
    private var turns: [String] = []
    private(set) var count = 0

    init(capacity: Int) { self.capacity = capacity }

    /// Adds an item. A full queue drops the newest item of the source that has most.
    /// - Returns: the dropped item, which may be the new one.
    mutating func add(_ item: Item, from source: String) -> Item? {
        var dropped: Item?
        if count >= capacity {
            guard let (largest, length) = lanes.lazy.map({ ($0.key, $0.value.count) }).max(by: { $0.1 < $1.1 }),
                length > (lanes[source]?.count ?? 0) + 1
            else { return item }
            dropped = lanes[largest]?.removeLast()
            count -= 1
        }
        if lanes[source] == nil { turns.append(source) }
        lanes[source, default: []].append(item)
        count += 1
        return dropped
    }

    /// Removes the oldest item of the source whose turn it is.
    mutating func next() -> Item? {
        guard !turns.isEmpty else { return nil }
        let source = turns.removeFirst()
        let item = lanes[source]?.removeFirst()
        count -= 1
        if lanes[source]?.isEmpty == true { lanes[source] = nil } else { turns.append(source) }
        return item
    }

    /// Removes a source's first matching item, if it has one.
    mutating func remove(from source: String, where matches: (Item) -> Bool) {
        guard let index = lanes[source]?.firstIndex(where: matches) else { return }
        lanes[source]?.remove(at: index)
        count -= 1
        guard lanes[source]?.isEmpty == true else { return }
        lanes[source] = nil
        turns.removeAll { $0 == source }
    }
}
