import Deployments
import Operations

/// The difference between two overviews. Parts that are the same are nil.
public struct OverviewChange: Codable, Hashable, Sendable {
    /// The assemblies of which anything has changed, even if their rows have not.
    public var touched: [String] = []
    public var assemblies: [Overview.Row]?
    public var removed: [String]?
    public var nodes: [NodeList.Node]?
    public var removedNodes: [String]?
    public var problems: [ClusterProblem]?
    public var counts: Overview.Counts?
    public var recent: [TimelineEntry]?
    public var activities: [Activity]?
    /// Each is named `ORGANISATION/ASSEMBLY`.
    public var removedActivities: [String]?
}

extension ClusterSnapshot {
    /// Returns what has changed within a scope since an earlier snapshot; nil if nothing has.
    public func change(of scope: Scope, since earlier: ClusterSnapshot) -> OverviewChange? {
        guard memo !== earlier.memo || activityMemo !== earlier.activityMemo else { return nil }
        let (old, new) = (earlier.overview(of: scope), overview(of: scope))
        var change = OverviewChange()
        let touched = Set(
            (names(in: scope) + earlier.names(in: scope)).filter { entries[$0]?.memo !== earlier.entries[$0]?.memo })
        let isTouched = { (row: Overview.Row) in touched.contains(row.summary.name) }
        change.touched = touched.sorted()
        (change.assemblies, change.removed) = difference(
            old.assemblies.filter(isTouched), new.assemblies.filter(isTouched), by: \.summary.name)
        (change.nodes, change.removedNodes) = difference(old.nodes, new.nodes, by: \.record.name)
        if old.problems != new.problems { change.problems = new.problems }
        if old.counts != new.counts { change.counts = new.counts }
        if old.recent != new.recent { change.recent = new.recent }
        if activityMemo !== earlier.activityMemo {
            (change.activities, change.removedActivities) = difference(old.activities ?? [], new.activities ?? []) {
                "\($0.organisation)/\($0.assembly)"
            }
        }
        return change == OverviewChange() ? nil : change
    }

    private func difference<Row: Equatable>(_ old: [Row], _ new: [Row], by name: (Row) -> String) -> ([Row]?, [String]?)
    {
        var gone = Dictionary(old.map { (name($0), $0) }) { first, _ in first }
        let changed = new.filter { gone.removeValue(forKey: name($0)) != $0 }
        return (changed.isEmpty ? nil : changed, gone.isEmpty ? nil : gone.keys.sorted())
    }
}
