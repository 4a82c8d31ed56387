import Raft
import Synchronization

/// Counts the bytes from one member over its successive streams: the total, and the part that waits to be taken.
///
/// Past a limit no more is read from the member until some was taken. That delays nothing: what is not read would have to
/// wait behind the rest. And the sender notices, as it would not if messages were dropped here.
final class Inflow: Sendable {
    let member: MemberID
    let backlog: Backlog
    private let received = Atomic<UInt64>(0)

    init(from member: MemberID, backlog: Backlog) {
        self.member = member
        self.backlog = backlog
    }

    var receivedBytes: UInt64 { received.load(ordering: .relaxed) }

    func count(_ bytes: Int) { received.add(UInt64(bytes), ordering: .relaxed) }
}
