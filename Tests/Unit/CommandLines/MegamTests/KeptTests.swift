import EtcdClient
import LaunchModel
import TestSupport
import Testing

@testable import MegamCommands

/// Tests kept directories, the adoption of nodes, and jobs that are to run again.
extension WithStore {
    @Test func whatIsKeptIsListedAndDeletedByName() async throws {
        try await withStore { store in
            let instance = InstanceID(assembly: "db", component: "store", index: 0)
            let ids = [7, 9].map { KeptDirectory.ID(instance, token: $0) }
            try await store.put(Keys.cluster, ClusterIdentity(id: "a", since: .now))
            let since = Timestamp(milliseconds: Timestamp.now.milliseconds - 7_200_000)
            try await store.put(Keys.kept("n1", ids[0]), KeptDirectory(since: since, bytes: 3 << 20, cluster: "a"))
            try await store.put(Keys.kept("n1", ids[1]), KeptDirectory(since: since, bytes: 1, cluster: "b"))
            try await store.put(Keys.kept("n2", ids[1]), KeptDirectory(since: since, bytes: 1, cluster: "a"))

            let list = await store.megam("volumes")
            #expect(list.status == .done)
            let rows = list.output.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
            #expect(rows.contains(["db.store.0@7", "n1", "3MiB", "2h", "kept"]))
            #expect(rows.contains(["db.store.0@9", "n1", "1B", "2h", "foreign"]))

            // One wrong name, and nothing is deleted.
            let wrong = await store.megam("volumes", "rm", "db.store.0@7", "db.store.0@8")
            #expect(wrong.status == .failed && wrong.errors.contains("no node keeps db.store.0@8"))
            let unclear = await store.megam("volumes", "rm", "db.store.0@9")
            #expect(unclear.status == .usage && unclear.errors.contains("n1 and n2 keep a directory db.store.0@9"))
            #expect(try await store.client.get(.prefix(Keys.agents)).count == 0)

            #expect(await store.megam("volumes", "rm", "db.store.0@7").output == "deleting db.store.0@7 on n1\n")
            #expect(await store.megam("volumes", "rm", "db.store.0@9", "--node", "n2").status == .done)
            let orders = try await store.client.get(.prefix(Keys.agents)).kvs
            #expect(
                orders.map(\.keyText) == [
                    Keys.deletion("n1", .directory(ids[0])), Keys.deletion("n2", .directory(ids[1])),
                ])
            #expect(try Deletion(json: try #require(orders.first).value).by?.contains("@") ?? false)
            #expect(await store.megam("volumes").output.contains("deleting"))
        }
    }

    @Test func aNodeOfAnotherClusterIsShownAndAdopted() async throws {
        try await withStore { store in
            let refusal = NodeRefusal(ownCluster: "b", reason: "it has data of b", address: "10.0.0.1:1", since: .now)
            try await store.put(Keys.refusal("n1"), refusal)
            let nodes = await store.megam("nodes")
            #expect(nodes.status == .done)
            #expect(nodes.errors.contains("n1 at 10.0.0.1:1 does not work for this cluster: it has data of b"))
            #expect(await store.megam("nodes", "adopt", "n2").status == .failed)
            #expect(await store.megam("nodes", "adopt", "n1").output == "adopted n1\n")
            #expect(try await store.client.get(.key(Keys.adoption("n1"))).count == 1)
        }
    }

    @Test func startRunsOnceMoreOnlyWhatItIsToldTo() async throws {
        try await withStore { store in
            _ = try await store.launch("hello")
            let wrong = await store.megam("start", "hello", "--again", "wep")
            #expect(wrong.status == .failed && wrong.errors.contains("did you mean web?"))
            #expect(await store.megam("start", "hello", "--again", "web").status == .done)
            func wanted() async throws -> Wanted? {
                try await store.client.get(.key(Keys.wanted("hello"))).first.map { try Wanted(json: $0.value) }
            }
            #expect(try await wanted() == Wanted(.running, generation: 2, again: ["web": 2]))
            // The next command keeps the request to run again.
            #expect(await store.megam("stop", "hello").status == .done)
            #expect(try await wanted() == Wanted(.stopped, generation: 2, again: ["web": 2]))
        }
    }

    @Test func whatFallsWhileAWaitLooksOnDoesNotCountAsRunning() async throws {
        try await withStore { store in
            try await store.client.put(Keys.engineElection + "/1", "megamd")
            let file = try store.file("name: hello\ncomponents: {web: {command: a, ready-after: 1h}}\n")
            async let outcome = store.megam("launch", file, "--wait")
            var launch: Int64 = 0
            try await eventually("it is in the store") {
                launch = try await store.client.get(.key(Keys.specification("hello"))).first?.createRevision ?? 0
                return launch > 0
            }
            try await store.enter("hello", .running, launch: launch, event: 1)
            try await store.enter("hello", .bootstrapped, launch: launch, event: 2)
            try await store.enter("hello", .posterror, launch: launch, event: 3, reason: "it ended with exit code 7")
            let ended = await outcome
            #expect(ended.status == .assemblyError && ended.errors.contains("exit code 7"))
        }
    }
}
