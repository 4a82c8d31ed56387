/// Remembers when a majority had applied each index, and from that tells how late a member is.
struct MajorityPace: Sendable {
    /// The log's end at each tick at which it had grown, as far as the majority has not applied it.
    private var appends: [(index: LogIndex, tick: Int)] = []
    /// The indexes that the majority has applied, each with the tick by which every member should have followed.
    private var milestones: [(index: LogIndex, dueTick: Int)] = []
    /// The log's end at the first record. Nobody knows how long the majority has needed for earlier entries.
    private var firstTimedIndex: LogIndex?
    private let limits: HealthLimits

    private static let capacity = 512
    /// The reports of applied indexes are up to this many ticks old, so the majority seems that slow on any disk.
    private static let reportTicks = 2

    init(_ limits: HealthLimits) { self.limits = limits }

    mutating func record(lastIndex: LogIndex, appliedByMajority applied: LogIndex, atTick tick: Int) {
        let reached = milestones.last?.index ?? .zero
        if lastIndex > appends.last?.index ?? reached, appends.count < Self.capacity {
            appends.append((lastIndex, tick))
        }
        let first = firstTimedIndex ?? lastIndex
        firstTimedIndex = first
        guard applied > reached, applied >= first else { return }
        // With equally slow disks, a member whose sync had just begun needs twice as long as the others.
        let majorityTicks = min(max(0, tick - (appends.first?.tick ?? tick) - Self.reportTicks), limits.slowestMajority)
        milestones.append((applied, tick + 2 * majorityTicks))
        appends.removeAll { $0.index <= applied }
        if milestones.count > Self.capacity { milestones.removeFirst() }
    }

    /// The ticks by which a member with this applied index is overdue; 0 if it keeps pace.
    func lag(ofApplied applied: LogIndex, atTick tick: Int) -> Int {
        guard let newest = milestones.last, newest.index > applied else { return 0 }
        return milestones.reduce(0) { $1.index > applied ? max($0, tick - $1.dueTick) : $0 }
    }
}
