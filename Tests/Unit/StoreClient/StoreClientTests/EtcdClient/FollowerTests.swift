import EtcdClient
import Foundation
import TestSupport
import Testing

/// A follower's copy of some keys, with the number of its reads and failures.
private struct Copy {
    var values: [String: String] = [:]
    var reads = 0
    var failures = 0
}

@Suite struct FollowerTests {
    private func withStore(
        requestTimeout: Duration = .seconds(60), _ body: (StoreProcess, EtcdClient) async throws -> Void
    ) async throws {
        let directory = FileManager.default.temporaryDirectory.path + "/gulp-follower-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let store = try StoreProcess(in: directory)
        try await store.start()
        var options = EtcdClientOptions()
        options.requestTimeout = requestTimeout
        let client = try EtcdClient(endpoints: ["127.0.0.1:\(store.port)"], options: options)
        var failure: (any Error)?
        do {
            try await eventually("the store answers") { (try? await client.get("a")) != nil }
            try await body(store, client)
        } catch { failure = error }
        await client.close()
        try await store.kill()
        if let failure { throw failure }
    }

    /// - Parameter afterRead: runs between each read and its watch.
    private func follow(
        _ client: EtcdClient, into copy: Shared<Copy>, afterRead: @escaping @Sendable () async throws -> Void = {}
    ) -> Task<Void, any Error> {
        let ranges = [KeyRange.prefix("a/"), .prefix("b/")]
        return Task {
            try await StoreFollower(client, of: "the test's keys", logger: nil, pageSize: 2).run { read in
                let stored = try await read.keys(in: ranges).joined().map { ($0.keyText, $0.valueText) }
                copy.change {
                    $0.values = Dictionary(uniqueKeysWithValues: stored)
                    $0.reads += 1
                }
                try await afterRead()
                return ranges
            } events: { events in
                for event in events {
                    if event.kv.valueText == "stop" { throw StoreFollower.Signal.stop }
                    copy.change { $0.values[event.kv.keyText] = event.kind == .put ? event.kv.valueText : nil }
                }
            } failure: { _ in
                copy.change { $0.failures += 1 }
            }
        }
    }

    @Test func itReadsAllPagesAndThenGetsTheChangesOfEachRange() async throws {
        try await withStore { _, client in
            for key in ["a/1", "a/2", "a/3", "a/4", "a/5", "b/1", "c/1"] { try await client.put(key, "old") }
            let copy = Shared(Copy())
            let task = follow(client, into: copy)
            try await eventually("the read") { copy.value.reads > 0 }
            #expect(copy.value.values.keys.sorted() == ["a/1", "a/2", "a/3", "a/4", "a/5", "b/1"])
            try await client.delete(.prefix("a/"))
            try await client.put("b/1", "new")
            try await eventually("both changes") { copy.value.values == ["b/1": "new"] }
            try await client.put("b/1", "stop")
            try await task.value
            #expect(copy.value.reads == 1)
        }
    }

    @Test func aCompactionBringsANewRead() async throws {
        try await withStore { _, client in
            let copy = Shared(Copy())
            let task = follow(client, into: copy) {
                guard copy.value.reads == 1 else { return }
                try await client.put("a/1", "compacted")
                try await client.compact(to: await client.put("c/1", "").header.revision)
            }
            try await eventually("the compacted change") { copy.value.values == ["a/1": "compacted"] }
            #expect(copy.value.reads >= 2)
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
    }

    @Test func itOutlastsAStoreThatIsDown() async throws {
        // The follower's read fails only at its timeout, so this one is short.
        try await withStore(requestTimeout: .seconds(2)) { store, client in
            try await client.put("a/1", "kept", timeout: .seconds(60))
            try await store.kill()
            let copy = Shared(Copy())
            let task = follow(client, into: copy)
            defer { task.cancel() }
            try await eventually("a failure") { copy.value.failures > 0 }
            try await store.start()
            try await eventually("the read") { copy.value.values == ["a/1": "kept"] }
        }
    }
}
