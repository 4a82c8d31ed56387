import IngressModel
import IngressPlanning
import LaunchModel
import Testing

@Suite struct PreviewCertificateTests {
    private var world = World()

    init() { world.put(HostKeys.domain, DomainSettings(domain: "example.com")) }

    private mutating func wantPreviews(_ count: Int, below domain: String = "example.com") -> [String] {
        let hosts: [String] = (0..<count).map { (number: Int) -> String in
            PreviewContract.label(of: "\(number)", assembly: "shop", index: 0) + "." + domain
        }
        for host in hosts { world.want(host) }
        return hosts
    }

    /// These names come after the previews' in the alphabet.
    private mutating func wantProduction(_ count: Int) {
        for number in 0..<count { world.want("shop\(number).example.com") }
    }

    private func countOrders(beginningWith prefix: String) -> Int {
        world.calls.filter { $0.host.hasPrefix(prefix) }.count
    }

    @Test(arguments: [1, 2]) mutating func aHundredPreviewsLeaveProductionItsNames(organisations: Int) {
        if organisations == 2 { world.want("other.example.org", in: "b") }
        _ = wantPreviews(100)
        world.run(for: day)
        wantProduction(60)
        world.run(for: day)
        let expected: Int = 32 / organisations
        #expect(countOrders(beginningWith: "preview-") == PreviewLimits.weeklyCertificates)
        #expect(countOrders(beginningWith: "shop") == expected)
    }

    @Test mutating func productionGoesFirstAndPreviewsStopShortOfTheWeeksLimit() {
        _ = wantPreviews(10)
        wantProduction(30)
        world.run(for: day)
        let first: [String] = world.calls.prefix(30).map(\.host)
        #expect(first.allSatisfy { $0.hasPrefix("shop") })
        #expect(world.calls.count == PreviewLimits.weeklyCertificatesOfAll)
    }

    @Test mutating func aPreviewThatWaitsIsServedWithoutAProblemAndGetsItsTurn() {
        let hosts = wantPreviews(20)
        world.run(for: day)
        let records: [HostRecord] = hosts.compactMap { world[$0] }
        let waiting: [HostRecord] = records.filter { $0.acme == nil }
        #expect(waiting.count == 4)
        for record in waiting {
            #expect(record.served?.source == .authority)
            #expect(record.problem == nil)
        }
        world.run(for: 7 * day)
        for host in hosts { #expect(world[host]?.served?.source == .acme) }
    }

    @Test mutating func previewsLeaveMostOrdersOfThreeHoursToProduction() {
        _ = wantPreviews(120, below: "example.org")
        world.run(for: hour)
        wantProduction(5)
        world.run(for: hour)
        #expect(countOrders(beginningWith: "preview-") == PreviewLimits.recentOrders)
        #expect(countOrders(beginningWith: "shop") == 5)
    }
}
