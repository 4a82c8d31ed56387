import SeededRandom
import Testing

@testable import StateMachine

@Suite struct StateHashTests {
    private func hash(_ store: inout MemoryStore, upTo revision: Int64) throws -> StateHash {
        store.history.commit()
        return try store.view().stateHash(upTo: revision)
    }

    private func command(_ random: inout SplitMix64, _ store: MemoryStore) -> StoreCommand {
        let key = "k\(random.below(6))"
        switch random.below(10) {
        case 0: return .compact(CompactCommand(revision: store.revision - Int64(random.below(4))))
        case 1, 2: return delete(key)
        case 3: return delete(key, "l")
        case 4:
            let putting = TransactionCommand(success: [.put(PutCommand(key: bytes(key), value: [1]))])
            let deleting = TransactionCommand(success: [.deleteRange(DeleteRangeCommand(key: bytes(key)))])
            return .transaction(TransactionCommand(success: [.transaction(putting), .transaction(deleting)]))
        default: return put(key, "\(random.below(100))")
        }
    }

    /// One store removes compacted records at once, one never, and one in slices between restarts.
    @Test(arguments: 0..<40 as Range<UInt64>) func soundStoresAgreeHoweverFarTheirRemovalsAre(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var stores = try (0..<3).map { _ in try MemoryStore(history: MemoryHistory()) }
        var earlier: (revision: Int64, hash: StateHash)?
        for _ in 0..<120 {
            let next = command(&random, stores[0])
            for index in stores.indices { _ = try stores[index].apply(next) }
            while stores[0].compactStep(budget: 100) {}
            _ = stores[2].compactStep(budget: 1 + random.below(2))
            if random.below(5) == 0 {
                stores[2].history.commit()
                stores[2] = try MemoryStore(history: stores[2].history)
            }
            let revision = stores[0].revision
            let expected = try hash(&stores[1], upTo: revision)
            for index in stores.indices {
                #expect(try hash(&stores[index], upTo: revision) == expected)
                // A member that is ahead of the question gives the same answer.
                guard let earlier, earlier.hash.compactedRevision == expected.compactedRevision else { continue }
                #expect(try hash(&stores[index], upTo: earlier.revision) == earlier.hash)
            }
            earlier = (revision, expected)
        }
    }

    @Test func everyReadableRowCounts() throws {
        func hashAfter(_ first: String, _ second: StoreCommand?) throws -> StateHash {
            var store = try MemoryStore(history: MemoryHistory())
            try store.run(put("a", first), put("b", "1"), .compact(CompactCommand(revision: 3)), put("a", "2"))
            if let second { try store.run(second) }
            return try hash(&store, upTo: 5)
        }
        let hashes = try [
            hashAfter("1", delete("b")), hashAfter("x", delete("b")), hashAfter("1", delete("a")), hashAfter("1", nil),
        ]
        #expect(Set(hashes.map(\.checksum)).count == hashes.count)
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func theHashBeforeACompactionIsRepeated(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var store = try MemoryStore(history: MemoryHistory())
        var expected: [Int64: HashKVResult] = [:]
        for _ in 0..<120 {
            let next = command(&random, store)
            if case .compact(let compact) = next, compact.revision > max(0, store.compactedRevision),
                try !store.all(revision: compact.revision).isEmpty
            {
                expected[compact.revision] = try store.hashKV(revision: compact.revision).get()
            }
            _ = try store.apply(next)
            store.history.commit()
            for span in store.untouchedCompactions where expected[span.revision] != nil {
                let result = try store.view().hashKV(before: span)
                #expect(result.hash == expected[span.revision]?.hash)
                #expect(result.compactedRevision == expected[span.revision]?.compactedRevision)
            }
            if random.below(4) == 0 { _ = store.compactStep(budget: 2) }
        }
        #expect(!expected.isEmpty)
    }

    @Test func aQuarantineRefusesNothingSurvivesARestartAndIsClearedAsCorrupt() throws {
        var store = try MemoryStore(history: MemoryHistory())
        let raise = StoreCommand.alarm(AlarmCommand(.activate, .quarantine(of: 7)))
        #expect(try StoreCommand(decoding: raise.encoded()[...]) == raise)
        try store.run(raise, put("a", "1"), .leaseGrant(LeaseGrantCommand(id: 1, ttl: 5)))
        store.history.commit()
        store = try MemoryStore(history: store.history)
        #expect(store.alarms == [.quarantine(of: 7)])

        try store.run(.alarm(AlarmCommand(.activate, Alarm(.corrupt, member: 7))))
        #expect(try store.apply(put("a", "2")) == .failure(.corrupt))
        try store.run(.alarm(AlarmCommand(.deactivate, Alarm(.corrupt, member: 7))))
        store.history.commit()
        #expect(try MemoryStore(history: store.history).alarms.isEmpty)
    }

    @Test func totalsCountPutsRemovalsAndLeases() throws {
        var store = try MemoryStore(history: MemoryHistory())
        try store.run(put("a", "12"), put("a", "345"), .compact(CompactCommand(revision: 3)))
        while store.compactStep(budget: 1) {}
        for ttl: Int64 in [1, 2, 3, 4, 5, 1 << 30] { try store.run(.leaseGrant(LeaseGrantCommand(id: ttl, ttl: ttl))) }
        #expect(store.totals.putBytes == 7)
        #expect(store.totals.compactedRecords == 1)
        #expect(store.totals.leasesByTTL.prefix(4) == [1, 1, 2, 1])
        #expect(store.totals.leasesByTTL.last == 1)
    }
}
