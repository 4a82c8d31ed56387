/// A revision of a key that is not its newest: 16 bytes.
struct OlderRevision: Sendable {
    var main: Int64
    private var tag: UInt32
    var size: RecordSize

    init(_ revision: Revision, tombstone: Bool, size: RecordSize) {
        self.size = size
        main = revision.main
        tag = UInt32(truncatingIfNeeded: revision.sub) << 1 | (tombstone ? 1 : 0)
    }

    var isTombstone: Bool { tag & 1 == 1 }
    var revision: Revision { Revision(main: main, sub: Int64(tag >> 1)) }
}

/// A key's older revisions in ascending order, those a read at an old revision may still ask for; never none.
///
/// There may be many keys, and most have few revisions, so the newest ones share one allocation with the list's header.
/// The others are in filled chunks, which never change, so that copying the list after a view was taken costs one chunk and the
/// table of the filled ones, however often the key was written.
///
/// `@unchecked Sendable` because the storage is only changed through its sole reference (`isKnownUniquelyReferenced`).
struct OlderRevisions: @unchecked Sendable {
    private typealias Chunk = ContiguousArray<OlderRevision>
    private struct Head {
        var filled: ContiguousArray<Chunk> = []
        var count: UInt32
        /// The number of the `count` revisions that this buffer holds, and the buffer's capacity.
        var open: UInt16
        let room: UInt16
    }
    private final class Storage: ManagedBuffer<Head, OlderRevision> {}

    private static let chunkSize = 128
    private var storage: Storage

    init(_ first: OlderRevision) {
        storage = Self.storage(Head(count: 1, open: 1, room: 1))
        storage.withUnsafeMutablePointerToElements { $0.initialize(to: first) }
    }

    private static func storage(_ head: Head) -> Storage {
        // `create` answers an object of the class it is called on.
        unsafeDowncast(Storage.create(minimumCapacity: Int(head.room)) { _ in head }, to: Storage.self)
    }

    var count: Int { Int(storage.header.count) }

    /// Makes this the only owner of its storage, with space for so many.
    private mutating func own(room: Int) {
        if room <= Int(storage.header.room), isKnownUniquelyReferenced(&storage) { return }
        let head = storage.header
        let copy = Self.storage(
            Head(filled: head.filled, count: head.count, open: head.open, room: UInt16(max(room, Int(head.room)))))
        copy.withUnsafeMutablePointerToElements { new in
            storage.withUnsafeMutablePointerToElements { new.initialize(from: $0, count: Int(head.open)) }
        }
        storage = copy
    }

    mutating func append(_ revision: OlderRevision) {
        let open = Int(storage.header.open)
        if open == Self.chunkSize {
            var filled = storage.header.filled
            filled.append(withOpen { Chunk($0) })
            storage = Self.storage(Head(filled: filled, count: storage.header.count, open: 0, room: 4))
        } else if open == Int(storage.header.room) {
            own(room: min(Self.chunkSize, open + max(1, open / 2)))
        } else {
            own(room: open + 1)
        }
        storage.withUnsafeMutablePointers { head, elements in
            (elements + Int(head.pointee.open)).initialize(to: revision)
            head.pointee.open += 1
            head.pointee.count += 1
        }
    }

    private func withOpen<Result>(_ body: (UnsafeBufferPointer<OlderRevision>) -> Result) -> Result {
        storage.withUnsafeMutablePointers { head, elements in
            body(UnsafeBufferPointer(start: elements, count: Int(head.pointee.open)))
        }
    }

    /// The newest revision whose main part is at most `main`.
    func newest(atOrBelow main: Int64) -> OlderRevision? {
        let found = withOpen { open in
            let count = Self.count(in: open, atOrBelow: main)
            return count > 0 ? open[count - 1] : nil
        }
        if let found { return found }
        let filled = storage.header.filled
        let chunks = Self.chunks(of: filled, atOrBelow: main)
        if chunks == 0 { return nil }
        return filled[chunks - 1].withUnsafeBufferPointer { $0[Self.count(in: $0, atOrBelow: main) - 1] }
    }

    /// How many revisions have a main part of at most `main`.
    func count(atOrBelow main: Int64) -> Int {
        let inOpen = withOpen { Self.count(in: $0, atOrBelow: main) }
        if inOpen > 0 { return count - Int(storage.header.open) + inOpen }
        let filled = storage.header.filled
        let chunks = Self.chunks(of: filled, atOrBelow: main)
        if chunks == 0 { return 0 }
        // All filled chunks have `chunkSize` revisions, except the first, which a compaction may have shortened.
        let before = chunks == 1 ? 0 : filled[0].count + (chunks - 2) * Self.chunkSize
        return before + filled[chunks - 1].withUnsafeBufferPointer { Self.count(in: $0, atOrBelow: main) }
    }

    /// The filled chunks that begin at or below `main`.
    private static func chunks(of filled: ContiguousArray<Chunk>, atOrBelow main: Int64) -> Int {
        count(filled.count, atOrBelow: main) { filled[$0][0].main }
    }

    private static func count(in chunk: UnsafeBufferPointer<OlderRevision>, atOrBelow main: Int64) -> Int {
        count(chunk.count, atOrBelow: main) { chunk[$0].main }
    }

    /// Counts the main revisions that are at most `main`, among `count` in ascending order.
    @inline(__always)
    private static func count(_ count: Int, atOrBelow main: Int64, _ mainAt: (Int) -> Int64) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if mainAt(middle) <= main { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Calls `body` with each, oldest first, until it answers false.
    func visit(_ body: (OlderRevision) -> Bool) {
        for chunk in storage.header.filled {
            for revision in chunk where !body(revision) { return }
        }
        withOpen { open in
            for revision in open where !body(revision) { return }
        }
    }

    /// Drops the oldest; some stay.
    mutating func removeFirst(_ removed: Int) {
        precondition(removed < count, "a key without older revisions has no list of them")
        own(room: 0)
        storage.withUnsafeMutablePointers { head, elements in
            head.pointee.count -= UInt32(removed)
            var rest = removed
            var wholeChunks = 0
            while wholeChunks < head.pointee.filled.count, head.pointee.filled[wholeChunks].count <= rest {
                rest -= head.pointee.filled[wholeChunks].count
                wholeChunks += 1
            }
            head.pointee.filled.removeFirst(wholeChunks)
            if rest == 0 { return }
            if head.pointee.filled.isEmpty {
                let kept = Int(head.pointee.open) - rest
                elements.update(from: elements + rest, count: kept)
                head.pointee.open = UInt16(kept)
            } else {
                head.pointee.filled[0].removeFirst(rest)
            }
        }
    }
}
