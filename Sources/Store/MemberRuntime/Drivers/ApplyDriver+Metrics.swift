import Replica
import Storage

/// The metrics that the apply stage derives from its state, so that no request has to count them.
extension ApplyDriver {
    func publishFigures() {
        let (totals, authRevision) = (machine.store.totals, machine.store.auth.revision)
        let (slowWatches, openViews) = (machine.watches.unsyncedCount, machine.store.history.files.viewCount)
        let quarantined = machine.store.alarms.filter(\.isQuarantine).map(\.member)
        metrics.store.figures.withLock {
            $0.totals = totals
            $0.authRevision = authRevision
            $0.slowWatches = slowWatches
            $0.openViews = openViews
            $0.quarantinedMembers = quarantined
        }
    }

    func countPromotions(since former: [MemberAttributes]) {
        let voters = machine.members.filter { !$0.isLearner }.map(\.id)
        metrics.promotions.add(former.count { $0.isLearner && voters.contains($0.id) }, ordering: .relaxed)
    }
}
