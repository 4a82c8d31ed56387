/// # PoolPlanning: which machines to make and to delete
///
/// The module compares the pools with the cluster's nodes and the clouds' lists, and returns the writes and the calls
/// that bring them closer. It does no I/O and reads no clock, so a simulation runs the code that ships.
///
/// ```
///   ClusterView ──▶ MachineForecast ──┐
///               ──▶ ClusterFacts ─────┼──▶ PoolPlanner ──▶ PoolWrite: a write to the store
///   CloudView ────────────────────────┘        ▲       ──▶ PoolCall: to a cloud, or a retirement
///                                              └── answers ───┘
///
///   requested ──▶ booting ──▶ ready ──▶ draining ──▶ deleting ──▶ no record
/// ```
///
/// Three rules make it safe:
///
/// - A call follows from a state that the store already has. The planner creates only a `requested` machine, and
///   deletes only a `deleting` one or a duplicate. So a new leader can resume anywhere.
/// - Every removal goes through `draining`, and one function says whether a machine must stay.
/// - A record goes only when no creation can still be under way, and the cloud has confirmed the end of each id.
///
/// Waiting times are kept in memory. A new leader starts them again, so they may end late but never early.
/// docs/operate/pools.md is the manual, and docs/contributing/decisions/clouds.md has the reasons.
enum PoolPlanning {}
