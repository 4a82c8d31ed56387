import MemberIdentity

/// A proxy's knowledge of its cluster. It keeps the proxy from going back to members that were left behind.
public struct KnownCluster: Equatable, Sendable {
    /// 0 until the first member is used.
    public var id: UInt64
    /// The members in the last list that a quorum has confirmed.
    public var members: [UInt64] = []
    /// Members that such a list has dropped, the latest last. After `--force-new-cluster` they may still have a
    /// quorum among themselves.
    public var removed: [UInt64] = []
    /// The clusters that this one has replaced by a restore, the latest last.
    public var superseded: [UInt64] = []

    private static let mostRemembered = 1024

    public init(id: UInt64) { self.id = id }

    /// Records a confirmed list.
    /// - Parameter isNewest: whether it was asked for after the last list had arrived. Only then is a missing member a
    ///   removed one; an older list would lack members that were just added.
    mutating func confirm(_ listed: [UInt64], isNewest: Bool) {
        guard isNewest else { return }
        removed = Array((removed + members.filter { !listed.contains($0) }).suffix(Self.mostRemembered))
        members = listed
    }

    /// Returns why the proxy must not use this voter of its cluster; nil if it may.
    func objection(to member: UInt64, hasQuorum: Bool) -> String? {
        if removed.contains(member) { return "its member was removed from the cluster" }
        guard hasQuorum || members.isEmpty || members.contains(member) else {
            return "its member is not in the last confirmed list, and has no quorum"
        }
        return nil
    }

    /// Returns the knowledge with which to serve another cluster in this one's place; nil unless that is a newer restore.
    func succeeded(by other: UInt64) -> KnownCluster? {
        guard ClusterID(other).isRestored, !superseded.contains(other) else { return nil }
        var next = KnownCluster(id: other)
        next.superseded = Array((superseded + [id]).suffix(Self.mostRemembered))
        return next
    }
}
