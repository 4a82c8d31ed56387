/// Why a transfer, or one attempt at it, did not come to its end.
enum TransferError: Error, Equatable, CustomStringConvertible {
    case cancelled
    case noFollower
    case noProgress
    case snapshotLost
    case slowSpool
    case foreignPosition
    case wrongSnapshot

    var description: String {
        switch self {
        case .cancelled: "this member no longer leads, or is stopping"
        case .noFollower: "the follower is no member any more"
        case .noProgress: "the follower has made no progress for \(CatchUpPlan.patience.components.seconds) seconds"
        case .snapshotLost: "the follower received the snapshot but did not install it; it will get a new one"
        case .slowSpool: "the disk is too slow to keep the new entries for the follower"
        case .foreignPosition: "the follower asked to resume at a place that is not in this snapshot"
        case .wrongSnapshot: "the snapshot received is not the one its message announces; it will be asked for again"
        }
    }
}
