import Dispatch
import RocksDB
import Store
import Synchronization

/// Records that one thread reads from the state's files while another uses those before them.
///
/// A member that starts makes its index from the whole history: half of that is reading, and the two take turns without this.
final class ReadAhead: Sendable {
    /// So many bytes of records, one after the other.
    private struct Part: Sendable {
        var bytes: [UInt8] = []
        /// `end` is where the record ends in `bytes`.
        var records: [(key: HistoryKey, end: Int)] = []

        static let size = 1 << 20
    }

    private struct Line: Sendable {
        var parts: [Part] = []
        /// How the reading ended.
        var ending: Result<Void, any Error>?
        var isAbandoned = false
    }

    private let line = Mutex(Line())
    private let room = DispatchSemaphore(value: 0)
    private let filled = DispatchSemaphore(value: 0)

    /// Calls `body` with each record of the files' history, in order, until it answers false. Its arguments are
    /// borrowed.
    static func scan(
        _ files: StateFiles, _ body: (_ key: HistoryKey, _ record: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        let ahead = ReadAhead()
        for _ in 0..<3 { ahead.room.signal() }
        let reader = WorkerThread(name: "read-ahead") { ahead.read(files) }
        defer {
            ahead.abandon()
            // Wait for the thread's end, not only its last read: the last holder of the files closes them, and that
            // must not be the reader.
            reader.join()
        }
        while let part = try ahead.next() {
            let goesOn = try part.bytes.withUnsafeBytes { bytes in
                var start = 0
                for (key, end) in part.records {
                    guard try body(key, UnsafeRawBufferPointer(rebasing: bytes[start..<end])) else { return false }
                    start = end
                }
                return true
            }
            if !goesOn { return }
        }
    }

    // MARK: The reading thread

    private func read(_ files: StateFiles) {
        Database.disableTimersOnThisThread()
        let ending = Result {
            var part = Part()
            try files.scan(from: Revision(main: 0), through: Revision(main: .max, sub: .max)) { key, record in
                part.bytes.append(contentsOf: record)
                part.records.append((key, part.bytes.count))
                if part.bytes.count < Part.size { return true }
                var full = Part()
                swap(&full, &part)
                part.bytes.reserveCapacity(Part.size + Part.size / 8)
                return put(full)
            }
            _ = put(part)
        }
        line.withLock { $0.ending = ending }
        filled.signal()
    }

    /// False when nobody wants more.
    private func put(_ part: Part) -> Bool {
        room.wait()
        let isWanted = line.withLock { line in
            line.parts.append(part)
            return !line.isAbandoned
        }
        filled.signal()
        return isWanted
    }

    // MARK: The other

    private func next() throws -> Part? {
        filled.wait()
        let part = try line.withLock { line -> Part? in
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
        // For the part that it may be waiting with, and the one after.
        room.signal()
        room.signal()
    }
}
