/// # Voters: which machines vote in the store, as any client can read and change it
///
/// ```
///   gulpctl, megam ──▶ RoleChanges ──┬──▶ the member list ◀──┬── the leader (Autopilot)
///                      VoterStatus ◀─┴──▶ keys in /gulp/  ◀──┴── proxies offer themselves
/// ```
///
/// ``RepairRecords`` reads and writes the keys. ``VoterStatus`` sums them up for people and for the metrics.
/// ``RoleChanges`` demotes and promotes one machine; each change can be interrupted and repeated.
///
/// `Autopilot` decides what the leader does by itself. The manual is docs/store/self-repair.md.
