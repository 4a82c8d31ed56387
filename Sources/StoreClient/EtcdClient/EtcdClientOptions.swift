import GRPC
import NIOCore

/// How a client behaves. The defaults suit a service in the same network as the cluster.
public struct EtcdClientOptions: Sendable {
    /// How long a call may take with all its attempts, if the call does not say it itself.
    public var requestTimeout: Duration = .seconds(10)
    /// How long one attempt of a call that is safe to repeat may take before another endpoint is asked.
    public var attemptTimeout: Duration = .seconds(3)
    /// How long it may take to establish a connection, HTTP/2 included.
    public var connectTimeout: Duration = .seconds(2)
    /// How long an endpoint is left alone after it failed: the first time, and at most.
    public var backOff: ClosedRange<Duration> = .milliseconds(50) ... .seconds(2)
    /// Ask members without a leader to say so at once (`no leader`) instead of holding a read, a watch or a
    /// keep-alive until they have one; the client then goes to another member. Writes never ask it: they
    /// wait for the new leader, since a refusal could not be told from a lost answer.
    public var requireLeader = true
    /// The settings for TLS. With them, endpoints without a scheme use TLS too; `http://` stays plain. Without them,
    /// `https://` and `unixs://` trust the system's authorities and show no certificate.
    public var tls: EtcdTLS?
    /// The user to log in as. The client logs in before its first call, and again whenever the store refuses its token.
    /// It sends no token while logins are off.
    public var credentials: EtcdCredentials?
    /// A token that goes with every call, such as a JWT that was signed elsewhere. Without ``credentials`` it is not renewed
    /// when it has expired: calls and watches then fail with `etcdserver: invalid auth token`.
    public var authenticationToken: String?
    /// How often the endpoints are replaced by those that the members announce; nil: never. After a lost connection they are replaced sooner.
    /// ``EtcdClient/syncEndpoints(timeout:)`` does it once.
    public var endpointSyncInterval: Duration?
    /// The endpoints that the client was given stay among those that calls go round, whatever the members announce. An announced address
    /// may be one that only others reach.
    public var keepsGivenEndpoints = false
    /// How long a server may be silent before it is asked whether it lives. Less than 5 s is taken for
    /// abuse by etcd (`--grpc-keepalive-min-time`), which then ends the connection.
    public var keepaliveInterval: Duration? = .seconds(6)
    /// How long it may take to answer that before its connection counts as lost.
    public var keepaliveTimeout: Duration = .seconds(3)
    /// How many bytes of events may wait for the reader of one watch. Beyond that the watch is ended on the server
    /// and started again, from where it was, when the reader has caught up: memory is bounded (by this and one
    /// answer of the server's), and nothing is lost.
    public var maxBufferedWatchBytes = 16 << 20
    /// Called when the answers begin to come from another cluster, as after a restore. It must not block.
    public var onStoreReplaced: (@Sendable (StoreReplacement) -> Void)?

    /// The client is an agent or an engine. gulpd then grants it a lease also when the store is full, as it takes its writes under `/megam/`.
    public var isOfPlatform = false
    /// The client does a node's upkeep, which thousands of nodes do alike. Behind a proxy of gulpd, its renewals may then
    /// wait a quarter of a second for those of other nodes, and its quiet watches follow the revision only every 30 s.
    public var isInBackground = false

    /// Seals and opens the values that may hold secrets. `sealSecrets()` of module Trust sets it. ``EtcdClient/call(_:_:timeout:mayRepeat:needsLeader:at:)``
    /// bypasses it.
    package var sealer: (any ValueSealer)?

    public init() {}

    /// Options for a program that must keep working while any member is reachable, whichever endpoints it was given.
    public static var followingMembers: EtcdClientOptions {
        var options = EtcdClientOptions()
        options.endpointSyncInterval = .seconds(30)
        options.keepsGivenEndpoints = true
        return options
    }

    /// The options of the platform's agents and engines, which work on in a full store.
    public static func ofPlatform(followsMembers: Bool) -> EtcdClientOptions {
        var options = followsMembers ? followingMembers : EtcdClientOptions()
        options.isOfPlatform = true
        return options
    }

    /// Returns the metadata for a call.
    func metadata(requiresLeader: Bool, token: String?) -> RPCClient.Metadata {
        var metadata: RPCClient.Metadata = requiresLeader ? [("hasleader", "true")] : []
        if isOfPlatform { metadata.append(("gulp-platform", "1")) }
        if isInBackground { metadata.append(("gulp-background", "1")) }
        if let token { metadata.append(("token", token)) }
        return metadata
    }

    /// Whether a header can carry the text as a token.
    static func isToken(_ text: String) -> Bool { !text.isEmpty && text.utf8.allSatisfy { (0x20..<0x7f).contains($0) } }

    var transport: RPCClientOptions {
        var options = RPCClientOptions()
        options.keepaliveInterval = keepaliveInterval.map { TimeAmount($0) }
        options.keepaliveTimeout = TimeAmount(keepaliveTimeout)
        options.userAgent = "gulp-etcd-client"
        return options
    }
}

extension TimeAmount {
    init(_ duration: Duration) {
        let (seconds, attoseconds) = duration.components
        // A century is as good as for ever, and fits 64 bits of nanoseconds.
        self = .nanoseconds(min(seconds, 3_155_760_000) * 1_000_000_000 + attoseconds / 1_000_000_000)
    }
}
