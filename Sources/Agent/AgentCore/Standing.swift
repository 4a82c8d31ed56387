/// Says whether this agent may act as its node. A cloned machine has the same name and files as the original.
///
/// ```
///   sole ── another lease holds the node ──► contested ── that lease is renewed ──► duplicate
///     ▲                                          │                                      │
///     └───────────── this agent registers, and reads its assignments ───────────────────┘
/// ```
package enum Standing: String, Codable, Sendable {
    /// No other agent is known to be this node.
    case sole
    /// Another lease holds the node. It may be this machine's own from before a reboot, so runs go on, but none starts.
    case contested
    /// Another agent is alive and is this node. It runs the node's instances, so the runs here are stopped.
    case duplicate
}
