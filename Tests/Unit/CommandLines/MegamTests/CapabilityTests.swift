import LaunchModel
import Testing

@testable import MegamCommands

extension WithStore {
    @Test func fieldsThatRelease02WouldDropAreRefusedUntilItIsUpgraded() async throws {
        try await withStore { store in
            let job = "components: {web: {kind: job, command: a}}\n"
            let headers = "components: {web: {command: a, health: {http: /, port: 80, headers: {A: b}}}}\n"
            try await store.newNode("n1")
            var status = EngineStatus(leader: "e1", since: .now)
            status.features = [Feature.revisions.rawValue]
            try await store.client.put(Keys.engineElection + "/1", "e1")
            try await store.put(Keys.engineStatus, status)
            try await store.check("launch FILE", job, .failed, says: "components.web.kind needs a newer megamd")
            try await store.put(Keys.engineStatus, EngineStatus(leader: "e1", since: .now))
            try await store.check("launch FILE", job, writes: 1)
            try await store.check("update FILE", headers, .failed, says: "health.headers needs a newer gulpd on n1")
        }
    }

    @Test func aPlanWarnsOfNetworksThatAnOlderAgentWouldNotKeepApart() async throws {
        try await withStore { store in
            let file = """
                names: true
                components:
                  db: {image: "sha256:\(String(repeating: "a", count: 64))", network: bridge, networks: [back]}
                  web: {image: "sha256:\(String(repeating: "b", count: 64))", network: bridge, networks: [front]}
                """
            try await store.newNode("n1")
            let outcome = await store.megam(["plan", try store.file("name: a\n" + file)])
            let said = outcome.output + outcome.errors
            #expect(said.contains("may reach each other: networks needs a newer gulpd on n1"), "\(said)")
        }
    }
}
