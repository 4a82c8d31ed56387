import Testing

@testable import StateMachine

@Suite struct RecordCacheTests {
    private static let limit = 40_000

    /// A store of 1,000 keys, whose records would take four times the limit.
    private func written() throws -> MemoryStore {
        var store = try MemoryStore(history: MemoryHistory(), cacheBytes: Self.limit)
        for number in 0..<1_000 { try store.run(put("k\(number)", String(repeating: "v", count: 110))) }
        return store
    }

    private func query(_ number: Int) -> RangeQuery { RangeQuery(key: bytes("k\(number)")) }

    @Test func writesFillAQuarterAndReadsTheRest() throws {
        var store = try written()
        #expect(store.core.index.cachedBytes <= Self.limit / 4)
        for number in 0..<150 { _ = try store.range(query(number), effort: 100) }
        #expect((0..<150).allSatisfy { store.rangeFromMemory(query($0), effort: 100) != nil })
        for number in 150..<1_000 { _ = try store.range(query(number), effort: 100) }
        #expect((Self.limit / 2...Self.limit).contains(store.core.index.cachedBytes))
    }

    @Test func aRecordThatComesBackAfterAWriteIsNotCached() throws {
        var store = try written()
        let old = try store.range(query(0)).get()
        try store.run(put("k0", "new"))
        let new = try store.range(query(0)).get()
        store = try MemoryStore(history: store.history, cacheBytes: Self.limit)
        try store.remember(old.kvs)
        #expect(store.lookUp(query(0)) == .uncached(Revision(main: new.revision)))
        try store.remember(new.kvs)
        #expect(store.lookUp(query(0)) == .answered(new))
    }

    @Test func aLargeReadFillsAGrowingCacheAndLeavesAFullOneAlone() throws {
        var store = try written()
        func hundred(_ digit: Int) -> RangeQuery {
            RangeQuery(key: bytes("k\(digit)"), rangeEnd: bytes("k\(digit + 1)"))
        }
        func cachedKeys() -> [Int] { (0..<1_000).filter { store.rangeFromMemory(query($0), effort: 100) != nil } }
        #expect(store.rangeFromMemory(hundred(1), effort: 10_000) == nil)
        let answer = try store.range(hundred(1), effort: 10_000)
        #expect(try answer?.get().count == 111)
        #expect(store.rangeFromMemory(hundred(1), effort: 10_000) == answer)

        for digit in 2...4 { _ = try store.range(hundred(digit), effort: 10_000) }
        let cached = cachedKeys()
        for digit in 5...7 { _ = try store.range(hundred(digit), effort: 10_000) }
        #expect(cachedKeys() == cached)
    }

    @Test func aKeyThatIsReadOftenGetsIntoAFullCache() throws {
        var store = try written()
        for number in 0..<1_000 { _ = try store.range(query(number), effort: 100) }
        let cold = try #require((0..<1_000).last { store.rangeFromMemory(query($0), effort: 100) == nil })
        for _ in 0..<2 * RecordCache.missesPerAdmission { _ = try store.range(query(cold), effort: 100) }
        #expect(store.rangeFromMemory(query(cold), effort: 100) != nil)
    }
}
