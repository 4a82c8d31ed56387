/// Finds the cluster of a gulpd that has no data. ``ClusterSearch`` is the entry point.
///
/// ```
///   ClusterSearch ─┬─► Rendezvous ─► Registry ─┬─► URLRegistry     --discovery (etcd's v2 protocol)
///                  │       │                   └─► StoreRegistry   --discovery-token (v3)
///                  │     Roster, SecureRoster: decide, without I/O
///                  └─► DNSSearch                                   --discovery-srv
/// ```
///
/// The search writes no file. Each round reads the whole token and decides again, so a restart or a lost answer needs
/// no case of its own. docs/contributing/decisions/membership.md says where this differs from etcd.
import GulpdFlags
import MemberIdentity

/// The part that a gulpd plays in the cluster that it has found.
public enum SearchOutcome: Sendable, Equatable {
    /// It is a founder. The configuration has the initial cluster and its token.
    case member(MemberConfiguration)
    /// The cluster is full. The peer URLs are those last announced, or else those of all who registered.
    case proxy(peerURLs: [MemberURL])
}

/// Why the search cannot succeed, and what to do, in one line.
public struct DiscoveryError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }

    static let newTokenAdvice = "a new cluster needs a new token (gulpctl discovery new)"

    /// The service said something that no correct one says.
    static func badService(_ detail: String) -> DiscoveryError {
        DiscoveryError("bad discovery service: \(detail); check its address, and what it holds")
    }
}

/// Makes a service's text fit for one line of a message.
func quoted(_ text: String) -> String { String(decoding: text.utf8.prefix(200), as: UTF8.self).debugDescription }
