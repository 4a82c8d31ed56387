import SeededRandom
import Testing

@testable import StateMachine

/// Reads that the store's own thread leaves to others.
@Suite struct LargeReadTests {
    /// 300 keys, written over and deleted at random, and compacted in between.
    private func store(seed: UInt64, cacheBytes: Int = 64 << 20) throws -> MemoryStore {
        var random = SplitMix64(seed: seed)
        var store = try MemoryStore(history: MemoryHistory(), cacheBytes: cacheBytes)
        for number in 0..<2000 {
            let key = "k\(100 + random.below(300))"
            switch random.below(10) {
            case 0: try store.run(delete(key))
            case 1: try store.run(put(key, ""))
            default: try store.run(put(key, "\(number)"))
            }
            if number == 700 { try store.run(.compact(CompactCommand(revision: store.revision))) }
        }
        while store.compactStep(budget: 50) {}
        return store
    }

    @Test func deletedKeysDoNotSlowAReadOfThePresent() throws {
        var store = try MemoryStore(history: MemoryHistory(), cacheBytes: 64 << 20)
        for number in 1000..<4000 { try store.run(put("k\(number)", "")) }
        try store.run(delete("k1001", "k3999"))
        var all = RangeQuery(key: [0], rangeEnd: [0])
        #expect(try store.range(all, effort: 300)?.get().kvs.count == 2)
        all.revision = store.revision - 1
        #expect(try store.range(all).get().kvs.count == 3000)
    }

    @Test func whatCostsTooMuchIsLeftToAView() throws {
        var store = try store(seed: 1)
        let all = RangeQuery(key: [0], rangeEnd: [0])
        #expect(store.keyCount > 200)
        #expect(try store.range(all, effort: 200) == nil)
        #expect(try store.range(all, effort: 2000) == store.range(all))
        var first = all
        first.limit = 10
        #expect(try store.range(first, effort: 200) == store.range(first))
        first.sortTarget = .version
        first.sortOrder = .descend
        #expect(try store.range(first, effort: 200) == nil, "an order needs all keys")
        var counting = all
        counting.countOnly = true
        #expect(try store.range(counting, effort: 1) == store.range(counting))
        counting.revision = store.revision - 1
        #expect(try store.range(counting, effort: 200) == nil, "of the past every key is looked at")
        let error = RangeQuery(key: [0], rangeEnd: [0], revision: 1)
        #expect(try store.range(error, effort: 200) == .failure(.compacted))
    }

    @Test(arguments: [64 << 20, 16 << 10, 0])
    func aPlainRangeIsAnsweredAsByAVisit(cacheBytes: Int) throws {
        let store = try store(seed: 4, cacheBytes: cacheBytes)
        var random = SplitMix64(seed: 5)
        for _ in 0..<300 {
            let ends: [[UInt8]] = [[], [0], bytes("k\(100 + random.below(300))")]
            let limits: [Int64] = [-1, 0, 1, Int64(random.below(300)), .max]
            let query = RangeQuery(
                key: bytes("k\(100 + random.below(300))"), rangeEnd: ends[random.below(3)],
                limit: limits[random.below(5)], revision: random.below(2) == 0 ? 0 : store.revision,
                sortOrder: random.below(2) == 0 ? .none : .ascend)
            let read = store.core.read(at: store.revision)
            let source: RecordSource = { try store.history.records(at: $0) }
            var records: [[UInt8]] = []
            let extent = try read.visit(query, source) { records.append($0) }.get()
            let expected = RangeResult(revision: store.revision, kvs: records, more: extent.more, count: extent.count)
            #expect(read.isPlain(query))
            #expect(try read.readPlain(query, source) == .success(expected))
        }
    }

    @Test func aPlainRangeThatCostsTooMuchFetchesNothing() throws {
        var written = try MemoryStore(history: MemoryHistory())
        for number in 1000..<1500 { try written.run(put("k\(number)", "v")) }
        let store = try MemoryStore(history: written.history)
        var read = store.core.read(at: store.revision)
        read.effort = 2_000
        var fetched = 0
        #expect(throws: Effort.Exceeded.self) {
            try read(RangeQuery(key: [0], rangeEnd: [0])) { revisions in
                fetched += revisions.count
                return try store.history.records(at: revisions)
            }
        }
        #expect(fetched == 0)
    }

    @Test func aPlainRangeWhoseRecordIsGoneIsCompacted() throws {
        let store = try MemoryStore(history: self.store(seed: 6).history)
        let read = store.core.read(at: store.revision)
        let result = try read(RangeQuery(key: [0], rangeEnd: [0])) { revisions in revisions.map { _ in nil } }
        #expect(result == .failure(.compacted))
    }

    @Test func fewLargeValuesAreLeftToAViewToo() throws {
        var store = try MemoryStore(history: MemoryHistory(), cacheBytes: 64 << 20)
        for number in 0..<10 { try store.run(put("k\(number)", String(repeating: "v", count: 50_000))) }
        let all = RangeQuery(key: [0], rangeEnd: [0])
        var (two, keys, past) = (all, all, all)
        (two.limit, keys.keysOnly, past.revision) = (2, true, store.revision)
        func nested(_ query: RangeQuery) -> TransactionCommand {
            TransactionCommand(success: [.transaction(TransactionCommand(success: [.range(query)]))])
        }

        #expect(store.rangeFromMemory(all, effort: 200) == nil)
        #expect(try store.range(all, effort: 200) == nil)
        #expect(try store.readTransaction(nested(all), effort: 200) == nil)
        for small in [two, keys] {
            #expect(try store.range(small, effort: 200) == store.range(small))
            #expect(try store.readTransaction(nested(small), effort: 200) == store.readTransaction(nested(small)))
        }
        let singly = TransactionCommand(success: (0..<10).map { .range(RangeQuery(key: bytes("k\($0)"))) })
        #expect(try store.readTransaction(singly, effort: 200) == nil)

        for number in 0..<10 { try store.run(put("k\(number)", "small")) }
        #expect(try store.range(all, effort: 200) == store.range(all))
        #expect(try store.range(past, effort: 200) == nil)
        #expect(try store.readTransaction(nested(past), effort: 200) == nil)
    }

    @Test func whatWasReadFromTheHistoryStaysInTheCache() throws {
        let written = try store(seed: 2)
        var store = try MemoryStore(history: written.history)
        #expect(store.core.index.cachedBytes == 0)
        let few = RangeQuery(key: bytes("k1"), rangeEnd: bytes("k11"))
        let keysVisited = try #require((1...100).first { written.rangeFromMemory(few, effort: $0) != nil })
        let effort = keysVisited + 4 * Effort.ofColdRecord
        #expect(try store.range(few, effort: effort) == nil)
        let answer = try #require(try store.range(few, effort: 1000))
        #expect(try (6...10).contains(answer.get().kvs.count))
        #expect(store.core.index.cachedBytes > 0)
        #expect(try store.range(few, effort: effort) == answer)
        // Records that were written here are in memory.
        #expect(written.rangeFromMemory(few, effort: 100) == answer)
        #expect(written.rangeFromMemory(few, effort: 5) == nil)
    }

    @Test func aTransactionThatReadsIsAnsweredByAViewAsByTheStore() throws {
        var store = try store(seed: 3)
        try store.run(.leaseGrant(LeaseGrantCommand(id: 5, ttl: 60)), put("leased", "1", lease: 5))
        let nested = TransactionCommand(
            compares: [Compare(key: bytes("leased"), .lease(5))],
            success: [.range(RangeQuery(key: [0], rangeEnd: [0], limit: 3))])
        let transaction = TransactionCommand(
            compares: [Compare(key: bytes("k"), rangeEnd: bytes("l"), .version(0), .greater)],
            success: [.range(RangeQuery(key: bytes("k"), rangeEnd: bytes("l"))), .transaction(nested)])
        let view = store.view()
        let expected = try store.readTransaction(transaction).get()
        #expect(expected.succeeded && expected.responses.count == 2)
        guard case .transaction(let inner) = expected.responses[1] else {
            Issue.record("no nested answer")
            return
        }
        #expect(inner.succeeded)
        try store.run(delete("k", "m"))
        #expect(try view.readTransaction(transaction) == .success(expected))
        #expect(store.keysRead(by: transaction) < 10)
    }

    /// The parts of a range, read while the store goes on, are together the range at the revision where it began.
    @Test(arguments: 1...8 as ClosedRange<UInt64>) func aRangeInPartsIsOfOneRevision(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var store = try store(seed: seed, cacheBytes: seed.isMultiple(of: 2) ? 0 : 64 << 20)
        for _ in 0..<20 {
            var query = RangeQuery(
                key: bytes("k\(random.below(3))"), rangeEnd: random.below(2) == 0 ? [0] : bytes("k35"))
            if random.below(2) == 0 { query.limit = Int64(random.below(300)) }
            if random.below(2) == 0 { query.revision = store.revision - Int64(random.below(800)) }
            query.keysOnly = random.below(4) == 0
            let expected = try store.range(query).get()
            var cursor = RangeCursor(query)
            var records: [[UInt8]] = []
            var extent: RangeExtent?
            while extent == nil {
                extent = try cursor.next(from: store.view(), bytes: 500) { records.append($0) }.get()
                try store.run(put("k\(100 + random.below(300))", "later"), delete("k\(100 + random.below(300))"))
            }
            #expect(records == expected.kvs)
            #expect(extent == RangeExtent(more: expected.more, count: expected.count))
        }
    }

    @Test func aCompactionEndsARangeInParts() throws {
        var store = try store(seed: 9)
        var cursor = RangeCursor(RangeQuery(key: [0], rangeEnd: [0]))
        #expect(try cursor.next(from: store.view(), bytes: 100) { _ in } == .success(nil))
        try store.run(put("k200", "1"), .compact(CompactCommand(revision: store.revision + 1)))
        #expect(try cursor.next(from: store.view(), bytes: 100) { _ in } == .failure(.compacted))
    }
}
