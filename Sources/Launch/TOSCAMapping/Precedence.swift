/// Says which named things come before which.
struct Precedence {
    private(set) var earlier: [String: Set<String>] = [:]

    mutating func put(_ first: String, before second: String) { earlier[second, default: []].insert(first) }

    /// Adds the pair unless it closes a circle, and returns whether it did.
    mutating func tryToPut(_ first: String, before second: String) -> Bool {
        guard !needs(first, second) else { return false }
        put(first, before: second)
        return true
    }

    /// Whether `other` is `name`, or comes before it.
    func needs(_ name: String, _ other: String) -> Bool {
        var (seen, waiting): (Set<String>, [String]) = ([], [name])
        while let next = waiting.popLast() {
            if next == other { return true }
            if seen.insert(next).inserted { waiting += earlier[next] ?? [] }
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
