/// Self-repair: the leader replaces dead and retired voters with proxies, and keeps the wanted number of voters.
///
///     proxy ── offers itself ──► /gulp/standbys/ ◄── reads ── leader ── writes each step ──► /gulp/repair
///       │                                                       │
///       └── joins when the member list has its address ◄── adds a learner, promotes it, removes the dead voter
///
/// ``RepairPlanner`` decides the next step from the store and the member list, so any leader can finish a repair that
/// another began. ``RepairRunner`` performs the steps through the public API, under the same checks as a person's
/// commands. ``RepairMetrics`` shows how it goes. The keys are in `Voters`, because `gulpctl` and `megam` use them too.
///
/// `MemberProcess` turns a proxy into a member and back. The manual is docs/store/self-repair.md.
@_exported import Voters
