import EtcdClient

/// The addresses at which a voter may be found.
struct VoterEndpoints {
    private static let mostGiven = 64

    private let options: ProxyOptions
    private var given: [EtcdEndpoint] = []
    private var announced: [EtcdEndpoint] = []
    private var hints: [EtcdEndpoint] = []

    init(_ options: ProxyOptions) { self.options = options }

    /// Adds addresses, and forgets the oldest past a limit.
    mutating func add(_ endpoints: [EtcdEndpoint]) {
        given = Array((given.filter { !endpoints.contains($0) } + endpoints).suffix(Self.mostGiven))
    }

    /// Goes by a list that a quorum has confirmed. A learner is a hint, because it may be a voter by the time that it
    /// is needed; the probe refuses it until then.
    mutating func follow(_ members: [ClusterMember], from source: EtcdEndpoint) {
        announced = endpoints(of: members.filter { !$0.isLearner }, from: source)
        hints = endpoints(of: members.filter(\.isLearner), from: source)
        // The list replaces the given addresses, except the one that has answered: it may be the only way to its member.
        if !options.prefersGivenEndpoints { given.removeAll { $0 != source } }
    }

    /// Adds the members of a list that may be out of date.
    mutating func addHints(_ members: [ClusterMember], from source: EtcdEndpoint) {
        hints += endpoints(of: members, from: source).filter { !hints.contains($0) }
    }

    private func endpoints(of members: [ClusterMember], from source: EtcdEndpoint) -> [EtcdEndpoint] {
        guard options.followsMembers else { return [] }
        let endpoints = members.flatMap(\.clientURLs).compactMap { try? EtcdEndpoint($0) }
        // The loopback address of another machine would lead to somebody else on this machine.
        let reachable = endpoints.filter { source.isLoopback || !$0.isLoopback }
        // A list must not lead the clients' tokens from TLS to plain text.
        return reachable.filter { $0.usesTLS || !source.usesTLS }
    }

    /// Returns the order in which to try. It is random, so that many proxies spread over the voters.
    func candidates() -> [EtcdEndpoint] {
        let groups = options.prefersGivenEndpoints ? [given, announced, hints] : [announced, given, hints]
        var seen: Set<EtcdEndpoint> = []
        return groups.flatMap { $0.shuffled() }.filter { seen.insert($0).inserted }
    }
}
