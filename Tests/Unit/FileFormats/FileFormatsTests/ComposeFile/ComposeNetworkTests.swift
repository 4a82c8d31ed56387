import ComposeFile
import LaunchModel
import Testing

@Suite struct ComposeNetworkTests {
    private let tiers = """
        services:
          proxy: {image: a, networks: [front]}
          app: {image: a, networks: {front: {}, back: {aliases: [api]}}}
          db: {image: a, networks: [back]}
          tool: {image: a}
          agent: {image: a, network_mode: host}
        networks: {front: {}, back: {}}

        """

    private func read(_ text: String, reading: Int = 3) throws -> AssemblySpecification {
        var around = ComposeFile.Surroundings()
        around.reading = reading
        let file = try ComposeFile(Array(text.utf8), file: "compose.yaml", name: "shop", inputs: [:], in: around)
        if let error = file.errors.first { throw error }
        let bundle = FileBundle(digest: String(repeating: "0", count: 64), bytes: 1)
        return try file.read(advice: { _ in nil }, packFiles: { _ in bundle }).specification
    }

    @Test func servicesKeepTheirNetworksUnlessAnEarlierReleaseHasReadTheFile() throws {
        let networks = Dictionary(uniqueKeysWithValues: try read(tiers).components.map { ($0.name, $0.networks ?? []) })
        #expect(
            networks == [
                "proxy": ["front"], "app": ["back", "front"], "db": ["back"], "tool": ["default"], "agent": [],
            ])
        #expect(try read(tiers, reading: 2).components.allSatisfy { $0.networks == nil })
    }

    @Test func aSingleServiceThatMayListenOnItsOwnNameIsWarned() throws {
        func warns(_ text: String) throws -> Bool {
            let file = try ComposeFile(
                Array(text.utf8), file: "compose.yaml", name: "shop", inputs: [:], in: ComposeFile.Surroundings())
            return file.warnings.contains { "\($0)".contains("broker:9092") }
        }
        let text = "services: {broker: {image: a, ports: ['9092'], environment: {LISTEN: 'tcp://broker:9092'}}}"
        let advised: String = text + "\nx-megam: {names: true, own-addresses: true}"
        #expect(
            try warns(text) && !warns(advised) && !warns(text.replacing("image: a", with: "image: a, hostname: broker"))
        )
        #expect(try read(advised).components[0].namesOfOwnAddress.contains("broker"))
    }

    @Test func onlyANewLaunchFindsItsOwnAddressesUnlessItsFileDecides() throws {
        func ownNames(_ text: String, after earlier: AssemblySpecification?) throws -> [String]? {
            var next: AssemblySpecification = try read(text)
            next.settleOwnAddresses(after: earlier)
            return next.component("app")?.namesOfOwnAddress.filter { !$0.hasPrefix("shop") }
        }
        var launched: AssemblySpecification = try read(tiers)
        #expect(try ownNames(tiers, after: launched) == [])
        #expect(
            try ownNames(tiers + "x-megam: {own-addresses: true}", after: launched) == ["app", "api"])
        launched.settleOwnAddresses(after: nil)
        #expect(launched.component("agent")?.findsOwnAddress == nil)
        #expect(try ownNames(tiers, after: launched) == ["app", "api"])
        #expect(try ownNames(tiers + "x-megam: {own-addresses: false}", after: launched) == [])
        #expect(try ownNames(tiers.replacing("app: {", with: "app: {scale: 2, "), after: nil) == [])
    }

    @Test func anEarlierLaunchKeepsItsDeclaredPortsAcrossNetworksUntilItsFileDecides() throws {
        let earlier = try read(tiers, reading: 2)
        var next = try read(tiers)
        #expect(zip(earlier.components, next.components).allSatisfy { $0.runsLike($1) })
        #expect(next.keepCrossingNetworks(after: earlier)?.contains("cross-networks: false") == true)
        var later = try read(tiers)
        #expect(later.keepCrossingNetworks(after: next) != nil && later == next)

        var strict = try read(tiers + "x-megam: {cross-networks: false}")
        #expect(
            strict.keepCrossingNetworks(after: next) == nil
                && !strict.components.contains { $0.crossesNetworks == true })
        var fresh = try read(tiers)
        #expect(fresh.keepCrossingNetworks(after: try read(tiers)) == nil && fresh.separatedPair != nil)
    }
}
