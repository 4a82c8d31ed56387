import EtcdClient
import Foundation
import TestSupport
import Testing

extension WithServers {
    @Suite struct EndpointSyncTests {
        @Test func aMemberThatStartsLateIsFoundLongBeforeTheNextInterval() async throws {
            let cluster = try Cluster(.gulpd, members: 3)
            for server in cluster.servers.prefix(2) { try await server.start() }
            var options = EtcdClientOptions.followingMembers
            options.endpointSyncInterval = .seconds(3600)
            let client = try EtcdClient(endpoints: [cluster.endpoints[0]], options: options)
            await #expect(throws: Never.self) {
                try await eventually("the second member is known") { await client.endpoints.count == 2 }
                try await cluster.servers[2].start()
                try await eventually("the third member is known") { await client.endpoints.count == 3 }
            }
            await client.close()
            for server in cluster.servers { try await server.kill() }
            try FileManager.default.removeItem(atPath: cluster.directory)
        }
    }
}
