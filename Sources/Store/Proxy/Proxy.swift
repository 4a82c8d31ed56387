/// Serves etcd's v3 API without a vote or data, over one connection to one voter.
///
/// ```
///                              ┌─► CachedReads ─┐
///   gRPC, JSON ─► ProxyRouter ─┼─► KeepAlives ──┼─► Upstream ─► MemberLink ─► a voter
///                              ├─► other calls ─┘                 ▲   ▲
///                              └─► WatchRelay ────────────────────┘   └─ MemberMonitor chooses it
/// ```
///
/// A client gets the promises of a member:
/// - A write is sent at most once. If its answer is lost, the client is told that the outcome is unknown.
/// - A linearizable read or a keep-alive is answered only from a request that left after it arrived (``Rounds``).
/// - A watch gets each event once and in order, also when the member changes (``WatchCoalescer``).
/// - A call has the rights of its own token and no others. The member judges each call and each watch, and the
///   proxy's own login and certificate serve only its own calls (``OwnIdentity``).
/// - In a secure cluster, the identity in a caller's certificate becomes its token (``CallerRule``).
///
/// An idle node only renews its leases. The answers tell the proxy that its member is well and whether the members have
/// changed (``RenewalStreams``), and how many proxies would look for another member with it (``ReconnectPacing``).
///
/// All state lives on one event loop, so nothing here takes a lock. ``ProxyServer`` is the interface for other threads.
/// ``TCPGateway`` is the simpler sibling, which passes bytes on without reading them. ``BareProxy`` serves simulated nodes.

@_exported import EtcdServer
