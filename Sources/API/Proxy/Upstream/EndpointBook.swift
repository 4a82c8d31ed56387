import EtcdClient

/// The addresses at which a voter may be found.
struct EndpointBook {
    private static let mostGiven = 64

    private let options: ProxyOptions
    private var given: [EtcdEndpoint] = []
    private var announced: [EtcdEndpoint] = []

    init(_ options: ProxyOptions) { self.options = options }

    /// Adds addresses, and forgets the oldest past a limit.
    mutating func add(_ endpoints: [EtcdEndpoint]) {
        given = Array((given.filter { !endpoints.contains($0) } + endpoints).suffix(Self.mostGiven))
    }

    /// Replaces the announced addresses by those of the voters in a list that came from `source`.
    mutating func follow(_ members: [ClusterMember], from source: EtcdEndpoint) {
        guard options.followsMembers, !members.isEmpty else { return }
        let urls = members.filter { !$0.isLearner }.flatMap(\.clientURLs)
        // The loopback address of another machine would lead to somebody else on this machine.
        announced = urls.compactMap { try? EtcdEndpoint($0) }.filter { source.isLoopback || !$0.isLoopback }
    }

    /// Returns the order in which to try. It is random, so that many proxies spread over the voters.
    func candidates() -> [EtcdEndpoint] {
        let groups = options.prefersGivenEndpoints ? [given, announced] : [announced, given]
        var seen: Set<EtcdEndpoint> = []
        return groups.flatMap { $0.shuffled() }.filter { seen.insert($0).inserted }
    }
}
