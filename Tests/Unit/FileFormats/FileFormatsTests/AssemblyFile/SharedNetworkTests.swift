import AssemblyFile
import LaunchModel
import Testing

@Suite struct SharedNetworkFileTests {
    private func read(owner: String = "network: bridge", sharer: String = "network: 'component:vpn'", more: String = "")
        throws -> AssemblySpecification
    {
        let text = "name: a\ncomponents:\n  vpn: {image: a, \(owner)}\n  app: {image: b, \(sharer)}\n\(more)"
        return try AssemblyFile.read(Array(text.utf8), file: "", inputs: [:]) { _ in FileBundle(digest: "", bytes: 0) }
    }

    @Test(arguments: ["component:vpn", "none"])
    func earlierReleasesCanReadTheRecordAndNeverGetIt(network: String) throws {
        let app = try #require(try read(sharer: "network: '\(network)'").component("app"))
        #expect(app.container?.writtenNetwork == network && app.container?.network == .bridge)
        #expect(app.neededCapabilities.map(\.capability) == [.networkModesInEngine, .networkModes])
    }

    @Test(arguments: [
        ("network: host", "no container on a bridge"), ("network: none", "no container on a bridge"),
        ("network: 'component:app'", "a network of its own"), ("network: bridge, count: 0", "the same count"),
        ("network: bridge, kind: job, restart: never", "is a job"), ("network: other", "component:NAME"),
        ("network: bridge, depends-on: [app]", "wait for each other"),
        ("network: bridge, update: {order: start-first}", "stops first"),
    ])
    func anOwnerThatCannotServeIsRefused(owner: String, fix: String) throws {
        let error = try #require(throws: AssemblyFileError.self) { try read(owner: owner) }
        #expect(error.text.contains(fix), "\(error)")
    }

    @Test(arguments: [
        ("network: 'component:vpn', ports: [http]", "belongs to vpn"), ("network: none, ports: [http]", "no network"),
        ("network: 'component:vpn', health: {tcp: 80}", "check by `command`"),
    ])
    func onlyAnOwnerHasPorts(sharer: String, fix: String) throws {
        let error = try #require(throws: AssemblyFileError.self) { try read(sharer: sharer) }
        #expect(error.text.contains(fix), "\(error)")
    }

    @Test func noPolicyKeepsThemApart() throws {
        let policy = "policies:\n  far: {components: [vpn, app], apart: node}\n"
        let error = try #require(throws: AssemblyFileError.self) { try read(more: policy) }
        #expect(error.text.contains("remove app here"), "\(error)")
    }
}
