import LaunchModel

extension Placement {
    /// Why no node takes an instance.
    public struct Refusal: Error, Sendable, Hashable, CustomStringConvertible {
        /// Counts the nodes by their obstacles.
        public let cause: Cause
        private let found: [String: Obstacle]

        /// Each node's obstacle, by the node's name.
        public var obstacles: [String: Cause] { found.mapValues(\.cause) }

        public var description: String { cause.sentence }

        /// The most kinds of obstacles that a cause lists.
        private static let listed = 16

        /// - Parameter isPinned: only one node was considered, so another node would not help.
        init(_ instance: InstanceID, _ found: [(node: String, obstacle: Obstacle)], isPinned: Bool) {
            self.found = Dictionary(found) { first, _ in first }
            if isPinned, let (node, obstacle) = found.first {
                cause = Cause.pinnedNodeUnfit(instance: instance, node: node, because: obstacle.cause)
            } else {
                let groups = found.isEmpty ? [Cause.noNodes] : Self.grouped(found.map(\.obstacle))
                cause = Cause.noNodeFits(instance: instance, total: found.count, because: groups)
            }
        }

        /// Makes a refusal that holds for every node.
        package init(_ cause: Cause) {
            self.cause = cause
            found = [:]
        }

        /// Returns one cause for equal obstacles, with the number of nodes. Nodes that lack capacity are described by
        /// the one with the most.
        private static func grouped(_ obstacles: [Obstacle]) -> [Cause] {
            var counts: [Obstacle: Int] = [:]
            for obstacle in obstacles { counts[obstacle, default: 0] += 1 }
            let groups = Dictionary(grouping: counts) { obstacle, _ in
                var shared = obstacle.cause
                (shared.free, shared.capacity, shared.holder) = (nil, nil, nil)
                return shared
            }
            let counted: [Cause] = groups.values.compactMap { group in
                var largest = group.map(\.key.cause).max {
                    ($0.free ?? 0, $0.capacity ?? 0) < ($1.free ?? 0, $1.capacity ?? 0)
                }
                let count = group.reduce(0) { $0 + $1.value }
                largest?.count = count
                if count > 1 { largest?.holder = nil }
                return largest
            }
            return Array(counted.sorted { order(of: $0) < order(of: $1) }.prefix(listed))
        }

        private static let positions = Dictionary(uniqueKeysWithValues: zip(Cause.Kind.allCases, 0...))

        private static func order(of obstacle: Cause) -> (Int, String, String, Int) {
            (positions[obstacle.kind] ?? 0, obstacle.policy ?? "", obstacle.detail ?? "", obstacle.port ?? 0)
        }
    }
}
