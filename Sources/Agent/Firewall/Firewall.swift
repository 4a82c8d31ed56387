/// # Firewall: containers and nodes work beside the owner's firewall
///
/// ```
///   FilterFingerprint ──a change──▶ FirewallController ──▶ Ruleset ──┬──▶ OwnTables       gulp's tables come back
///                                            ▲                       ├──▶ HostPlan        the table gulp_host_…
///                        runs, nodes ── HostFacts                    └──▶ FirewallEdit    marked rules in the owner's chains
/// ```
///
/// A packet must pass every table of the kernel, so no table of ours can overrule the owner's. Our table marks the
/// connections of containers and nodes, and one rule in each of the owner's closed chains accepts that mark. The table also
/// applies the owner's rules for arriving packets to published ports, and stands in for the container engine's lost rules.
///
/// The types in `Reading` and `Planning` decide without I/O. `NodeFirewall` is the agent's service.
///
/// **Promises.**
/// - We change no rule or policy of the owner's. Ours have the comment `gulp`.
/// - Ours overrule only a chain's default. A rule that names an address, a port or an interface comes first.
/// - A port that is closed to the outside stays closed, also if a container publishes it.
/// - Containers and the tunnel get past the owner's default only to the ports of gulp and of components. A node's own
///   containers also reach its resolver.
/// - A node on loopback is somebody's own computer, and keeps only gulp's tables.
/// - While nothing changes, no program is started.
///
/// docs/contributing/decisions/network.md gives the reasons.
enum Firewall {
    /// The comment of our rules in tables of others.
    static let comment = "gulp"
    /// This bit of a connection's mark says that it is a container's or a node's.
    static let mark = "0x10000000"
}
