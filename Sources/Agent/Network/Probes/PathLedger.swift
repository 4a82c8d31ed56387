import LaunchModel

/// Chooses the network paths of each round, and turns single results into verdicts that do not flap.
struct PathLedger {
    /// A round tests at most this many paths. The others take turns.
    static let mostPerRound = 64
    private static let failuresUntilBroken = 3
    private static let successesUntilFine = 2

    private var verdicts: [NetworkPath: PathResult] = [:]
    /// The number of results in a row that contradict a path's verdict.
    private var streaks: [NetworkPath: Int] = [:]
    private var order: [NetworkPath] = []
    private var round = 0

    /// Whether a verdict is about to change.
    var isUnsettled: Bool { !streaks.isEmpty }

    /// The broken paths. An instance that does not listen comes last, so it cannot hide a fault of the machine.
    var broken: [PathResult] {
        let all = order.compactMap { verdicts[$0] }
        let ranked = all.filter { !$0.isRefusal } + all.filter(\.isRefusal)
        return Array(ranked.prefix(PathReport.longestList))
    }

    /// Whether a path of this kind is broken, or has just failed.
    func watches(_ hop: NetworkPath.Hop) -> Bool {
        verdicts.keys.contains { $0.hop == hop } || streaks.keys.contains { $0.hop == hop }
    }

    /// Returns the paths of the next round. Those of the node itself and those in doubt share half of it.
    ///
    /// - Parameter failing: the instances at which HAProxy has just counted errors.
    mutating func choose(among paths: [NetworkPath], preferring failing: Set<InstanceID>) -> Set<NetworkPath> {
        round += 1
        let urgent = paths.filter { path in
            verdicts[path] != nil || streaks[path] != nil || path.instance.map(failing.contains) ?? true
        }
        let first = Set(window(of: urgent, size: Self.mostPerRound / 2))
        guard paths.count > Self.mostPerRound else { return Set(paths) }
        return first.union(window(of: paths, size: Self.mostPerRound / 2))
    }

    private func window(of paths: [NetworkPath], size: Int) -> [NetworkPath] {
        paths.count <= size ? paths : (0..<size).map { paths[(round * size + $0) % paths.count] }
    }

    /// Takes the results of a round. A path that is not planned any more is forgotten.
    mutating func note(_ results: [PathResult], planned: Set<NetworkPath>) {
        verdicts = verdicts.filter { planned.contains($0.key) }
        streaks = streaks.filter { planned.contains($0.key) }
        for result in results { note(result) }
        order.removeAll { verdicts[$0] == nil }
    }

    private mutating func note(_ result: PathResult) {
        let (way, isBroken) = (result.way, result.state == .broken)
        guard isBroken != (verdicts[way] != nil) else {
            streaks[way] = nil
            // ICMP is rate-limited, so one fault shows now as an error and now as silence. That is no news.
            if let known = verdicts[way], known.obstacle != result.obstacle || known.isRefusal != result.isRefusal {
                verdicts[way] = result
            }
            return
        }
        let streak = streaks[way, default: 0] + 1
        let isSettled = streak >= (isBroken ? Self.failuresUntilBroken : Self.successesUntilFine)
        streaks[way] = isSettled ? nil : streak
        guard isSettled else { return }
        verdicts[way] = isBroken ? result : nil
        if isBroken { order.append(way) }
    }
}

extension PathResult {
    fileprivate var isRefusal: Bool { failure == .refused && obstacle == nil }
}
