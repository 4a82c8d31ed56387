import LaunchModel

/// # Naming: components reach each other as `db` and `db.ASSEMBLY`
///
/// ```
///   /megam/names/ ──▶ NameFollower ──▶ NodeNames ──▶ NameState ─┬─▶ HostsFile     name ──▶ virtual address
///                                          ▲                    ├─▶ NameRules     address and port ──▶ an instance
///                          runs with names ┘                    ├─▶ AccessGroup   the callers of each container
///                                                               └─▶ OverlayPlan   routes to other nodes' containers
/// ```
///
/// Each component has a virtual address on each node, which stays when its instances move. A run's hosts file names these
/// addresses, and nftables translates a new connection to one of the component's instances.
///
/// A container has an address in its node's subnet, which the assembly's other nodes route through VXLAN. The callers on its
/// networks reach all its ports there. Other callers reach the declared ones, at ports of its node's address.
///
/// The types on the right and `NameState` decide without I/O. `NodeNames`, `Overlay` and `SubnetBridge` act.
///
/// **Promises.**
/// - No program of ours answers a look-up or carries a byte, so names work while gulpd or the store is down.
/// - A run sees only the names of its own organisation.
/// - The overlay carries packets only within an assembly.
/// - A declared port goes through the overlay only while a probe gets through.
/// - Texts from the store reach nftables and the hosts files only as checked numbers, addresses and host names.
/// - A node without an instance that has names keeps no table, interface, watch or timer.
///
/// docs/contributing/decisions/network.md gives the reasons.
package enum Naming {
    /// The first byte of all virtual addresses.
    static let network = NameRecord.network
    static let range = "\(network).0.0.0/8"
}
