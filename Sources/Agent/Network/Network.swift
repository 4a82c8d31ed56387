// # Network: the private network between nodes, and network isolation between organisations
//
// ```
//   settings, nodes ──▶ NetworkState ──┬──▶ TunnelPlan ──▶ Tunnel          WireGuard, routes and routing rules
//        PeerInquiry ──▶               └──▶ FilterRules ─▶ PacketFilter    PrivateRules and IsolationRules
//                    runs ──▶ LocalInstance ─────┘
// ```
//
// Nodes keep their addresses. A routing rule sends their traffic through the tunnel, so names, bindings and ingress know
// nothing of it, and a running cluster can switch. `NetworkService` acts, and the other types decide without I/O.
//
// **Promises.**
// - The kernel or `wireguard-go` carries the bytes, so the network works while gulpd or the store is down.
// - A peer gets the traffic of an address only after it has shown its identity there.
// - Traffic for a peer never falls back to the plain network.
// - Texts from the store reach `wg`, `ip` and `nft` only as checked addresses, numbers and keys.
// - While both features are off, the node keeps one watch, and no table or timer.
//
// docs/contributing/decisions/network.md and docs/contributing/decisions/isolation.md give the reasons.
