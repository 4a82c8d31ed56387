import SeededRandom
import StateMachine
import Testing

@testable import Snapshots

struct SnapshotFormatTests {
    private typealias Pair = (key: [UInt8], value: [UInt8])

    private func file(_ content: [EtcdBucket: [Pair]], buckets: [EtcdBucket] = [.key, .lease, .meta]) -> [UInt8] {
        func build(_ meta: BoltMeta?) -> (meta: BoltMeta, bytes: [UInt8]) {
            var builder = BoltBuilder(meta: meta)
            for bucket in buckets {
                for pair in content[bucket] ?? [] { builder.add(pair.key, pair.value) }
                builder.endBucket(named: bucket.rawValue)
            }
            return (builder.finish(), builder.removeOutput())
        }
        return build(build(nil).meta).bytes
    }

    private func put(_ revision: Int64, bytes: Int = 1) -> Pair {
        let record = KeyValueRecord(
            key: Array("k\(revision)".utf8), createRevision: revision, modRevision: revision, version: 1,
            value: [UInt8](repeating: 7, count: bytes))
        return (EtcdSchema.encode(Revision(main: revision)), record.encoded())
    }

    private func lease(_ id: Int64, ttl: Int64) -> Pair {
        (EtcdSchema.encode(number: id), EtcdSchema.encode(StoredLease(id: id, ttl: ttl, remainingTTL: 3)))
    }

    private func restore(_ file: [UInt8]) throws -> Store<MemoryHistory> {
        var history = MemoryHistory()
        let summary = try SnapshotSummary(BoltReader(fileBytes: file.count) { Array(file[$0]) }) { item in
            switch item {
            case .event(let revision, let tombstone, let record):
                history.append(revision, tombstone: tombstone, record: Array(record))
            case .lease(let lease): history.restoreLease(lease)
            }
        }
        if summary.compactedRevision >= 0 { history.restoreCompaction(at: summary.compactedRevision) }
        var store = try Store(history: history)
        while store.compactStep(budget: 10) {}
        return store
    }

    /// Each record fills a leaf, so these counts lie around the points at which a branch is written.
    @Test(arguments: [0, 1, 2, 100, 101, 102, 103, 201, 202, 10_102])
    func aTreeOfAnyHeightIsReadBack(leaves: Int) throws {
        let store = try restore(file([.key: (0..<leaves).map { put(Int64($0 + 2), bytes: 3900) }]))
        #expect(store.keyCount == leaves && store.revision == leaves + 1)
    }

    @Test func valuesOfHalfAPageDoNotDoubleTheFile() {
        #expect(file([.key: (2..<502).map { put($0, bytes: 2100) }]).count < 1_300_000)
    }

    @Test func aRevisionThatEtcdutlBumpedIsKeptAndShowsNoKey() throws {
        let bumped = EtcdSchema.encode(Revision(main: 1000))
        let store = try restore(
            file([.key: [put(2), (bumped, [])], .meta: [(EtcdSchema.scheduledCompaction, bumped)]]))
        #expect(store.revision == 1000 && store.compactedRevision == 1000)
        #expect(try store.range(RangeQuery(key: [0], rangeEnd: [0])).get().count == 1)
    }

    @Test func impossibleContentIsRefused() {
        let deletion: Pair = (EtcdSchema.encode(Revision(main: 2), tombstone: true), KeyValueRecord(key: [1]).encoded())
        let histories: [[Pair]] = [
            [put(3), put(2)], [put(2), deletion], [put(0)], [put(-1)], [put(1 << 48)], [(put(2).key, put(3).value)],
            [(put(2).key, [0xff])], [([1], put(2).value)],
        ]
        for pairs in histories { #expect(throws: BoltError.self) { try restore(file([.key: pairs])) } }
        for pair in [lease(0, ttl: 5), lease(1, ttl: .max), lease(1, ttl: -1)] {
            #expect(throws: BoltError.self) { try restore(file([.lease: [pair]])) }
        }
        #expect(throws: BoltError.foreign("it is a bbolt file without the bucket \"key\"")) {
            try restore(file([:], buckets: [.meta]))
        }
    }

    @Test func aBranchThatIsItsOwnChildIsRefused() {
        // Pages 3 and 4 are the leaves, and page 5 is their branch.
        var bytes = file([.key: [put(2, bytes: 3900), put(3, bytes: 3900)]])
        bytes[5 * 4096 + 24] = 5
        #expect(throws: BoltError.damaged("it uses pages twice")) { try restore(bytes) }
    }

    @Test func aMutatedFileIsRefusedOrMakesAStore() throws {
        let original = file([
            .key: [put(2), put(3, bytes: 3900), put(4, bytes: 7900), put(5, bytes: 300)],
            .lease: [lease(1, ttl: 5), lease(-1, ttl: 9)], .meta: [(EtcdSchema.finishedCompaction, put(3).key)],
        ])
        var random = SplitMix64(seed: 16)
        var refused = 0
        for _ in 0..<10_000 {
            var bytes = original
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                // A page's structure lies at its beginning.
                let page = Int.random(in: 0..<bytes.count / 4096, using: &random)
                let limit: UInt8 = Bool.random(using: &random) ? 12 : 255
                bytes[page * 4096 + Int.random(in: 0..<128, using: &random)] = .random(in: 0...limit, using: &random)
            }
            do { _ = try restore(bytes) } catch is BoltError { refused += 1 }
        }
        #expect(1000..<9000 ~= refused)
    }
}
