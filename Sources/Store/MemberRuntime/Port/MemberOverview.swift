import Replica

/// A member's view of its cluster, at most one heartbeat old.
public struct MemberOverview: Sendable {
    public var isLeader = false
    public var term: UInt64 = 0
    /// The members as last applied here, sorted by id.
    public var members: [MemberAttributes] = []
    /// The time since each other member last answered a heartbeat; empty unless this member leads. It counts at most
    /// from when this leadership began or that member was added, and leaves out times in which this process stood still.
    public var silence: [MemberID: Duration] = [:]
    /// The voters that this leader finds sick, and for how long they have been; empty unless this member leads.
    public var sickVoters: [MemberID: (sickness: Sickness, duration: Duration)] = [:]
    /// The store's revision, up to half a second old; nil while the store has no key under `/gulp/`.
    public var revisionWithRepairKeys: Int64?
    /// Whether the store has the order of `gulpctl secure`, up to half a second ago.
    package var hasSecuringOrder = false
}
