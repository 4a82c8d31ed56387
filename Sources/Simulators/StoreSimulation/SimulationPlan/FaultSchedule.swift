/// A fault at its moment. It has its own random stream, so other faults can be left out without changing it.
package struct Strike {
    package let number: Int
    package let time: Int64
    package let kind: FaultKind
    package var random: SimulationRandom
}

/// All faults of a run, known before it begins.
///
/// Each kind strikes at times of its own stream, so that a schedule can be thinned out, to find what a failure needs, or cut
/// short, without moving what remains.
public struct FaultSchedule {
    /// The conditions that hold.
    package let conditions: [FaultKind]
    /// In the order of their times.
    package let strikes: [Strike]

    package init(_ kinds: [FaultKind], _ options: SimulationOptions, _ swarm: Swarm, _ random: inout SimulationRandom) {
        let kept = options.onlyFaults
        conditions = kinds.filter { $0.isCondition && (kept?.contains(.condition($0)) ?? true) }
        let end = Int64(options.virtualSeconds) * 1_000_000
        // Ambushes have their own pace, because chance alone seldom hits their moments.
        let sharing = Int64(kinds.count { !$0.isCondition && !$0.isAmbush })
        var planned: [(time: Int64, kind: FaultKind, random: SimulationRandom)] = []
        for kind in FaultKind.allCases {
            var stream = random.branch()
            guard kinds.contains(kind), !kind.isCondition else { continue }
            if kind == .damagedMajority {
                // In the second half, since nothing is left of the cluster then.
                let time = end / 2 + stream.below(end / 2)
                if stream.chance(perMille: 250) { planned.append((time, kind, stream.branch())) }
                continue
            }
            let interval = kind.isAmbush ? swarm.ambushInterval : swarm.faultInterval * sharing
            var time = stream.below(2 * interval)
            while time < end {
                planned.append((time, kind, stream.branch()))
                time += 1 + stream.below(2 * interval)
            }
        }
        let order = planned.indices.sorted { (planned[$0].time, $0) < (planned[$1].time, $1) }
        strikes = order.enumerated().compactMap { number, position in
            let (time, kind, random) = planned[position]
            guard kept?.contains(.strike(number)) ?? true else { return nil }
            return Strike(number: number, time: time, kind: kind, random: random)
        }
    }

}

/// Something that happens now and then, by a stream of its own.
package struct Chance {
    package let perMille: Int
    package var random: SimulationRandom

    package init(perMille: Int, _ random: inout SimulationRandom) {
        self.perMille = perMille
        self.random = random.branch()
    }

    package mutating func strikes() -> Bool { random.chance(perMille: perMille) }
}
