import EtcdAPI
import EtcdClient
import GRPC

/// A connection to a voter of the right cluster.
final class MemberLink {
    let endpoint: EtcdEndpoint
    let client: RPCClient
    /// Whether an answer to a progress request proves that all earlier events were sent.
    let hasReliableProgress: Bool
    /// Whether the member is a gulpd with logins, which ends revoked watches and serves discovery without a login.
    let isGulpd: Bool
    /// The member's header, with the newest revision that it has shown.
    private(set) var header: Etcdserverpb_ResponseHeader
    /// The calls of ``Upstream`` that run on this link. A replaced link stays open for them.
    var openCalls = 0
    let renewalStreams: RenewalStreams
    /// Whether the member has added a note to a renewal, which etcd and older members do not.
    var hasSentNote = false

    init(_ endpoint: EtcdEndpoint, _ client: RPCClient, _ member: MemberProbe.Description) {
        self.endpoint = endpoint
        self.client = client
        renewalStreams = RenewalStreams(client)
        header = member.header
        isGulpd = member.isGulpd
        // Before 3.5.13, etcd could answer a progress request ahead of events. An unknown version counts as reliable,
        // because only later releases hide their version from callers without a login.
        let version = member.version?.split(separator: ".").map { Int($0.prefix(while: \.isNumber)) ?? 0 }
        hasReliableProgress = version?.lexicographicallyPrecedes([3, 5, 13]) != true
    }

    func recordRevision(_ revision: Int64) { header.revision = max(header.revision, revision) }

    func close() { Task { [client] in await client.close() } }
}
