/// Finds the members that are sick: alive, but of no more use than dead ones.
///
/// ```
///   leader ── heartbeat: "you are lagging", "I resign" ──► follower
///          ◄── answer: its applied index ─────────────────
/// ```
///
/// The leader compares each voter, itself included, with the majority of the voters (``VoterHealth``). So a cluster in
/// which all disks are slow has no sick member. A leader that is behind the majority hands the lead over. A follower
/// that the leader keeps finding late (``SicknessGauge``) reports itself as sick, and its driver sends the clients away.
/// Followers that hear their leader only now and then elect another (``LeaderTrust``).
///
/// docs/contributing/decisions/consensus.md has the reasons.

/// The way in which a member falls short of the majority.
public enum Sickness: String, Sendable, CaseIterable {
    /// It applies entries much later. Its disk or its apply stage hangs or crawls.
    case lagging
    /// Its messages are late or lost. Its link is bad, or its process is paused, starved or dead.
    case unresponsive
}

/// The thresholds, in ticks. All follow from the election timeout, which operators fit to their disks and networks.
struct HealthLimits: Sendable {
    let election: Int

    /// A member is unresponsive after more ticks than this without an answer.
    var silence: Int { max(1, election / 5) }
    /// A leader is lagging when it is this far behind. A hand-over is cheap, so the limit is low.
    var leaderLag: Int { max(2, election * 3 / 10) }
    /// A follower is lagging when it is this far behind. Its reports are older than the leader's by a round trip.
    var followerLag: Int { max(4, election * 8 / 10) }
    /// A member is sick when its late ticks outnumber its other ticks by this many.
    var sickAfter: Int { 2 * election }
    /// A member that was lagging or has resigned lets the others campaign first for this long.
    var reluctance: Int { 4 * election }
    /// The most time that the majority is taken to need for an entry. More than that was an outage, and no slow disk.
    var slowestMajority: Int { 5 * election }
    /// A member that answers after this many silent ticks was away, and its time of sickness begins anew.
    var absence: Int { 10 * election }
}
