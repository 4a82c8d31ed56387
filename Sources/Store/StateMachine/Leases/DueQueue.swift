/// A binary heap of things to look at when their time comes, equal times by id.
struct DueQueue: Sendable {
    struct Item: Sendable {
        var time: Int64
        var id: Int64
    }
    private var heap: [Item] = []

    var first: Item? { heap.first }

    private func precedes(_ a: Int, _ b: Int) -> Bool {
        heap[a].time != heap[b].time ? heap[a].time < heap[b].time : heap[a].id < heap[b].id
    }

    mutating func insert(_ item: Item) {
        heap.append(item)
        var index = heap.count - 1
        while index > 0, precedes(index, (index - 1) / 2) {
            heap.swapAt(index, (index - 1) / 2)
            index = (index - 1) / 2
        }
    }

    /// Takes the earliest item if its time is at most `now`.
    mutating func next(through now: Int64) -> Item? {
        guard let first = heap.first, first.time <= now else { return nil }
        heap.swapAt(0, heap.count - 1)
        heap.removeLast()
        var index = 0
        while true {
            var least = index
            for child in [2 * index + 1, 2 * index + 2] where child < heap.count && precedes(child, least) {
                least = child
            }
            if least == index { return first }
            heap.swapAt(index, least)
            index = least
        }
    }
}
