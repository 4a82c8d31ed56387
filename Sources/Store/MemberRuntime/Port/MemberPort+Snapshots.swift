import Snapshots
import Storage

extension MemberPort {
    /// Waits for a view of the state as this member has applied it. It needs no leader, and holds up no write.
    /// Call it on a thread of your own, and release the view before the member stops.
    package func snapshotSource() throws(SnapshotError) -> SnapshotSource<StateReader> {
        let reply = Mailbox<SnapshotSource<StateReader>?>()
        pipeline.apply.enqueue(.snapshotSource(reply))
        var answers: [SnapshotSource<StateReader>?] = []
        let timeout = Int64(configuration.requestTimeoutMilliseconds) * 1_000_000
        reply.waitAndDrain(into: &answers, deadline: monotonicNanoseconds() + timeout)
        guard case let source?? = answers.first else {
            throw SnapshotError("this member has no state to give now; try again, or ask another member")
        }
        return source
    }
}
