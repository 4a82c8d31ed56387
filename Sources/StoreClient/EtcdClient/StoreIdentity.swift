import Synchronization

/// A client's endpoints answer for another cluster than before, as after a restore from a snapshot.
public struct StoreReplacement: Sendable, Hashable, CustomStringConvertible {
    /// The cluster id of the earlier answers.
    public var formerClusterID: UInt64
    /// The cluster id of the latest answer.
    public var clusterID: UInt64

    public var description: String {
        "the store was restored or replaced: its cluster id was \(String(formerClusterID, radix: 16)), "
            + "and is \(String(clusterID, radix: 16))"
    }
}

/// Follows the cluster id in a client's answers, and ends the leases that another cluster has granted.
///
/// A restored store has the leases of its snapshot and renews them. But it may lack what was written under them, such
/// as the key of a lock, so their holders must start over.
final class StoreIdentity: Sendable {
    private struct WeakKeeper {
        weak var keeper: LeaseKeeper?
    }

    private struct State {
        var clusterID: UInt64?
        var keepers: [WeakKeeper] = []
    }

    private let state = Mutex(State())
    private let onReplacement: (@Sendable (StoreReplacement) -> Void)?

    init(onReplacement: (@Sendable (StoreReplacement) -> Void)?) { self.onReplacement = onReplacement }

    /// The cluster id of the latest answer; nil before the first.
    var clusterID: UInt64? { state.withLock { $0.clusterID } }

    /// Records the cluster id of an answer, and returns whether it differs from the last one.
    @discardableResult
    func observe(_ clusterID: UInt64) -> Bool {
        // etcd's proxy leaves the id out of the answers that it makes itself.
        guard clusterID != 0 else { return false }
        let (former, keepers) = state.withLock { state in
            defer { state.clusterID = clusterID }
            return (state.clusterID, state.keepers)
        }
        guard let former, former != clusterID else { return false }
        onReplacement?(StoreReplacement(formerClusterID: former, clusterID: clusterID))
        for entry in keepers { entry.keeper?.end(unlessGrantedBy: clusterID) }
        return true
    }

    /// Registers a ``LeaseKeeper``, so that it loses its lease when the store is replaced.
    func add(_ keeper: LeaseKeeper) {
        let clusterID = state.withLock { state in
            state.keepers.removeAll { $0.keeper == nil }
            state.keepers.append(WeakKeeper(keeper: keeper))
            return state.clusterID
        }
        if let clusterID { keeper.end(unlessGrantedBy: clusterID) }
    }
}
