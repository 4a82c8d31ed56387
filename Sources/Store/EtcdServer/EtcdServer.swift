/// etcd's v3 API on top of `MemberRuntime`, over gRPC, JSON and WebSockets.
///
/// ```
///   gRPC ───────────────┐
///                       ├─► CallRouter ─► Admission ─► a service ─► PendingCalls ─► MemberPort
///   HTTP ─► JSONGateway ┘       ▲                                                      │
///                               └────────────── LoopRouters ◄──── answers ─────────────┘
/// ```
///
/// Each event loop has its own router and its own services, so nothing on this path takes a lock of its own.
///
/// - ``Member`` starts the runtime and listens for clients.
/// - `Services` has one class for each service, with its state and its list of methods. ``APITable`` joins the lists.
/// - `Access` finds out who calls, and holds a refusal until the member has caught up.
/// - `Procedures` runs the calls that take several steps: locks and elections.
/// - `HTTP` serves the JSON paths, the health pages and `/metrics`.

@_exported import MemberRuntime
