import LaunchModel

extension Placement {
    /// Why no node takes an instance.
    public struct Refusal: Error, Sendable, Hashable, CustomStringConvertible {
        /// One sentence that counts the nodes by their obstacles and says what to do.
        public var description: String
        /// Each node's obstacle, such as `is lost`, by the node's name.
        public var nodes: [String: String] = [:]

        /// - Parameter isPinned: only one node was considered, so another node would not help.
        init(_ instance: InstanceID, _ obstacles: [(node: String, obstacle: Obstacle)], isPinned: Bool) {
            var advice = isPinned ? [] : ["add a node"]
            for (node, obstacle) in obstacles {
                let wording = obstacle.wording
                nodes[node] = wording.one
                if let text = wording.advice, !advice.contains(text) { advice.append(text) }
            }
            let steps = [advice.dropLast().joined(separator: ", "), advice.last ?? ""].filter { !$0.isEmpty }
            let next = steps.isEmpty ? "" : "; " + steps.joined(separator: " or ")
            if isPinned, let (node, obstacle) = obstacles.first {
                description = "\(instance) must be on \(node), which \(obstacle.wording.one)\(next)"
            } else if obstacles.isEmpty {
                description = "no node can take \(instance): there is no node yet; start gulpd with --agent on one"
            } else {
                let all = obstacles.count == 1 ? "of 1 node" : "of \(obstacles.count) nodes"
                description = "no node can take \(instance): \(all) \(Self.count(obstacles.map(\.obstacle)))\(next)"
            }
        }

        /// Returns a phrase for each kind of obstacle, with the number of nodes that it concerns. Nodes that lack room
        /// are described by the one with the most.
        private static func count(_ obstacles: [Obstacle]) -> String {
            let groups = Dictionary(grouping: obstacles) { $0.room == nil ? $0.wording.many : "\($0.wording.order)" }
            let counted: [(wording: Obstacle.Wording, count: Int)] = groups.values.compactMap { group in
                group.max { ($0.room ?? (0, 0)) < ($1.room ?? (0, 0)) }.map { ($0.wording, group.count) }
            }
            return counted.sorted { ($0.wording.order, $0.wording.many) < ($1.wording.order, $1.wording.many) }
                .map { "\($0.count) \($0.count == 1 ? $0.wording.one : $0.wording.many)" }.joined(separator: ", ")
        }
    }
}
