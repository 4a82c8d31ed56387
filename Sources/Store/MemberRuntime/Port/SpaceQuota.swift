import Synchronization

/// The space that is left under the quota. The apply stage measures it, and the event loops ask before each write.
package final class SpaceQuota: Sendable {
    /// The platform may pass the quota by an eighth, so that assemblies can be stopped and destroyed in a full store.
    /// Agents' reports never cease, so they get only half of that reserve and cannot use it up.
    package enum Reserve: Comparable, Sendable { case nothing, half, whole }

    /// The most bytes the state may take; nil for no limit.
    package let limit: Int64?
    private let room: Atomic<Int64>
    /// The space at the last measurement.
    private let measured: Atomic<Int64>

    init(limit: Int64?) {
        self.limit = limit
        room = Atomic(limit ?? .max)
        measured = Atomic(limit ?? .max)
    }

    func update(used: Int64) {
        guard let limit else { return }
        measured.store(limit - used, ordering: .relaxed)
        // `giveBack` must not limit the new space by the previous measurement.
        room.store(limit - used, ordering: .releasing)
    }

    /// Reserves space for a write if there is enough. It must be reserved, because the size is measured only now and then.
    package func admits(bytes: Int, using reserve: Reserve) -> Bool {
        guard let limit else { return true }
        let extra: Int64 =
            switch reserve {
            case .nothing: 0
            case .half: limit / 16
            case .whole: limit / 8
            }
        guard Int64(bytes) - extra <= room.load(ordering: .relaxed) else { return false }
        room.subtract(Int64(bytes), ordering: .relaxed)
        return true
    }

    /// Gives back the space of a write that stored nothing. The space never exceeds the last measurement, which may have
    /// given it back already.
    package func giveBack(bytes: Int) {
        guard limit != nil else { return }
        var before = room.load(ordering: .acquiring)
        while true {
            let after = max(before, min(before + Int64(bytes), measured.load(ordering: .relaxed)))
            let (isDone, found) = room.compareExchange(expected: before, desired: after, ordering: .acquiring)
            if isDone { return }
            before = found
        }
    }
}
