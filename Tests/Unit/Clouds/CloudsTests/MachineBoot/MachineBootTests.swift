import CloudModel
import EtcdClient
import Foundation
import LaunchModel
import Logging
import TestSupport
import Testing
import Trust

@testable import MachineBoot

@Suite(.serialized) struct MachineBootTests {
    private let scene: Scene

    init() throws { scene = try Scene() }

    private func machine(_ name: String) -> PoolMachine {
        var template = MachineTemplate(size: "s", image: "i")
        template.labels = ["disk": "ssd", NodeRecord.poolLabel: "another"]
        var machine = PoolMachine(
            name: name, pool: "web", cloud: "c", zone: "a", template: template, purpose: .init(.minimum), at: .now)
        machine.reservation = Reservation("shop.vm.0")
        return machine
    }

    /// Each call is another engine.
    private var boot: MachineBoot { MachineBoot(packageFolder: scene.packages, logger: Logger(label: "test")) }

    /// A secure cluster is founded by one machine alone, and its client is the engine.
    private func withCluster(isSecure: Bool, _ body: (EtcdClient) async throws -> Void) async throws {
        let server = try StoreProcess(in: scene.root, options: isSecure ? ["--initial-cluster=", "--found=3"] : [])
        try await server.start()
        await #expect(throws: Never.self) {
            var options = EtcdClientOptions()
            options.requestTimeout = .seconds(60)
            if isSecure {
                try await eventually("the engine's credentials") { !scene.read("m1/credentials/engine.pem").isEmpty }
                let (folder, own) = (scene.root + "/m1/credentials", scene.root + "/m1/credentials/engine.pem")
                options.tls = EtcdTLS(authoritiesFile: folder + "/ca.crt", certificateFile: own, keyFile: own)
            }
            let endpoint = EtcdEndpoint(host: "127.0.0.1", port: server.port, usesTLS: isSecure)
            let client = try EtcdClient(endpoints: [endpoint], options: options)
            defer { Task { await client.close() } }
            try await eventually("the store") {
                (try? await client.get(.key(TrustKeys.state)))?.kvs.count == (isSecure ? 1 : 0)
            }
            try await client.put(Keys.organisation("shop"), Ownership(organisation: "acme").json)
            for name in ["@admins", "default", "acme", "other"] {
                try await client.put(CloudKeys.sshKeys(name), AuthorizedKeys(lines: ["key of " + name]).json)
            }
            try await body(client)
        }
        try await server.kill()
    }

    @Test func aSecureClustersMachineGetsTheSameBytesUntilItIsReleased() async throws {
        try await withCluster(isSecure: true) { client in
            #expect(try await client.get(.key("/gulp/voters")).first?.valueText == "3")
            await #expect(throws: CloudError.self) {
                try await boot.userData(for: machine("p-1"), joinSeconds: 60, by: client)
            }
            try scene.add("gulpd")
            let first = try await boot.userData(for: machine("p-1"), joinSeconds: 60, by: client)
            let config = try CloudConfig.read(first.text)
            #expect(config.hostname == "p-1" && config.keys == ["key of @admins"])
            #expect(try await scene.run(config.script).succeeded)
            let url = try JoinURL(scene.read("input"))
            #expect(url.secret.id == first.ticket && url.role == .worker)
            #expect(
                try await client.get(.key(CloudKeys.userData("p-1"))).first?.valueText.contains(url.secret.text)
                    == false)

            try await client.put(Keys.rules(of: "acme"), OrganisationRules(permissions: [.root]).json)
            #expect(try await boot.userData(for: machine("p-1"), joinSeconds: 60, by: client) == first)
            let second = try await boot.userData(for: machine("p-2"), joinSeconds: 60, by: client)
            #expect(try CloudConfig.read(second.text).keys == ["key of @admins", "key of acme"])

            func join() async throws -> [String: String] {
                let directory = TrustDirectory(dataDirectory: scene.root + "/p-1")
                return try await MachineTrust.join(in: directory, name: "p-1", hosts: [], by: url, at: client).trust
                    .membership.labels
            }
            #expect(
                try await join() == [
                    "disk": "ssd", "zone": "a", "megam.pool": "web", "megam.reserved-for": "shop.vm.0",
                ])
            try await boot.release("p-1", by: client)
            await #expect(throws: TrustRefusal.unknownURL) { try await join() }
            #expect(try await client.get(.key(CloudKeys.userData("p-1"))).first == nil)

            var ingress = machine("p-3")
            ingress.template.labels[NodeRecord.doorLabel] = "true"
            let script = try await CloudConfig.read(boot.userData(for: ingress, joinSeconds: 60, by: client).text)
                .script
            #expect(script.contains("door=true") && !config.script.contains("door=true"))
        }
    }

    @Test func anOpenClustersMachineJoinsByAddress() async throws {
        try scene.add("gulpd")
        try await withCluster(isSecure: false) { client in
            let data = try await boot.userData(for: machine("p-1"), joinSeconds: 60, by: client)
            let config = try CloudConfig.read(data.text)
            #expect(data.ticket == nil && config.keys == ["key of @admins", "key of default", "key of acme"])
            #expect(try await scene.run(config.script).succeeded)
            #expect(scene.read("input").hasPrefix("127.0.0.1:"))
            // A second process on this machine finds the standard port taken, and names it beside its own.
            let second = try await boot.userData(for: machine("p-2"), joinSeconds: 60, by: client)
            #expect(try CloudConfig.read(second.text).script.contains("http://127.0.0.1:2391/"))
            #expect(scene.read("calls").contains("disk=ssd,megam.pool=web,megam.reserved-for=shop.vm.0"))
            try await boot.release("p-1", by: client)
        }
    }
}
