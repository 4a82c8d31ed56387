import EtcdClient
import Foundation
import TestFiles
import TestSupport
import Testing

/// Does the jobs that others put under `jobs/`. Of all workers one does them; if it dies, the next one goes on.
func work(_ client: EtcdClient, as name: String) async throws {
    // Kept alive from here on. When the process dies the lease ends, and with it the leadership.
    let lease = try await client.keepLease(timeToLive: .seconds(15))
    let leadership = try await client.campaign("workers", value: name, under: lease)
    while true {
        // Read the current jobs, then watch from that revision, so that nothing is missed in between.
        let waiting = try await client.get(.prefix("jobs/"))
        for job in waiting.kvs { try await finish(job, client, leadership) }
        for try await update in client.watch(.prefix("jobs/"), from: waiting.header.revision + 1) {
            guard case .events(let events) = update else { continue }
            for event in events where event.kind == .put { try await finish(event.kv, client, leadership) }
        }
        // The watch has ended because what it was to tell next is compacted: read again.
    }
}

/// Takes the job away and counts it, in one step.
func finish(_ job: KeyValue, _ client: EtcdClient, _ leadership: Leadership) async throws {
    try await client.atomically { store in
        // A worker that was paused for longer than its lease lives leads no longer, and learns it here.
        guard try await store.modRevision(of: leadership.key) != 0 else { throw CancellationError() }
        let done = Int(try await store.text("done") ?? "") ?? 0
        store.put("done", "\(done + 1)")
        store.delete(job.key)
    }
}

/// The example with which EtcdClient.swift explains the client is the code above, and does what it says.
@Suite struct ExampleText {
    @Test func theDocumentedExampleIsTheOneThatIsTested() throws {
        let library = try lines(of: "Sources/StoreClient/EtcdClient/EtcdClient.swift")
        let begin = try #require(library.firstIndex(of: "/// ```swift"))
        let end = try #require(library[begin...].firstIndex(of: "/// ```"))
        let example = library[(begin + 1)..<end].map { String($0.dropFirst("/// ".count)) }
        #expect(example.count > 20)
        let tested = try lines(of: "Tests/Unit/StoreClient/StoreClientTests/EtcdClient/ExampleTests.swift")
        let start = try #require(tested.firstIndex(of: example[0]))
        #expect(Array(tested[start..<(start + example.count)]) == example)
    }

    private func lines(of path: String) throws -> [String] {
        try String(contentsOfFile: "\(TestFiles.root)/\(path)", encoding: .utf8).components(separatedBy: "\n")
    }
}

extension WithServers {
    @Suite struct Example {
        @Test func aWorkerDoesTheJobsAndTheNextOneGoesOnWhenItIsGone() async throws {
            try await withCluster { _, client in
                try await client.put("jobs/1", "")
                let first = Task { try await work(client, as: "first") }
                try await eventually("the job that was there is done") { try await done(client) == 1 }
                let second = Task { try await work(client, as: "second") }
                try await eventually("the second stands") { try await client.get(.prefix("workers/")).count == 2 }
                try await client.put("jobs/2", "")
                try await eventually("the next job is done") { try await done(client) == 2 }
                #expect(try await client.leader(of: "workers")?.valueText == "first")
                // Its lease ends as it would if the process had died.
                let leader = try #require(try await client.leader(of: "workers")?.lease)
                try await client.revokeLease(leader)
                try await client.put("jobs/3", "")
                try await eventually("the third job is done") { try await done(client) == 3 }
                #expect(try await client.leader(of: "workers")?.valueText == "second")
                await #expect(throws: CancellationError.self) { try await first.value }
                #expect(try await client.get(.prefix("jobs/")).count == 0)
                second.cancel()
                _ = await second.result
            }
        }

        private func done(_ client: EtcdClient) async throws -> Int {
            Int(try await client.get("done").first?.valueText ?? "") ?? 0
        }
    }
}
