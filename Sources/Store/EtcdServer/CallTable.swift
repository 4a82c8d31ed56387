/// A map from the ids of one event loop's calls.
///
/// Ids count up and most calls end soon, so an id's last bits nearly always name a free slot. That spares a call the two
/// hashes of a dictionary.
struct CallTable<Value> {
    static var slotCount: Int { 512 }

    private var slots = [(key: CallID, value: Value)?](repeating: nil, count: slotCount)
    /// The calls whose slot was taken.
    private var overflow: [CallID: Value] = [:]
    private var count = 0

    var isEmpty: Bool { count == 0 }

    /// Adds a call whose id is not in the table.
    mutating func insert(_ value: consuming Value, for id: CallID) {
        count += 1
        if slots[slot(of: id)] == nil { slots[slot(of: id)] = (id, value) } else { overflow[id] = value }
    }

    mutating func remove(_ id: CallID) -> Value? {
        let value =
            slots[slot(of: id)]?.key == id ? slots[slot(of: id)].take()?.value : overflow.removeValue(forKey: id)
        if value != nil { count -= 1 }
        return value
    }

    /// The matching calls, in no order.
    func entries(where matches: (Value) -> Bool) -> [(key: CallID, value: Value)] {
        if isEmpty { return [] }
        var found: [(key: CallID, value: Value)] = overflow.filter { matches($0.value) }
        for case let entry? in slots where matches(entry.value) { found.append(entry) }
        return found
    }

    private func slot(of id: CallID) -> Int { Int(id.rawValue % UInt64(Self.slotCount)) }
}
