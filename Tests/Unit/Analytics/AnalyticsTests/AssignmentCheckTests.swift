import EtcdClient
import Foundation
import LaunchModel
import TestSupport
import Testing

@testable import Analytics

@Suite struct AssignmentCheckTests {
    @Test func inASecureClusterANodeSpeaksOnlyForTheRunsThatItHasHad() async throws {
        let directory = NSTemporaryDirectory() + "analytics-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let server = try StoreProcess(in: directory)
        try await server.start()
        let client = try EtcdClient(endpoints: [server.endpoint])
        do { try await checkRuns(client) } catch { Issue.record(error) }
        await client.close()
        try await server.kill()
        try? FileManager.default.removeItem(atPath: directory)
    }

    private func checkRuns(_ client: EtcdClient) async throws {
        _ = try await client.get("ready", timeout: .seconds(120))
        let web = InstanceID(assembly: "shop", component: "web", index: 0)
        let token = try await client.put(Keys.assignment("w1", web), "{}").header.revision
        func accepted(token: Int64) async throws -> [String] {
            var nodes: [String] = []
            for node in ["w1", "w2"] {
                var check = AssignmentCheck(node: node, store: client)
                if try await check.accepts(web, token: token) { nodes.append(node) }
            }
            return nodes
        }
        #expect(try await accepted(token: token) == ["w1", "w2"])
        try await client.put("/gulp/trust/public/state", "{}")
        #expect(try await accepted(token: token) == ["w1"])
        for wrong in [0, token - 1, .max] { #expect(try await accepted(token: wrong) == []) }
        _ = try await client.commit(Transaction().then(.delete(.key(Keys.assignment("w1", web)))))
        #expect(try await accepted(token: token) == ["w1"])
    }
}
