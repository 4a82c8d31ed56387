import LaunchModel

extension Placement {
    /// The nodes in the order of their names.
    ///
    /// Each round of planning changes its own copy of the placement. So the nodes are stored in pages, and a change
    /// copies one page. A node keeps its slot in them while other nodes come and go.
    public struct NodeTable: RandomAccessCollection, Sendable {
        /// The figures by which nodes are ranked last. They hold no references, so a scan of all nodes is quick.
        struct Load: Sendable {
            let used: Resources
            let capacity: Resources
            let instances: Int
            /// Whether the node is alive and not draining.
            let isOpen: Bool

            init(_ node: Node) {
                used = node.used
                capacity = node.record?.capacity ?? Resources()
                instances = node.instances
                isOpen = node.isOpen
            }

            /// Returns the larger of the used shares of CPU and memory, with these resources added.
            func share(adding more: Resources) -> Double {
                func share(_ used: Int64, _ more: Int64, _ all: Int64) -> Double {
                    all > 0 ? (Double(used) + Double(more)) / Double(all) : 0
                }
                return Swift.max(
                    share(used.millicores, more.millicores, capacity.millicores),
                    share(used.memoryBytes, more.memoryBytes, capacity.memoryBytes))
            }
        }

        private static let pageSize = 32

        private var pages: [[Node]] = []
        private var freeSlots: [Int] = []
        /// The slots of the nodes, in the order of their names.
        private(set) var order: [Int] = []
        /// By the node's name.
        private(set) var slots: [String: Int] = [:]
        /// By slot.
        private(set) var loads: [Load] = []
        /// The number of open nodes in each place, by what a rule can go by: `node`, `zone` or `label:NAME`.
        private(set) var places: [String: [String: Int]] = [:]

        public var startIndex: Int { 0 }
        public var endIndex: Int { order.count }
        public subscript(position: Int) -> Node { self[slot: order[position]] }

        subscript(slot slot: Int) -> Node { pages[slot / Self.pageSize][slot % Self.pageSize] }
        subscript(named name: String) -> Node? { slots[name].map { self[slot: $0] } }

        /// Changes what occupies a node.
        mutating func change(slot: Int, _ change: (inout Node) -> Void) {
            change(&pages[slot / Self.pageSize][slot % Self.pageSize])
            loads[slot] = Load(self[slot: slot])
        }

        /// Adds a node at a position in the order.
        mutating func insert(_ node: Node, at position: Int) {
            let slot = freeSlots.popLast() ?? loads.count
            if slot < loads.count {
                change(slot: slot) { $0 = node }
            } else {
                if slot % Self.pageSize == 0 { pages.append([]) }
                pages[slot / Self.pageSize].append(node)
                loads.append(Load(node))
            }
            order.insert(slot, at: position)
            slots[node.name] = slot
            countPlaces(of: node, by: 1)
        }

        mutating func remove(_ name: String) {
            guard let slot = slots.removeValue(forKey: name) else { return }
            order.remove(at: position(of: name))
            countPlaces(of: self[slot: slot], by: -1)
            freeSlots.append(slot)
        }

        /// Returns the position that a name has, or would have.
        func position(of name: String) -> Int {
            var (low, high) = (0, order.count)
            while low < high {
                let middle = (low + high) / 2
                if self[middle].name < name { low = middle + 1 } else { high = middle }
            }
            return low
        }

        private mutating func countPlaces(of node: Node, by sign: Int) {
            guard node.isOpen, let record = node.record else { return }
            var own = [("node", record.name)] + record.labels.map { ("label:\($0.key)", $0.value) }
            if let zone = record.zone { own.append(("zone", zone)) }
            for (kind, location) in own {
                places[kind, default: [:]].count(location, sign)
                if places[kind]?.isEmpty == true { places[kind] = nil }
            }
        }
    }
}
