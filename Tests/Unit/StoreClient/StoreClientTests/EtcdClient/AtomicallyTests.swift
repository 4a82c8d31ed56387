import EtcdClient
import TestFiles
import TestSupport
import Testing

extension WithServers {
    @Suite struct SoftwareTransactions {
        @Test(arguments: ServerKind.installed)
        func concurrentTransfersLoseNothing(_ kind: ServerKind) async throws {
            try await withCluster(kind) { _, client in
                for account in 0..<4 { try await client.put("account/\(account)", "100") }
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for transfer in 0..<40 {
                        let (from, to) = ("account/\(transfer % 4)", "account/\((transfer / 4 + transfer + 1) % 4)")
                        guard from != to else { continue }
                        group.addTask {
                            try await client.atomically { accounts in
                                let (rich, poor) = (try await accounts.number(from), try await accounts.number(to))
                                accounts.put(from, "\(rich - 1)")
                                accounts.put(to, "\(poor + 1)")
                            }
                        }
                    }
                    try await group.waitForAll()
                }
                let balances = try await client.get(.prefix("account/")).kvs.compactMap { Int($0.valueText) }
                #expect(balances.count == 4 && balances.reduce(0, +) == 400)
            }
        }

        /// Each case gives another client's write between a body's reads and its end, and how often the body then runs.
        @Test(
            arguments: [
                (.serializableSnapshot, "read", 2), (.serializableSnapshot, "written", 2), (.serializable, "read", 2),
                (.serializable, "written", 1), (.repeatableReads, "read", 2), (.repeatableReads, "written", 1),
                (.readCommitted, "read", 1), (.readCommitted, "written", 1),
            ] as [(SoftwareTransaction.Isolation, String, Int)])
        func aBodyRunsAgainAsItsIsolationDemands(
            _ isolation: SoftwareTransaction.Isolation, disturbed: String, runs: Int
        ) async throws {
            try await withCluster { _, client in
                let count = Shared(0)
                let seen = try await client.atomically(isolation: isolation) { store in
                    let seen = try await store.text("read")
                    let run = count.change { count in
                        count += 1
                        return count
                    }
                    if run == 1 { try await client.put(disturbed, "theirs") }
                    store.put("written", "ours")
                    return seen
                }
                #expect(count.value == runs)
                #expect(seen == (runs == 2 && disturbed == "read" ? "theirs" : nil))
                #expect(try await client.get("written").first?.valueText == "ours")
            }
        }

        @Test func readsSeeOneRevisionAndTheBodysOwnWrites() async throws {
            try await withCluster { _, client in
                try await client.put("a", "1")
                try await client.put("b", "1")
                let pairs = try await client.atomically(prefetching: ["b"]) { store in
                    let b = try await store.text("b")
                    _ = try await client.commit(Transaction().then(.put("a", "2"), .put("b", "2")))
                    let a = try await store.text("a")
                    return [a, b]
                }
                // Nothing was written: what was true together is an answer.
                #expect(pairs == ["1", "1"])
                let own = try await client.atomically { store in
                    store.put("a", "3")
                    let written = try await store.text("a")
                    store.delete("a")
                    let deleted = try await store.text("a")
                    return [written, deleted]
                }
                #expect(own == ["3", nil])
                #expect(try await client.get("a").first == nil)
            }
        }

        @Test func anErrorOfTheBodyWritesNothing() async throws {
            try await withCluster { _, client in
                await #expect(throws: Complaint.self) {
                    try await client.atomically { store in
                        store.put("a", "1")
                        throw Complaint("no")
                    }
                }
                let stored = try await client.get("a").first
                #expect(stored == nil)
            }
        }

        @Test func aCompactionUnderItsReadsOnlyMakesTheBodyRunAgain() async throws {
            try await withCluster { _, client in
                try await client.put("a", "1")
                let runs = Shared(0)
                try await client.atomically { store in
                    _ = try await store.get("a")
                    if runs.change({ runs in
                        runs += 1
                        return runs == 1
                    }) {
                        try await client.put("other", "")
                        try await client.compact(to: client.put("other", "").header.revision)
                    }
                    _ = try await store.get("b")
                    store.put("c", "1")
                }
                #expect(runs.value == 2)
                #expect(try await client.get("c").first?.version == 1)
            }
        }
    }

    @Suite struct Pages {
        @Test(arguments: [0, -1] as [Int64])
        func pagesShowOneRevisionWhateverIsWrittenMeanwhile(newest: Int64) async throws {
            try await withCluster { _, client in
                for number in 10..<35 { try await client.put("p/\(number)", "old") }
                var sizes: [Int] = []
                var keys: [String] = []
                for try await page in client.pages(of: .prefix("p/"), size: 10, revision: newest) {
                    sizes.append(page.kvs.count)
                    keys += page.kvs.map(\.keyText)
                    #expect(Set(page.kvs.map(\.valueText)) == ["old"])
                    try await client.put("p/34", "new")
                    try await client.put("p/99", "new")
                }
                #expect(sizes == [10, 10, 5])
                #expect(keys == (10..<35).map { "p/\($0)" })
                var empty = 0
                for try await page in client.pages(of: .prefix("none/")) { empty += page.kvs.isEmpty ? 1 : 100 }
                #expect(empty == 1)
            }
        }
    }

    @Suite struct Upkeep {
        /// Against etcd: what is tested is the client.
        @Test(.enabled(if: TestFiles.hasEtcd, "make deps-test fetches etcd"))
        func aLeaderIsMovedAndAMemberDefragmentedAndAnAlarmDisarmed() async throws {
            try await withCluster(.etcd, members: 3) { cluster, client in
                let leader = try await cluster.leader(client)
                let other = try #require(cluster.servers.first { $0.port != leader.port })
                let id = try await client.status(of: other.endpoint).header.memberID
                try await client.moveLeader(to: id)
                try await eventually("the other one leads") { try await client.status(of: other.endpoint).leader == id }
                await #expect(throws: EtcdError.self) { try await client.moveLeader(to: 1) }
                for server in cluster.servers { try await client.defragment(server.endpoint) }
                let wasRaised = try await client.disarm(Alarm(memberID: id, kind: .noSpace))
                #expect(!wasRaised)
                #expect(try await client.alarms() == [])
            }
        }
    }
}

extension SoftwareTransaction {
    fileprivate mutating func number(_ key: String) async throws -> Int { Int(try await text(key) ?? "") ?? 0 }
}
