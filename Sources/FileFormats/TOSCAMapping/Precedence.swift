/// Says which named things come before which.
struct Precedence {
    private(set) var earlier: [String: Set<String>] = [:]
    /// Nothing comes before a name of a lower rank. Names share a rank only if they may be on one cycle.
    private var ranks: [String: Int] = [:]

    mutating func put(_ first: String, before second: String) { earlier[second, default: []].insert(first) }

    /// Ranks the names, so that ``needs(_:_:)`` seldom has to search. From now on only pairs may be added that follow
    /// from the present ones and `planned`.
    mutating func rank(planned: [(first: String, second: String)] = []) {
        var (whole, later) = (self, [String: [String]]())
        for (first, second) in planned { whole.put(first, before: second) }
        for (second, firsts) in whole.earlier {
            for first in firsts { later[first, default: []].append(second) }
        }
        // This is Kosaraju's search for strongly connected components.
        ranks = [:]
        for (rank, name) in whole.sorted(Array(whole.earlier.keys)).enumerated().reversed() {
            var waiting = [name]
            while let next = waiting.popLast() {
                guard ranks[next] == nil else { continue }
                ranks[next] = rank
                waiting += later[next] ?? []
            }
        }
    }

    /// Adds the pair unless it closes a circle, and returns whether it did.
    mutating func tryToPut(_ first: String, before second: String) -> Bool {
        guard !needs(first, second) else { return false }
        put(first, before: second)
        return true
    }

    /// Whether `other` is `name`, or comes before it.
    func needs(_ name: String, _ other: String) -> Bool {
        var (seen, waiting): (Set<String>, [String]) = ([], [name])
        let lowest = ranks[other] ?? .min
        while let next = waiting.popLast() {
            if next == other || earlier[next]?.contains(other) == true { return true }
            if ranks[next] ?? .max >= lowest, seen.insert(next).inserted { waiting += earlier[next] ?? [] }
        }
        return false
    }

    /// Keeps the order of the names, but moves in front of each one all that it needs.
    func sorted(_ names: [String]) -> [String] {
        let rank = Dictionary(zip(names, 0...)) { first, _ in first }
        var (seen, result): (Set<String>, [String]) = ([], [])
        var waiting = names.reversed().map { (name: $0, isDue: false) }
        while let (name, isDue) = waiting.popLast() {
            if isDue {
                result.append(name)
            } else if seen.insert(name).inserted {
                waiting.append((name, true))
                waiting += (earlier[name] ?? []).sorted { rank[$0] ?? 0 > rank[$1] ?? 0 }.map { ($0, false) }
            }
        }
        return result
    }
}
