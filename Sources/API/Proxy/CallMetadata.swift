import GRPC

/// The metadata of a client's call that a member acts on. Calls share a request only if theirs is equal.
///
/// Other fields stay behind: all clients share one connection, which a member would end over bad headers.
struct CallMetadata: Hashable, Sendable {
    private static let credentialNames = ["token", "authorization"]
    private static let names = credentialNames + ["hasleader", "client-api-version", Platform.header]
    private static let maxValueBytes = 8 << 10

    private var values: [String: String] = [:]

    init(requiresLeader: Bool = false) {
        if requiresLeader { values["hasleader"] = "true" }
    }

    init(_ call: RPCCall) throws(GRPCStatus) {
        for name in Self.names {
            guard let value = call.header(name) else { continue }
            guard value.utf8.count <= Self.maxValueBytes, value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) else {
                throw GRPCStatus(
                    .invalidArgument, "metadata \(name): send at most \(Self.maxValueBytes) bytes of printable ASCII")
            }
            values[name] = value
        }
    }

    var fields: RPCClient.Metadata { values.map { ($0.key, $0.value) } }
    var requiresLeader: Bool { values["hasleader"] == "true" }
    var hasCredentials: Bool { Self.credentialNames.contains { values[$0] != nil } }

    /// Only the fields that say who calls.
    var credentials: CallMetadata {
        var kept = self
        kept.values = values.filter { Self.credentialNames.contains($0.key) }
        return kept
    }
}
