import EtcdAPI
import Foundation
import Replica
import SeededRandom
import Testing

@testable import EtcdServer

/// Procedures that run against one store, a step at a time, in an order drawn from a seed.
private struct World {
    var store: Store<MemoryHistory>
    var watches: WatchHub
    var random: SplitMix64
    var procedures: [Int: any Procedure] = [:]
    /// The next steps of each procedure.
    var steps: [Int: [ProcedureStep]] = [:]
    private var watchers: [WatchID: Int] = [:]

    init(seed: UInt64) throws {
        store = try Store(history: MemoryHistory())
        watches = WatchHub(revision: store.revision)
        random = SplitMix64(seed: seed)
    }

    mutating func start(_ id: Int, _ procedure: any Procedure) {
        var procedure = procedure
        steps[id] = procedure.begin()
        procedures[id] = procedure
    }

    mutating func apply(_ command: StoreCommand) throws -> CommandOutcome {
        let outcome = try store.apply(command)
        try tell(try watches.publish(store.takeEvents(), from: store))
        return outcome
    }

    private mutating func tell(_ deliveries: [WatchDelivery]) throws {
        for delivery in deliveries {
            guard let id = watchers[delivery.watch], case .events(let events) = delivery.content else { continue }
            let decoded = try events.map { try Mvccpb_Event(serializedBytes: $0) }
            let next = procedures[id]?.observed(decoded, revision: delivery.revision) ?? []
            steps[id, default: []] += next
            // Another watch takes this one's place, which from here on tells nothing any more.
            if next.contains(where: { if case .watch = $0 { true } else { false } }) { stopWatches(of: id) }
        }
    }

    private mutating func stopWatches(of id: Int) {
        for watch in watchers.filter({ $0.value == id }).keys {
            watches.cancel(watch)
            watchers[watch] = nil
        }
    }

    /// Performs the next step of a procedure; answers those that are for its client.
    mutating func turn(_ id: Int) throws -> ProcedureStep? {
        guard let step = steps[id]?.first else { return nil }
        steps[id]?.removeFirst()
        switch step {
        case .propose(let command): try receive(id, try apply(command))
        case .read(let transaction):
            try receive(id, try store.readTransaction(transaction).map { .transaction($0) })
        case .watch(let request):
            stopWatches(of: id)
            watchers[try watches.create(request).get()] = id
            while watches.needsCatchUp { try tell(try watches.catchUp(from: store)) }
        case .send: return step
        case .respond, .fail:
            end(id)
            return step
        }
        return nil
    }

    private mutating func receive(_ id: Int, _ outcome: CommandOutcome) throws {
        steps[id, default: []] += procedures[id]?.received(try outcome.get()) ?? []
    }

    mutating func end(_ id: Int) {
        stopWatches(of: id)
        procedures[id] = nil
        steps[id] = nil
    }

    /// Picks a procedure that has a step to take.
    mutating func anyone() -> Int? { steps.filter { !$0.value.isEmpty }.keys.sorted().randomElement(using: &random) }
}

@Suite struct ProcedureTests {
    /// Some give up while they wait; all others get the lock, one at a time, in the order in which they came.
    @Test(arguments: 1...40) func aLockHasOneOwnerAtATimeInTheOrderOfArrival(seed: Int) throws {
        var world = try World(seed: UInt64(seed))
        let name = Array("lock".utf8)
        for lease in 1...8 {
            // A lease of one's own, or one that the procedure makes.
            let brought = Int64(lease.isMultiple(of: 3) ? 0 : lease)
            if brought != 0 { _ = try world.apply(.leaseGrant(LeaseGrantCommand(id: brought, ttl: 60))) }
            world.start(lease, QueueProcedure(.lock, name: name, lease: brought, newLease: Int64(lease)))
        }
        var owner: Int?
        var served: [Int] = []
        var left: Set<Int> = []
        var created: [Int: Int64] = [:]
        while let id = world.anyone() ?? owner {
            let isWaiting = world.procedures[id]?.withdrawal != nil
            if isWaiting, left.count < 3, Int.random(in: 0..<6, using: &world.random) == 0 {
                if let withdrawal = world.procedures[id]?.withdrawal { _ = try world.apply(withdrawal) }
                world.end(id)
                left.insert(id)
            } else if let step = try world.turn(id) {
                guard case .respond(.lock(let key), _) = step else {
                    Issue.record("\(id) got \(step)")
                    return
                }
                #expect(owner == nil, "\(id) has the lock while \(owner ?? 0) does")
                owner = id
                served.append(id)
                let queue = try world.store.range(WaitingQueue(name: name).first).get()
                let first = try #require(queue.kvs.first)
                let record = try Mvccpb_KeyValue(serializedBytes: first)
                #expect(Array(record.key) == key && record.lease == Int64(id))
                created[id] = record.createRevision
            }
            if let current = owner, Int.random(in: 0..<10, using: &world.random) == 0 || world.anyone() == nil {
                owner = nil
                _ = try world.apply(
                    .deleteRange(DeleteRangeCommand(key: WaitingQueue(name: name).key(of: Int64(current)))))
            }
        }
        #expect(Set(served) == Set(1...8).subtracting(left))
        #expect(served.compactMap { created[$0] } == created.values.sorted())
        #expect(world.watches.count == 0)
        #expect(try world.store.range(WaitingQueue(name: name).first).get().kvs.isEmpty)
    }

    @Test func whoLosesTheLeaseWhileWaitingIsTold() throws {
        var world = try World(seed: 1)
        for lease: Int64 in 1...2 {
            _ = try world.apply(.leaseGrant(LeaseGrantCommand(id: lease, ttl: 60)))
            world.start(Int(lease), QueueProcedure(.lock, name: [1], lease: lease, newLease: 9))
            while world.steps[Int(lease)]?.isEmpty == false { _ = try world.turn(Int(lease)) }
        }
        #expect(Array(world.procedures.keys) == [2])
        _ = try world.apply(.leaseRevoke(LeaseRevokeCommand(id: 2)))
        _ = try world.apply(.leaseRevoke(LeaseRevokeCommand(id: 1)))
        var last: ProcedureStep?
        while world.procedures[2] != nil { last = try world.turn(2) }
        #expect(last == .fail("mutex: session is expired"))
    }

    @Test func anObserverSeesEachProclamationAndEachLeader() throws {
        var world = try World(seed: 1)
        let queue = WaitingQueue(name: Array("e".utf8))
        var seen: [String] = []
        func run() throws {
            while let id = world.anyone() {
                if case .send(.leader(let record), _) = try world.turn(id) {
                    seen.append(String(decoding: record.value, as: UTF8.self))
                }
            }
        }
        func put(_ candidate: Int64, _ value: String) throws {
            _ = try world.apply(.put(PutCommand(key: queue.key(of: candidate), value: Array(value.utf8))))
        }
        world.start(0, ObserveProcedure(name: Array("e".utf8)))
        try run()
        #expect(seen == [])
        try put(1, "a")
        try put(1, "b")
        try put(2, "not yet")
        try run()
        try put(1, "c")
        try put(2, "d")
        try run()
        #expect(seen == ["a", "b", "c"])
        _ = try world.apply(.deleteRange(DeleteRangeCommand(key: queue.key(of: 1))))
        try run()
        #expect(seen == ["a", "b", "c", "d"])
    }
}
