import Certificates
import EtcdClient
import Foundation
import LaunchModel
import TestSupport
import Testing
import Trust

/// One member as a process, open or secure, and its clients.
private struct Site {
    let directory: String
    let endpoint: String
    /// Nil in an open cluster.
    let trust: MachineTrust?
    let clients = Shared<[EtcdClient]>([])

    /// - Parameter identity: nil for the machine's admin.
    func client(as identity: Identity? = nil, key: PrivateKey? = nil, seals: Bool = true, user: String? = nil) throws
        -> EtcdClient
    {
        var options = EtcdClientOptions()
        options.requestTimeout = .seconds(60)
        options.attemptTimeout = .seconds(30)
        options.credentials = user.map { EtcdCredentials(user: $0, password: "word") }
        if seals { options.sealSecrets() }
        if let trust, let keyring = trust.keyring {
            let key = try key ?? PrivateKey()
            let certificate = try keyring.authority.issue(
                for: key.publicKey, identity: identity ?? .program(.admin, on: trust.machine), hosts: [],
                lifetime: 86_400,
                at: Date())
            let path = "\(directory)/\(UUID().uuidString)"
            try key.pem.write(toFile: path + ".key", atomically: false, encoding: .utf8)
            try certificate.pem.write(toFile: path + ".crt", atomically: false, encoding: .utf8)
            options.tls = EtcdTLS(
                authoritiesFile: trust.directory.authoritiesFile, certificateFile: path + ".crt", keyFile: path + ".key"
            )
        }
        let client = try EtcdClient(endpoints: [endpoint], options: options)
        clients.change { $0.append(client) }
        return client
    }
}

private func withSite(isSecure: Bool, _ body: (Site) async throws -> Void) async throws {
    let directory = NSTemporaryDirectory() + "sealing-\(UUID().uuidString)"
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let server = try StoreProcess(in: directory)
    var trust: MachineTrust?
    if isSecure {
        // A machine with a certificate and without data would look for its cluster.
        try await server.start()
        let first = try EtcdClient(endpoints: [server.endpoint])
        try await eventually("the member has data") { (try? await first.put("ready", "")) != nil }
        await first.close()
        try await server.kill()
        trust = try MachineTrust.found(
            in: TrustDirectory(dataDirectory: directory + "/m1"), name: "m1", hosts: ["127.0.0.1"],
            keyring: Keyring(authority: Authority(at: Date())),
            founding: MachineTrust.Founding(secret: .random(), discoveryURL: nil, founders: [:]))
    }
    try await server.start()
    let site = Site(directory: directory, endpoint: "127.0.0.1:\(server.port)", trust: trust)
    await #expect(throws: Never.self) {
        let admin = try site.client()
        try await eventually("the member is ready") {
            guard let read = try? await admin.get(.key(TrustKeys.state)) else { return false }
            return !isSecure || read.first != nil
        }
        try await body(site)
    }
    for client in site.clients.value { await client.close() }
    try await server.kill()
}

private let specification = Keys.specification("shop")

@Suite(.serialized) struct SealingClientTests {
    @Test func everyAnswerIsOpenedAndTheStoreHasOnlySealedValues() async throws {
        try await withSite(isSecure: true) { site in
            let (client, raw) = (try site.client(), try site.client(seals: false))
            let first = try await client.put(specification, "one").header.revision
            var options = WatchOptions()
            options.wantsPrevious = true
            var updates = try site.client().watch(.prefix(Keys.root), from: first + 1, options: options)
                .makeAsyncIterator()
            #expect(try await client.put(specification, "two", wantsPrevious: true).previous?.valueText == "one")
            let nested = Transaction().then(.put(specification, "three"), .get(.key(specification)))
            let result = try await client.commit(.if(.isAbsent(specification)).else(.transaction(nested)))
            guard !result.succeeded, case .transaction(let inner)? = result.answers.first else {
                Issue.record("the other branch has run")
                return
            }
            #expect(inner.get(1)?.first?.valueText == "three" && result.header.revision == first + 2)
            for try await page in client.pages(of: .prefix(Keys.assemblies)) {
                #expect(page.first?.valueText == "three")
            }
            let stored = try #require(await raw.get(.key(specification)).first)
            #expect(stored.isSealed && !stored.valueText.contains("three"))

            // A copy under another key, a damaged value and an unknown key id pass as they are.
            let foreign = SealedValue.seal([1], named: stored.key, by: .random(), keyID: "0123456789abcdef")
            let junk = [stored.value, Array(stored.value.dropLast()), Array(stored.value.prefix(12)), foreign]
            for value in junk { try await raw.put(Keys.state("shop"), value) }
            try await raw.put(Keys.state("shop"), "plain")
            var seen: [WatchEvent] = []
            while seen.count < 7, let update = try await updates.next() {
                if case .events(let events) = update { seen += events }
            }
            #expect(seen.map(\.kv.value) == ["two", "three"].map(\.etcdBytes) + junk + ["plain".etcdBytes])
            #expect(seen.first?.previous?.valueText == "one")
            await #expect(throws: EtcdError.self) {
                try await client.commit(.if(.value(.key(specification), .equal, "three")))
            }
            #expect(
                try await client.delete(.key(specification), wantsPrevious: true).previous.first?.valueText == "three")
        }
    }

    @Test func aRotationReachesRunningClientsAndResealingKeepsLeases() async throws {
        try await withSite(isSecure: true) { site in
            let (client, raw) = (try site.client(), try site.client(seals: false))
            let lease = try await raw.grantLease(timeToLive: .seconds(3_600)).id
            try await client.put("/megam/reports/n1/shop.web.0", "{}", lease: lease)
            for number in 1...40 { try await client.put(Keys.event("shop", number), "event") }
            for key in ["/app/a", "/app/shop/own", "/app/shop/secrets/db", "/app/shop-2/secrets/db"] {
                try await raw.put(key, "plain")
            }
            try await raw.put(Keys.state("shop"), "\0sealed:damaged")

            let id = try await raw.ask(ChangeKeysCall.rotateSealingKey).sealingKeyID
            try await client.put(specification, "after")
            #expect(try await raw.get(.key(specification)).first.flatMap { SealedValue($0.value) }?.keyID == id)
            let before = try await raw.sealingCensus()
            #expect(before.current == 1 && before.former == 41 && before.plain == 2)
            let after = try await raw.reseal()
            #expect(after.current == 44 && after.outstanding == 0 && after.rewritten == 43)
            #expect(after.damaged == [Keys.state("shop")])
            #expect(try await raw.reseal().rewritten == 0)
            let report = try await client.get("/megam/reports/n1/shop.web.0").first
            #expect(report?.valueText == "{}" && report?.lease == lease)
            #expect(try await raw.get("/app/shop/own").first?.valueText == "plain")
            #expect(try await client.get("/app/shop-2/secrets/db").first?.valueText == "plain")
        }
    }

    @Test func eachIdentityGetsOnlyItsKeys() async throws {
        try await withSite(isSecure: true) { site in
            let (admin, trust) = (try site.client(), try #require(site.trust))
            let url = try JoinURL(#require(await admin.ask(TicketCall.create(TicketTerms(role: .worker))).first).url)
            let worker = try await MachineTrust.join(
                in: TrustDirectory(dataDirectory: site.directory + "/w1"), name: "w1", hosts: [], by: url, at: admin
            ).trust
            let instance = try #require(InstanceID("shop.web.0"))
            var component = ComponentSpecification(name: "web", command: "true")
            component.secrets = [SecretReference(variable: "A", source: .key, location: "/app/shop/secrets/used")]
            let assignment = Assignment(instance: instance, launch: 1, generation: 1, run: true, component: component)
            let token = try await admin.put(Keys.assignment("w1", instance), assignment.json).header.revision
            component.secrets = [SecretReference(variable: "A", source: .key, location: "/app/shop/secrets/other")]
            try await admin.put(
                Preflight.ID(instance, on: "w1").key, Preflight(replaces: 1, component: component, ports: []).json)
            try await admin.addUser("reader", password: "word")
            try await admin.addRole("reader")
            try await admin.grantPermission(KeyPermission(.read, .prefix(Keys.events("shop"))), to: "reader")
            try await admin.grantRole("reader", to: "reader")

            let node = [Scope(.node, "w1"), Scope(.node, "w2")]
            let secrets = [Scope(.secret, "shop/used"), Scope(.secret, "shop/other")]
            let events = [Scope(.events, "shop"), Scope(.events, "bank")]
            let (assembly, lifecycle, analytics) = (
                Scope(.assembly, "shop"), Scope(.lifecycle, "shop"), Scope(.analytics)
            )
            let others = [assembly, lifecycle, analytics, Scope(.catalogue), Scope(.plans), Scope(.cloud)]
            let all = node + secrets + events + others
            func granted(to identity: Identity, key: PrivateKey? = nil) async throws -> Set<Scope> {
                let answer = try await site.client(as: identity, key: key).ask(ScopeKeysCall(scopes: all))
                return Set(all.filter { answer.keys.key(of: $0, id: answer.keyID ?? "") != nil })
            }
            #expect(
                try await granted(to: .machine(worker.machine), key: worker.key) == [
                    node[0], secrets[0], events[0], lifecycle,
                ])
            #expect(
                try await granted(to: .component(instance: "shop.web.0", assignment: token, on: worker.machine)) == [])
            let ofEngine = node + secrets + events + [assembly, Scope(.cloud)]
            #expect(try await granted(to: .program(.engine, on: trust.machine)) == Set(ofEngine))
            #expect(
                try await granted(to: .program(.analytics, on: trust.machine)) == Set(secrets + [assembly, analytics]))
            #expect(try await granted(to: .program(.gateway, on: trust.machine)) == Set(all))
            let key = try PrivateKey()
            #expect(try await granted(to: .person(name: "reader", id: key.publicKey.id), key: key) == [events[0]])

            // A reader without the key still gets the other values of a range.
            try await site.client(as: .program(.gateway, on: trust.machine)).put("/megam/cloud/credentials/a", "key")
            try await admin.put("/megam/cloud/pools/a", "pool")
            let clouds = KeyRange.prefix("/megam/cloud/")
            let hidden = try await site.client(as: .program(.analytics, on: trust.machine)).get(clouds).kvs
            #expect(hidden.map(\.isSealed) == [true, false])
            let opened = try await site.client(as: .program(.engine, on: trust.machine)).get(clouds).kvs
            #expect(opened.map(\.valueText) == ["key", "pool"])

            try await admin.delete(.key(Keys.assignment("w1", instance)))
            #expect(try await granted(to: .machine(worker.machine), key: worker.key) == [node[0]])
        }
    }

    @Test func anOpenClusterStaysPlainUntilItsStateSaysOtherwise() async throws {
        try await withSite(isSecure: false) { site in
            let (client, raw) = (try site.client(), try site.client(seals: false))
            try await client.put(specification, "one")
            let keyring = Keyring(authority: try Authority(at: Date()))
            func setStage(_ stage: Stage) async throws {
                try await raw.put(
                    TrustKeys.state, TrustJSON.bytes(of: TrustState(of: keyring, stage: stage, discoveryURL: nil)))
            }
            try await setStage(.encrypted)
            try await client.put(specification, "two")
            // The client has not heard of the change, and this member has no key to give.
            try await setStage(.closed)
            await #expect(throws: EtcdError.self) { try await client.put(specification, "three") }
            await #expect(throws: EtcdError.self) { try await site.client().put(specification, "three") }
            #expect(try await raw.get(.key(specification)).first?.valueText == "two")
        }
    }

    @Test func aUserOfAnOpenClusterNeedsNoRightToTheState() async throws {
        try await withSite(isSecure: false) { site in
            let raw = try site.client(seals: false)
            for name in ["root", "engine"] {
                try await raw.addUser(name, password: "word")
                try await raw.addRole(name)
                try await raw.grantRole(name, to: name)
            }
            try await raw.grantPermission(KeyPermission(.readWrite, .prefix(Keys.root)), to: "engine")
            let engine = try site.client(user: "engine")
            try await engine.put(specification, "before")
            try await raw.enableAuthentication()
            for client in [engine, try site.client(user: "engine")] {
                try await client.put(specification, "after")
                let refusal = await #expect(throws: EtcdError.self) {
                    try await client.put("/app/shop/secrets/db", "x")
                }
                #expect(refusal?.reason == .permissionDenied)
            }
            #expect(try await engine.get(.key(specification)).first?.valueText == "after")
        }
    }
}
