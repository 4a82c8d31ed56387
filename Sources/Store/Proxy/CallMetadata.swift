import Certificates
import GRPC
import TLS

/// The metadata of a client's call that a member acts on. Calls share a request only if theirs is equal.
///
/// Other fields stay behind: all clients share one connection, which a member would end over bad headers.
struct CallMetadata: Hashable, Sendable {
    private static let names = [
        "token", "authorization", "hasleader", "client-api-version", Platform.header, background,
    ]
    private static let background = RenewalNote.header.description
    private static let mark = "grpcgateway-accept"
    private static let maxValueBytes = 8 << 10

    private var values: [String: String] = [:]

    init(requiresLeader: Bool = false, token: String? = nil) {
        if requiresLeader { values["hasleader"] = "true" }
        values["token"] = token
    }

    /// Returns the metadata that an agent's call has after it has passed its proxy.
    static func ofAgent(token: String?, requiresLeader: Bool) -> CallMetadata {
        var metadata = CallMetadata(requiresLeader: requiresLeader, token: token)
        for name in [Platform.header, background] { metadata.values[name] = "1" }
        return metadata
    }

    init(_ call: RPCCall, to method: ProxyMethod, by rule: CallerRule) throws(GRPCStatus) {
        for name in Self.names {
            guard let value = call.header(name) else { continue }
            guard value.utf8.count <= Self.maxValueBytes, value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) else {
                throw GRPCStatus(
                    .invalidArgument, "metadata \(name): send at most \(Self.maxValueBytes) bytes of printable ASCII")
            }
            values[name] = value
        }
        // One spelling lets the calls of a token share requests, and older etcd does not know `Bearer`.
        let authorization = values.removeValue(forKey: "authorization")
        let given = (values["token"] ?? authorization).map { String($0.trimmingPrefix("Bearer ")) }
        // A proxy in front of this one shows its own certificate for all of its clients, and marks their calls.
        // A browser shows its certificate for any page.
        var certified: (holder: Identity, uri: String)?
        if let names = call.clientIdentity, let holder = names.holder, call.header(Self.mark) == nil,
            call.header("origin") == nil
        {
            certified = names.uris.first.map { (holder, $0) }
        }
        values["token"] = try rule.token(given: given, certified: certified, for: method)
    }

    /// The fields for the member. With `grpcgateway-accept`, gulpd and etcd do not take a call without a token for
    /// one of the user that the connection's certificate names, so no client gets the rights of the proxy.
    var fields: RPCClient.Metadata { [(Self.mark, "*/*")] + values.map { ($0.key, $0.value) } }
    var requiresLeader: Bool { values["hasleader"] == "true" }
    /// Whether the call belongs to the node's own upkeep, so that no person or program waits for it.
    var isInBackground: Bool { values[Self.background] != nil }
    var isOfStranger: Bool { values["token"] == CallerRule.nobody }
    var hasCredentials: Bool { values["token"] != nil }

    /// Only the field that says who calls.
    var credentials: CallMetadata {
        var kept = self
        kept.values = values.filter { $0.key == "token" }
        return kept
    }
}
