import ByteCoding
import SeededRandom
import Testing

@testable import StateMachine

@Suite struct WatchTests {
    /// A store and its hub, driven as the apply machine does.
    private struct Bench {
        var store: MemoryStore
        var hub: WatchHub
        init() throws {
            store = try MemoryStore(history: MemoryHistory(), cacheBytes: 0)
            hub = WatchHub(revision: store.revision)
        }
        mutating func run(_ commands: StoreCommand...) throws -> [WatchDelivery] {
            for command in commands { try store.run(command) }
            return try hub.publish(store.takeEvents(), from: store)
        }
        mutating func watch(_ key: String, _ end: String = "", from revision: Int64 = 0, prev: Bool = false) throws
            -> WatchID
        {
            try hub.create(
                WatchRequest(key: bytes(key), rangeEnd: bytes(end), startRevision: revision, previousKV: prev)
            ).get()
        }
        mutating func catchUp(_ records: Int = 1000) throws -> [WatchDelivery] {
            try hub.catchUp(from: store, CatchUpLimits(records: records))
        }
    }

    /// `PUT a=1 (was a=0)`, from the encoded event.
    private func describe(_ event: [UInt8]) throws -> String {
        try event.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            var text = "PUT"
            while !reader.isAtEnd {
                switch try reader.requireVarint() {
                case 0x08: text = try reader.requireVarint() == 1 ? "DELETE" : "?"
                case 0x12:
                    let kv = try KeyValueRecord(decoding: Array(bytes[try reader.requireRange()]))
                    text +=
                        " \(String(decoding: kv.key, as: UTF8.self))=\(String(decoding: kv.value, as: UTF8.self))@\(kv.modRevision)"
                case 0x1a: text += try " was " + recordText(Array(bytes[reader.requireRange()]))
                default: text += "?"
                }
            }
            return text
        }
    }

    private func describe(_ deliveries: [WatchDelivery]) throws -> [String] {
        try deliveries.map { delivery in
            switch delivery.content {
            case .events(let events): try "\(delivery.watch.number): " + events.map(describe).joined(separator: ", ")
            case .compacted(let revision): "\(delivery.watch.number): compacted \(revision)"
            }
        }
    }

    @Test func aPutThatCreatesItsKeyHasNothingBeforeItInTheSameRevisionEither() throws {
        var bench = try Bench()
        _ = try bench.watch("a", prev: true)
        _ = try bench.run(put("a", "1"))
        // From a key on: the one form of deletion that a put of the same transaction may follow.
        let again = TransactionCommand(success: [
            .deleteRange(DeleteRangeCommand(key: bytes("a"), rangeEnd: [0])),
            .put(PutCommand(key: bytes("a"), value: bytes("2"))),
        ])
        #expect(again.validate(maxTxnOps: 128) == nil)
        let expected = "DELETE a=@3 was a=1, PUT a=2@3"
        #expect(try describe(bench.run(.transaction(again))) == ["1: " + expected])
        _ = try bench.watch("a", from: 3, prev: true)
        #expect(try describe(bench.catchUp()) == ["2: " + expected])
    }

    @Test func aWatchIsToldOfNoRevisionBeforeItsStart() throws {
        var bench = try Bench()
        let request = WatchRequest(key: bytes("a"), startRevision: 3, progressNotify: true)
        let id = try bench.hub.create(request).get()
        _ = try bench.run(put("b", "1"))
        #expect(!bench.hub.hasProgress(id) && bench.hub.quietWatches() == [])
        _ = try bench.run(put("b", "2"))
        #expect(bench.hub.hasProgress(id) && bench.hub.quietWatches() == [id])
    }

    @Test func eventsReachKeysRangesAndEverythingFromAKeyOn() throws {
        var bench = try Bench()
        _ = try bench.watch("b")
        _ = try bench.watch("a", "c")
        _ = try bench.hub.create(WatchRequest(key: bytes("b"), rangeEnd: [0])).get()
        #expect(
            try describe(bench.run(put("a", "1"), put("b", "2"), put("z", "3"))) == [
                "1: PUT b=2@3", "2: PUT a=1@2, PUT b=2@3", "3: PUT b=2@3, PUT z=3@4",
            ])
        #expect(
            try describe(bench.run(delete("a", "c"))) == [
                "1: DELETE b=@5", "2: DELETE a=@5, DELETE b=@5", "3: DELETE b=@5",
            ])
        #expect(bench.hub.create(WatchRequest(key: bytes("b"), rangeEnd: bytes("a"))) == .failure(.emptyWatchRange))
        #expect(bench.hub.cancel(WatchID(number: 2)) == true)
        #expect(bench.hub.cancel(WatchID(number: 2)) == false)
        #expect(try describe(bench.run(put("a", "1"))) == [])
    }

    /// Of two nested transactions the second may delete what the first has put: two events of one revision.
    @Test func aWatchFromTheCompactedRevisionSeesAllOfIt() throws {
        var bench = try Bench()
        let first = TransactionCommand(success: [.put(PutCommand(key: bytes("a"), value: bytes("1")))])
        let second = TransactionCommand(success: [.deleteRange(DeleteRangeCommand(key: bytes("a")))])
        _ = try bench.run(
            .transaction(TransactionCommand(success: [.transaction(first), .transaction(second)])),
            .compact(CompactCommand(revision: 2)))
        while bench.store.compactStep(budget: 9) {}
        _ = try bench.watch("a", from: 2)
        #expect(try describe(bench.catchUp()) == ["1: PUT a=1@2, DELETE a=@2"])
        _ = try bench.run(put("b", "1"), .compact(CompactCommand(revision: 3)))
        while bench.store.compactStep(budget: 9) {}
        _ = try bench.watch("a", from: 3)
        #expect(try describe(bench.catchUp()) == [] && bench.store.core.index.count == 1)
    }

    @Test func filtersAndPreviousRecordsAreEachWatchsOwn() throws {
        var bench = try Bench()
        _ = try bench.watch("a", prev: true)
        _ = try bench.watch("a")
        _ = try bench.hub.create(WatchRequest(key: bytes("a"), noPut: true, previousKV: true)).get()
        _ = try bench.hub.create(WatchRequest(key: bytes("a"), noDelete: true)).get()
        #expect(try describe(bench.run(put("a", "1"))) == ["1: PUT a=1@2", "2: PUT a=1@2", "4: PUT a=1@2"])
        #expect(
            try describe(bench.run(put("a", "2"), delete("a"))) == [
                "1: PUT a=2@3 was a=1, DELETE a=@4 was a=2", "2: PUT a=2@3, DELETE a=@4", "3: DELETE a=@4 was a=2",
                "4: PUT a=2@3",
            ])
        // From the history it reads the same.
        _ = try bench.watch("a", from: 2, prev: true)
        #expect(try describe(bench.catchUp()) == ["5: PUT a=1@2, PUT a=2@3 was a=1, DELETE a=@4 was a=2"])
    }

    @Test func aWatchFromThePastCatchesUpInSlicesWhileOthersGoOn() throws {
        var bench = try Bench()
        for number in 0..<10 { _ = try bench.run(put("a", "\(number)"), put("b", "x")) }
        let live = try bench.watch("a")
        let late = try bench.watch("a", from: 3)
        let later = try bench.watch("a", from: 18)
        #expect(bench.hub.isSynced(live) && !bench.hub.isSynced(late) && bench.hub.needsCatchUp)
        var seen: [Int64: [String]] = [:]
        func collect(_ deliveries: [WatchDelivery]) throws {
            for delivery in deliveries {
                guard case .events(let events) = delivery.content else { continue }
                seen[delivery.watch.number, default: []] += try events.map(describe)
            }
        }
        try collect(bench.catchUp(4))
        #expect(seen[2]?.count == 2 && seen[1] == nil)
        try collect(bench.run(put("a", "live")))
        #expect(seen[1] == ["PUT a=live@22"])
        var slices = 0
        while bench.hub.needsCatchUp {
            try collect(bench.catchUp(4))
            slices += 1
        }
        #expect(slices > 3)
        #expect(seen[2] == (1..<10).map { "PUT a=\($0)@\(2 + 2 * $0)" } + ["PUT a=live@22"])
        #expect(seen[3] == ["PUT a=8@18", "PUT a=9@20", "PUT a=live@22"])
        #expect(bench.hub.isSynced(late) && bench.hub.isSynced(later))
        #expect(try describe(bench.run(put("a", "all"))).count == 3)
    }

    @Test func aRevisionIsNeverSplit() throws {
        var bench = try Bench()
        let puts = (0..<10).map { Operation.put(PutCommand(key: bytes("k\($0)"), value: [])) }
        _ = try bench.run(.transaction(TransactionCommand(success: puts)), put("k0", "1"))
        _ = try bench.watch("k", "l", from: 1)
        guard case .events(let first)? = try bench.catchUp(3).first?.content else {
            Issue.record("no events")
            return
        }
        #expect(first.count == 10)
        #expect(try describe(bench.catchUp(3)) == ["1: PUT k0=1@3"])
    }

    @Test func aWatchOfTheFutureWaitsForItsRevision() throws {
        var bench = try Bench()
        _ = try bench.watch("a", from: 4)
        #expect(
            try describe(bench.run(put("a", "2"), put("a", "3"), put("a", "4"), put("a", "5"))) == [
                "1: PUT a=4@4, PUT a=5@5"
            ])
    }

    @Test func aWatchFromBeforeTheCompactionIsCancelled() throws {
        var bench = try Bench()
        _ = try bench.run(put("a", "1"), put("a", "2"), delete("a"))
        _ = try bench.run(put("b", "1"), .compact(CompactCommand(revision: 4)))
        while bench.store.compactStep(budget: 9) {}
        _ = try bench.watch("a", from: 3)
        _ = try bench.watch("a", from: 4, prev: true)
        #expect(try describe(bench.catchUp()) == ["1: compacted 4", "2: DELETE a=@4"])
        #expect(bench.hub.count == 1 && !bench.hub.needsCatchUp)
    }

    @Test func aSlowWatchFallsBehindAndMissesNothing() throws {
        var bench = try Bench()
        let slow = try bench.watch("a")
        _ = try bench.run(put("a", "1"))
        bench.hub.fallBehind(slow, from: 2, paused: true)
        #expect(try bench.run(put("a", "2")).isEmpty)
        #expect(!bench.hub.needsCatchUp)
        #expect(try bench.catchUp().isEmpty)
        bench.hub.resume(slow)
        #expect(try describe(bench.catchUp()) == ["1: PUT a=1@2, PUT a=2@3"])
        bench.hub.fallBehind(slow, from: 3)
        #expect(try describe(bench.catchUp()) == ["1: PUT a=2@3"])
        #expect(try describe(bench.run(put("a", "3"))) == ["1: PUT a=3@4"])
    }

    @Test func theHistoryIsReadElsewhereForWatchesFarBehind() throws {
        var bench = try Bench()
        bench.hub.nearRevisions = 5
        for number in 0..<30 { _ = try bench.run(put("a", "\(number)")) }
        let far = try bench.watch("a", from: 2)
        let paused = try bench.watch("a", from: 3)
        let near = try bench.watch("a", from: 30)
        let compacted = bench.store.compactedRevision
        #expect(bench.hub.hasNearWatches(compactedRevision: compacted))
        #expect(try describe(bench.catchUp()) == ["\(near.number): PUT a=28@30, PUT a=29@31"])
        #expect(bench.hub.needsCatchUp && !bench.hub.hasNearWatches(compactedRevision: compacted))
        #expect(try bench.catchUp().isEmpty)

        var seen: [WatchID: [String]] = [:]
        var parts = 0
        while let part = bench.hub.beginCatchUp(from: bench.store) {
            parts += 1
            // The store goes on while the part is read, and one watch's client comes to a stand.
            let live = try bench.run(put("a", "live"), .compact(CompactCommand(revision: 1 + Int64(parts))))
            #expect(live.map(\.watch) == [near])
            while bench.store.compactStep(budget: 9) {}
            if parts == 2 { bench.hub.pause(paused) }
            for delivery in bench.hub.finish(try part.read(CatchUpLimits(records: 7))) {
                guard case .events(let events) = delivery.content else { continue }
                seen[delivery.watch, default: []] += try events.map(describe)
            }
            if parts == 2 { bench.hub.resume(paused) }
            guard parts < 20 else { break }
        }
        for delivery in try bench.catchUp() {
            guard case .events(let events) = delivery.content else { continue }
            seen[delivery.watch, default: []] += try events.map(describe)
        }
        let all = (0..<30).map { "PUT a=\($0)@\($0 + 2)" } + (0..<parts).map { "PUT a=live@\($0 + 32)" }
        #expect(parts > 4 && parts < 20)
        #expect(seen[far] == all)
        #expect(seen[paused] == Array(all.dropFirst()))
        #expect(bench.hub.isSynced(far) && bench.hub.isSynced(paused) && !bench.hub.needsCatchUp)
    }

    @Test func whatWasNotPassedOnComesFromTheHistory() throws {
        var bench = try Bench()
        let left = try bench.watch("a")
        let later = try bench.watch("a", from: 4)
        #expect(try bench.run(put("a", "1")).map(\.watch) == [left])
        #expect(try bench.run(put("a", "2"), put("a", "3")).map(\.watch) == [left, later])
        bench.hub.takeBack(left)
        bench.hub.takeBack(later)
        #expect(try describe(bench.catchUp()) == ["1: PUT a=2@3, PUT a=3@4", "2: PUT a=3@4"])
        #expect(try bench.run(put("a", "4")).count == 2)
    }

    @Test func aLargeDeliveryIsDividedBetweenRevisions() throws {
        var bench = try Bench()
        _ = try bench.watch("a", "z")
        let value = String(repeating: "x", count: 400 << 10)
        let three = StoreCommand.transaction(
            TransactionCommand(success: ["a", "b", "c"].map { .put(PutCommand(key: bytes($0), value: bytes(value))) }))
        func counts(_ deliveries: [WatchDelivery]) -> [Int] {
            deliveries.map { if case .events(let events) = $0.content { events.count } else { 0 } }
        }
        #expect(try counts(bench.run(put("a", value), three, put("a", value), put("b", ""))) == [4, 2])
        _ = try bench.watch("a", "z", from: 1)
        #expect(try counts(bench.catchUp()) == [4, 2])
    }

    @Test func progressIsForSyncedWatchesThatAskedForIt() throws {
        var bench = try Bench()
        _ = try bench.run(put("a", "1"))
        let now = try bench.hub.create(WatchRequest(key: bytes("a"), progressNotify: true)).get()
        let past = try bench.hub.create(WatchRequest(key: bytes("a"), startRevision: 1, progressNotify: true)).get()
        _ = try bench.watch("a")
        #expect(bench.hub.quietWatches() == [now])
        _ = try bench.catchUp()
        #expect(bench.hub.quietWatches() == [now], "the other was told of events since")
        #expect(bench.hub.quietWatches() == [now, past])
        _ = try bench.run(put("a", "2"))
        #expect(bench.hub.quietWatches() == [])
        #expect(bench.hub.quietWatches() == [now, past])
    }

    @Test func aMatcherFindsWhatAScanWould() {
        var random = SplitMix64(seed: 4)
        var matcher = WatchMatcher()
        var model: [(slot: Int, range: KeyRange)] = []
        func key() -> [UInt8] { (0...random.below(3)).map { _ in UInt8(random.below(4)) } }
        func end() -> [UInt8] {
            switch random.below(5) {
            case 0: [0]
            case 1: []
            default: key() + [1]
            }
        }
        for slot in 0..<3000 {
            if random.below(3) == 0, !model.isEmpty {
                let (slot, range) = model.remove(at: random.below(model.count))
                matcher.remove(slot, range)
            } else {
                let range = KeyRange(key: key(), rangeEnd: end())
                model.append((slot, range))
                matcher.insert(slot, range)
            }
            guard slot % 10 == 0 else { continue }
            let probe = key()
            var found: [Int] = []
            matcher.match(probe) { found.append($0) }
            #expect(found.sorted() == model.filter { $0.range.contains(probe) }.map(\.slot).sorted())
        }
        for (slot, range) in model { matcher.remove(slot, range) }
        #expect(matcher.isEmpty)
    }
}

private func recordText(_ record: [UInt8]) throws -> String { try text(record) }
