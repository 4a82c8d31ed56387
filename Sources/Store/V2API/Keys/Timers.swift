/// The nodes that have a TTL, by the time at which they are due. Times are milliseconds of a monotonic clock, from 0.
struct Timers {
    struct Timer: Equatable {
        let key: [UInt8]
        /// The node without its value.
        let node: Node
        let dueMilliseconds: Int64

        fileprivate var slot: Int64 { (dueMilliseconds + slotMilliseconds - 1) / slotMilliseconds }
    }

    /// A node is due up to this much late, and never early.
    static let slotMilliseconds: Int64 = 250

    private var timers: [[UInt8]: (timer: Timer, slot: Int64)] = [:]
    private var slots: [Int64: Set<[UInt8]>] = [:]
    /// All earlier slots are empty.
    private var nextSlot: Int64 = 0

    var count: Int { timers.count }

    /// Starts a node's timer, in place of the one that its key had.
    mutating func start(_ timer: Timer) {
        stop(timer.key)
        let slot = max(timer.slot, nextSlot)
        timers[timer.key] = (timer, slot)
        slots[slot, default: []].insert(timer.key)
    }

    mutating func stop(_ key: [UInt8]) {
        guard let slot = timers.removeValue(forKey: key)?.slot else { return }
        slots[slot]?.remove(key)
        if slots[slot]?.isEmpty == true { slots[slot] = nil }
    }

    /// Returns timers that are due, earlier slots first. They stay due until they are stopped.
    mutating func due(at now: Int64, limit: Int) -> [Timer] {
        while nextSlot * Self.slotMilliseconds <= now {
            if let keys = slots[nextSlot] { return keys.prefix(limit).compactMap { timers[$0]?.timer } }
            nextSlot += 1
        }
        return []
    }

    /// Stops a timer, unless its node was written again meanwhile.
    mutating func finish(_ timer: Timer) {
        if timers[timer.key]?.timer.node.modifiedIndex == timer.node.modifiedIndex { stop(timer.key) }
    }
}
