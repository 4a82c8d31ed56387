import Testing

@testable import StoreSimulation

/// Tests the requests that the simulator's clients generate.
@Suite struct WorkloadTests {
    /// Calls `body` with many requests of many seeds.
    private func draw(_ body: (Workload.Planned) -> Void) -> Census {
        var census = Census()
        for seed in UInt64(1)...60 {
            var random = SimulationRandom(seed: seed)
            let swarm = Swarm(from: &random, SimulationOptions(seed: seed))
            var workload = Workload(swarm, &random)
            var client = ClientMemory(client: 3, keys: swarm.keys)
            for revision in Int64(1)...300 {
                body(workload.next(for: &client, .init(revision: revision, compactable: revision), &census))
            }
        }
        return census
    }

    /// In particular no key is written twice, by etcd's rules, unless that was meant.
    @Test func aRequestIsInvalidOnlyWhereThatWasMeant() {
        var flaws: Set<StoreError> = []
        _ = draw { planned in
            #expect(planned.request.refusal == planned.flaw, "\(planned.request)")
            if let flaw = planned.flaw { flaws.insert(flaw) }
        }
        #expect(flaws.count == 6, "\(flaws)")
    }

    @Test func everyKindOfRequestIsDrawn() {
        var nested = 0
        var readOnly = 0
        let census = draw { planned in
            switch planned.request {
            case .write(.transaction(let transaction)):
                let inner = (transaction.success + transaction.failure).contains {
                    if case .transaction = $0 { true } else { false }
                }
                if inner { nested += 1 }
            case .read(.transaction, _): readOnly += 1
            default: break
            }
        }
        let kinds: [Census.Kind] = [
            .puts, .gets, .pastReads, .transactions, .deletes, .compactions, .hashes, .invalidRequests, .leaseGrants,
            .leaseRenewals, .leaseRevocations, .leaseQueries, .alarmsRaised,
        ]
        for kind in kinds { #expect(census[kind] > 0, "\(kind)") }
        #expect(nested > 100 && readOnly > 100)
    }

    @Test func valuesKeepTheirOrderAsNumbers() {
        var random = SimulationRandom(seed: 1)
        let space = KeySpace(Swarm(from: &random, SimulationOptions(seed: 1)))
        let numbers: [UInt64] = [0, 1, 2, 255, 256, 1 << 40, .max]
        for (smaller, larger) in zip(numbers, numbers.dropFirst()) {
            #expect(space.value(smaller).lexicographicallyPrecedes(space.value(larger)))
            #expect(space.number(ofValue: space.value(larger)) == larger)
        }
        #expect(space.number(ofValue: [1, 2]) == nil)
    }
}
