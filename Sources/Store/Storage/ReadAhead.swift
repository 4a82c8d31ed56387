import Dispatch
import StateMachine
import Synchronization

/// Summaries of records that one thread makes from the state's files while another uses those before them.
///
/// A member that starts makes its index from the whole history: half of that is reading, and the two take turns without this.
/// Values stay on the reading thread, because each that passed to another core would miss its cache.
final class ReadAhead: Sendable {
    /// A part ends when its summaries and their keys take this many bytes. The index sorts each part by key, which
    /// pays only if a part has several records for each of its leaves.
    static let partBytes = 4 << 20

    private struct Line: Sendable {
        var parts: [HistoryPart] = []
        /// How the reading ended.
        var ending: Result<Void, any Error>?
        var isAbandoned = false
    }

    private let line = Mutex(Line())
    private let room = DispatchSemaphore(value: 0)
    private let filled = DispatchSemaphore(value: 0)

    /// Calls `body` with each part of the files' history from `first` on, in order.
    static func scan(
        _ files: StateFiles, from first: Revision, partBytes: Int = partBytes, _ body: (HistoryPart) throws -> Void
    ) throws {
        let ahead = ReadAhead()
        ahead.room.signal()
        let reader = WorkerThread(name: "read-ahead") { ahead.read(files, from: first, partBytes: partBytes) }
        defer {
            ahead.abandon()
            // Wait for the thread's end, not only its last read: the last holder of the files closes them, and that
            // must not be the reader.
            reader.join()
        }
        while let part = try ahead.next() { try body(part) }
    }

    // MARK: The reading thread

    private func read(_ files: StateFiles, from first: Revision, partBytes: Int) {
        let ending = Result {
            var part = HistoryPart()
            try files.scan(from: first, through: Revision(main: .max, sub: .max)) { key, record in
                part.append(try RecordSummary(record, at: key.revision, tombstone: key.tombstone), of: record)
                if part.byteCount < partBytes { return true }
                let full = part
                part = HistoryPart(sizedLike: full)
                return put(full)
            }
            _ = put(part)
        }
        line.withLock { $0.ending = ending }
        filled.signal()
    }

    /// Queues a part for the consumer. Returns false if the consumer has abandoned the reading.
    private func put(_ part: HistoryPart) -> Bool {
        room.wait()
        let isWanted = line.withLock { line in
            line.parts.append(part)
            return !line.isAbandoned
        }
        filled.signal()
        return isWanted
    }

    // MARK: The other

    private func next() throws -> HistoryPart? {
        filled.wait()
        let part = try line.withLock { line -> HistoryPart? in
            if line.parts.isEmpty {
                try line.ending?.get()
                return nil
            }
            return line.parts.removeFirst()
        }
        room.signal()
        return part
    }

    private func abandon() {
        line.withLock { $0.isAbandoned = true }
        // Signal twice: for the part with which the reading thread may be waiting, and for the next one.
        room.signal()
        room.signal()
    }
}
