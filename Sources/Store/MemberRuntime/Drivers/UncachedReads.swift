import Replica
import Storage

/// Reads of single keys that the index has resolved, and whose records must come from the disk.
struct UncachedReads: Sendable {
    /// Fewer reads take less time than the hop to another thread.
    static let leastForHandOver = 4
    /// Reads of the same record share one copy from this size on. Smaller records are not worth a hash table.
    static let leastSharedBytes = 4_096

    /// The store's revision at the lookups.
    let revision: Int64
    var reads: [(call: CallID, record: Revision)] = []

    /// Returns the answers, and the records for the cache.
    /// - Parameter source: reads the history as it was at the lookups.
    func fetch(_ source: (Revision) throws -> [UInt8]?) rethrows -> (answers: [LoopAnswer], records: [[UInt8]]) {
        var records: [[UInt8]] = []
        records.reserveCapacity(reads.count)
        var shared: [Revision: [UInt8]] = [:]
        let answers: [LoopAnswer] = try reads.map { read in
            var record = shared[read.record]
            if record == nil, let fetched = try source(read.record) {
                record = fetched
                records.append(fetched)
                if fetched.count >= Self.leastSharedBytes { shared[read.record] = fetched }
            }
            let result = KeyLookup.result(with: record, at: revision)
            return LoopAnswer(call: read.call, body: .range(result), revision: revision)
        }
        return (answers, records)
    }
}

extension ApplyDriver {
    /// Answers the reads, on another thread unless they are few. Call it before the store changes.
    func fetch(_ uncached: UncachedReads, forLoop loop: Int) throws {
        let history = machine.store.history
        guard uncached.reads.count >= UncachedReads.leastForHandOver else {
            let (answers, records) = try uncached.fetch { try history.record(at: $0, tombstone: false) }
            outbound[loop].answers += answers
            return try machine.remember(records)
        }
        // The reader keeps the records through a compaction, and through the installation of another state.
        let reader = history.scatteredReader()
        fetchesUnderWay += 1
        readers.runPromptly { [workplace, outlet, fail] in
            do {
                let (answers, records) = try uncached.fetch { try reader.record(at: $0, tombstone: false) }
                outlet.deliver(LoopBatch(answers: answers), toLoop: loop)
                workplace.enqueue(.recordsFetched(records))
            } catch {
                fail(error)
            }
        }
    }
}
