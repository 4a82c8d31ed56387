import Storage
import Synchronization

/// The snapshot of a transfer, shared by the transfer's thread and the transport's. It can be released before both end.
final class OutgoingSnapshot: Sendable {
    let mark: AppliedMark
    let offer: SnapshotOffer
    private let snapshot: Mutex<StateSnapshot?>
    private let offset = Atomic<UInt64>(0)

    init(_ snapshot: StateSnapshot, estimatedBytes: UInt64) {
        mark = snapshot.mark
        offer = SnapshotOffer(id: snapshot.id, estimatedBytes: estimatedBytes)
        self.snapshot = Mutex(snapshot)
    }

    /// The place in the stream up to which chunks were read, in bytes.
    var readBytes: UInt64 { offset.load(ordering: .relaxed) }

    func nextChunk() throws -> [UInt8]? {
        let chunk = try held().nextChunk()
        offset.add(UInt64(chunk?.count ?? 0), ordering: .relaxed)
        return chunk
    }

    /// Goes on at the position that the receiver has named.
    func resume(at bytes: [UInt8]) throws {
        guard let position = bytes.withUnsafeBytes({ SnapshotPosition(decoding: $0) }), try held().seek(to: position)
        else { throw TransferError.foreignPosition }
        offset.store(position.bytes, ordering: .relaxed)
    }

    func rewind() {
        try? held().rewind()
        offset.store(0, ordering: .relaxed)
    }

    /// Lets the database drop the records that it keeps only for this snapshot.
    func release() { snapshot.withLock { $0 = nil } }

    private func held() throws -> StateSnapshot {
        guard let snapshot = snapshot.withLock({ $0 }) else { throw TransferError.cancelled }
        return snapshot
    }
}
