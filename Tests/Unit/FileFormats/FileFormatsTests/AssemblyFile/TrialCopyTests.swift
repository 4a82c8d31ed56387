import Foundation
import LaunchModel
import TestFiles
import Testing

@testable import AssemblyFile

private let id = TrialID(bits: 0xabc)

private let shop = """
    name: shop
    names: true
    keep-revisions: 5
    components:
      web:
        image: app
        network: bridge
        count: 3
        ports: {http: {port: 8080, inside: 80}, spare: {port: 8000-8002}}
        health: {http: /up, port: 8080}
        routes: [{host: shop.example.com}]
        requirements: {cores: 1, zone: west, labels: {disk: ssd}}
        binds: [main.pg]
        secrets: {TOKEN: {secret: token}, RESTIC: {secret: backup-password}, LOGIN: {secret: main.pg}}
        env: {URL: "x://${secrets.RESTIC}:${secrets.TOKEN}"}
      db:
        image: db
        network: bridge
        count: 2
        volumes: {data: /data}
        backup: {schedule: "0 3 * * *", to: "node:n1", password: {secret: backup-password}}
      nightly: {kind: job, command: report, schedule: {cron: "0 3 * * *"}}
    """

private func read(_ text: String, inputs: [String: String] = [:]) throws -> AssemblySpecification {
    try AssemblyFile.read(Array(text.utf8), file: "shop.yaml", inputs: inputs) { _ in
        FileBundle(digest: String(repeating: "a", count: 64), bytes: 10)
    }
}

private func catalogue(_ file: String, inputs: [String: String]) throws -> AssemblySpecification {
    let url = URL(fileURLWithPath: TestFiles.root + "/cluster/catalogue/\(file)")
    return try read(String(contentsOf: url, encoding: .utf8), inputs: inputs)
}

/// Checks that a copy is sound, and has nothing by which it could meet production.
private func expectHarmless(_ copied: AssemblySpecification) {
    #expect(copied.complaint() == nil)
    #expect(copied.policies == nil && copied.keepRevisions == nil && copied.settings == nil)
    for component in copied.components {
        #expect(component.routes == nil && component.backup == nil)
        #expect(component.schedule == nil && component.archive == nil)
        #expect(component.fixedPorts.isEmpty && component.requirements.resources == Resources())
        let secrets = component.secrets ?? []
        let foreign = secrets.filter { !$0.location.hasPrefix(Keys.application(copied.name)) }
        #expect(secrets.contains(TrialContract.latch(of: copied.name)) && foreign.isEmpty)
        guard let container = component.container, container.hasOwnBridge else { continue }
        #expect(container.options?.dns == [TrialContract.nameServer])
    }
}

@Suite struct TrialCopyTests {
    @Test func aCopyKeepsItsInsidesAndLosesItsWaysOut() throws {
        let original = try read(shop)
        #expect(original.trialObstacle == nil)
        let copied = original.trialCopy(in: id, archive: .none)
        expectHarmless(copied)
        #expect(copied.instances.map(\.component) == ["web", "db", "db"])
        let web = try #require(copied.component("web"))
        let inside: [Int?] = (web.ports ?? []).map(\.inside)
        #expect(inside == [80, 8_000])
        #expect(web.health?.port == "http")
        #expect(web.requirements == Requirements(labels: ["disk": "ssd"]))
    }

    @Test func aCopyGetsNeitherTheBackupsPasswordNorProductionsLogin() throws {
        let copied = try read(shop).trialCopy(in: id, archive: .none)
        let web = try #require(copied.component("web"))
        let prefix = "\(Keys.application(copied.name))secrets/"
        let locations = Set((web.secrets ?? []).map(\.location).filter { $0.hasPrefix(prefix) })
        let expected: Set<String> = [prefix + "token", prefix + "main." + id.name(ofCopyOf: "pg")]
        #expect(locations == expected)
        #expect(web.environment["RESTIC"] == "")
        #expect(web.environment["URL"] == "x://:${secrets.TOKEN}")
    }

    @Test func onlyAChangedComponentIsReplacedInTheCopy() throws {
        let first = try read(shop).trialCopy(in: id, archive: .none)
        let second = try read(shop.replacing("image: app", with: "image: app:2")).trialCopy(in: id, archive: .none)
        let same: [Bool] = zip(first.components, second.components).map { $0.runsLike($1) }
        #expect(same == [false, true])
    }

    @Test func theCataloguesDatabaseReadsItsArchiveInOneRevisionOnly() throws {
        let original = try catalogue("postgres/postgres.yaml", inputs: ["archive-url": "offsite"])
        #expect(original.trialObstacle == nil)
        var restoring = original.trialCopy(in: id, archive: .restoring(clients: ["shop"]))
        #expect(restoring.complaint() == nil && restoring.instances.count == 1)
        #expect(restoring.components[0].archive == ArchiveRule(place: .offsite, reads: "postgres"))
        #expect(restoring.components[0].environment[TrialContract.clientsVariable] == "shop")
        let restored = original.trialCopy(in: id, archive: restoring.laterArchiveUse)
        expectHarmless(restored)
        restoring.components[0].archive = nil
        #expect(restoring == restored)
        #expect(!original.trialCopy(in: id, archive: .none).components[0].startsFromArchive)
    }

    @Test func theCataloguesRedisIsCopied() throws {
        let original = try catalogue("redis.yaml", inputs: ["backup-to": "node:n1"])
        #expect(original.trialObstacle == nil)
        expectHarmless(original.trialCopy(in: id, archive: .none))
    }
}
