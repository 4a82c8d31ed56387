import LaunchModel

/// Judges the network paths to other nodes' subnets by the answers to probes.
struct PathProofs {
    /// A single lost packet must not move the traffic.
    private static let missesUntilLost = 3
    /// Two nodes need some seconds to learn of each other.
    private static let grace = Duration.seconds(20)

    private(set) var proved: Set<ContainerSubnet>
    /// The probes in a row without an answer, and the time of the first.
    private var misses: [ContainerSubnet: (count: Int, since: ContinuousClock.Instant)] = [:]

    init(proved: Set<ContainerSubnet>) { self.proved = proved }

    /// Takes the result of one round of probes. A subnet that was not asked is forgotten.
    mutating func note(asked: Set<ContainerSubnet>, answered: Set<ContainerSubnet>, at now: ContinuousClock.Instant) {
        let before = misses
        misses = asked.subtracting(answered).reduce(into: [:]) {
            $0[$1] = ((before[$1]?.count ?? 0) + 1, before[$1]?.since ?? now)
        }
        proved = proved.union(answered).intersection(asked).filter { misses[$0]?.count ?? 0 < Self.missesUntilLost }
    }

    /// The subnets that have not answered for long enough to tell a person.
    func silent(at now: ContinuousClock.Instant) -> Set<ContainerSubnet> {
        Set(misses.filter { !proved.contains($0.key) && now - $0.value.since >= Self.grace }.keys)
    }

    /// The pause before the next round. It is short while a verdict is near.
    func pause(at now: ContinuousClock.Instant) -> Duration {
        misses.values.contains { now - $0.since < Self.grace } ? .seconds(1) : .seconds(10)
    }
}
