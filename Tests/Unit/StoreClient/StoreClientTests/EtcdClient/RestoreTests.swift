import EtcdClient
import Foundation
import Synchronization
import TestFiles
import TestSupport
import Testing

extension WithServers {
    @Suite struct Restores {
        @Test func anotherClusterAtTheSameAddressEndsWatchesAndLeases() async throws {
            let replacements = Replacements()
            var options = EtcdClientOptions()
            options.onStoreReplaced = { replacement in replacements.all.withLock { $0.append(replacement) } }
            try await withCluster(options: options) { cluster, client in
                let keeper = try await client.keepLease(timeToLive: .seconds(600))
                for _ in 0..<5 { try await client.put("key", "old") }
                let before = try await client.get("key").header
                var updates = client.watch(.key("key"), from: before.revision + 1).makeAsyncIterator()
                #expect(try await updates.next() == .started(from: before.revision + 1))

                // A restart changes nothing.
                let old = cluster.servers[0]
                try await old.kill()
                try await old.start()
                _ = try await client.get("key", timeout: .seconds(30))
                #expect(keeper.loss == nil && replacements.all.withLock { $0.isEmpty })

                try await old.kill()
                let new = Server(
                    name: "other", executable: try TestFiles.program("gulpd"), directory: cluster.directory,
                    clientPort: old.port, peerPort: try TestSupport.freePorts(1)[0])
                try await new.start()
                do {
                    let after = try await client.get("key", timeout: .seconds(30)).header
                    try await eventually("the lease is lost") { keeper.loss != nil }
                    #expect(try await updates.next() == .compacted(after.revision))
                    #expect(try await updates.next() == nil)
                    let told = replacements.all.withLock { $0.map { [$0.formerClusterID, $0.clusterID] } }
                    #expect(told == [[before.clusterID, after.clusterID]])

                    updates = client.watch(.key("key"), from: after.revision + 1).makeAsyncIterator()
                    #expect(try await updates.next() == .started(from: after.revision + 1))
                    #expect(try await client.keepLease(timeToLive: .seconds(600)).loss == nil)
                } catch { Issue.record(error) }
                try await new.kill()
            }
        }
    }
}

private final class Replacements: Sendable {
    let all = Mutex<[StoreReplacement]>([])
}
