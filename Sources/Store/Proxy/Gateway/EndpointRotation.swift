import MemberIdentity

/// Gives the gateway's endpoints their turns. An endpoint that has failed lately comes last, but is still tried.
struct EndpointRotation {
    private var endpoints: [MemberURL]
    private let retryDelay: Duration
    private var failedAt: [MemberURL: ContinuousClock.Instant] = [:]

    init(_ endpoints: [MemberURL], retryDelay: Duration) {
        self.endpoints = endpoints
        self.retryDelay = retryDelay
    }

    /// Returns the order in which a new connection tries the endpoints.
    mutating func nextOrder(at now: ContinuousClock.Instant) -> [MemberURL] {
        failedAt = failedAt.filter { now - $0.value < retryDelay }
        let order = endpoints.filter { failedAt[$0] == nil } + endpoints.filter { failedAt[$0] != nil }
        endpoints = Array(order.dropFirst() + order.prefix(1))
        return order
    }

    mutating func recordSuccess(of endpoint: MemberURL) { failedAt[endpoint] = nil }

    /// Returns true if the endpoint counted as working until now.
    mutating func recordFailure(of endpoint: MemberURL, at now: ContinuousClock.Instant) -> Bool {
        failedAt.updateValue(now, forKey: endpoint) == nil
    }
}
