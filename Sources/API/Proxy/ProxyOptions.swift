import MemberIdentity

/// The ways in which `gulpd grpc-proxy start` can differ from a gulpd that serves as a proxy.
struct ProxyOptions: Sendable {
    /// A person named the endpoints. They are then tried first, and may be proxies themselves.
    var prefersGivenEndpoints = false
    var followsMembers = true
    var ordersReads = false
    var maxAnswerBytes = Int(Int32.max)
    var namespace: Namespace?
    var directory: ProxyDirectory?
    var metricsURL: MemberURL?

    init() {}

    init(_ command: ProxyCommand) {
        prefersGivenEndpoints = true
        followsMembers = command.followsMembers
        ordersReads = command.ordersReads
        maxAnswerBytes = command.maxAnswerBytes
        namespace = Namespace(command.namespace)
        directory = command.advertisedAddress.map {
            ProxyDirectory(address: $0, prefix: command.resolverPrefix, ttlSeconds: command.resolverTTLSeconds)
        }
        metricsURL = command.metricsURL
    }
}
