import IngressModel
import IngressPlanning
import LaunchModel
import Testing

@Suite struct CertificatePlannerTests {
    let shop = "shop.example.com"

    private func kinds(_ record: HostRecord?) -> [Cause.Kind] { record?.problem?.chain.map(\.kind) ?? [] }
    private func times(_ world: World, in unit: Int64) -> [Int64] {
        world.calls.map { ($0.time.milliseconds - World.start.milliseconds) / 1_000 / unit }
    }

    @Test func withoutAnAdminsWordTheAuthoritySignsAndNothingIsContacted() {
        var world = World(acme: false)
        world.want(shop)
        world.want("strict.example.com", .acme)
        world.want("plain.example.com", .off)
        world.run(for: 400 * day)
        #expect(world[shop]?.served?.source == .authority && world[shop]?.problem == nil && world.calls.isEmpty)
        #expect(kinds(world["strict.example.com"]) == [.certificatePending, .acmeNotSetUp])
        #expect(world["plain.example.com"] == HostRecord(organisation: "a") && world.writes == 7)
    }

    @Test func aCertificateIsRenewedAfterTwoThirdsAndNothingIsWrittenBetween() {
        var world = World()
        world.want(shop)
        world.want("shop.test")
        world.run(for: minute)
        let writes = world.writes
        world.run(for: 59 * day)
        #expect(world.writes == writes && world[shop]?.authority == nil && world[shop]?.problem == nil)
        world.run(for: 70 * day)
        #expect(times(world, in: day) == [0, 60, 120] && world["shop.test"]?.served?.source == .authority)
    }

    @Test func failuresBackOffAndSayWhy() {
        var world = World()
        world.broken = [shop]
        world.want(shop)
        world.run(for: day)
        #expect(times(world, in: minute) == [0, 1, 6, 21, 81, 261, 621, 1_341])
        #expect(kinds(world[shop]) == [.certificateFailed, .challengeFailed] && world[shop]?.problem?.count == 8)
        #expect(world[shop]?.problem?.nextSteps.map(\.action) == [.renewCertificate, .pointHost])
        world.broken = []
        world.renew(shop)
        world.run(for: minute)
        #expect(world[shop]?.served?.source == .acme && world[shop]?.problem == nil)
    }

    @Test(arguments: [25, 700] as [Int64]) func theBackOffEndsWhenTheNameBeginsToPointHere(minutes: Int64) {
        var world = World()
        world.put(HostKeys.entrance, PublicAddress(addresses: ["203.0.113.7"], isLasting: true))
        world.broken = [shop]
        world.situation.pointing[shop] = .nowhere
        world.want(shop)
        world.run(for: minutes * minute)
        // The next engine has no answer yet.
        world.situation.pointing = [:]
        world.run(for: 1)
        #expect(world[shop]?.dnsProblem?.kind == .hostPointsNowhere)
        world.broken = []
        world.situation.pointing[shop] = .here
        world.run(for: 10)
        #expect(world[shop]?.served?.source == .acme && world[shop]?.dnsProblem == nil)
    }

    @Test(arguments: [true, false]) func impatientPeopleStayWithinTheLimits(isBroken: Bool) {
        var world = World()
        world.broken = isBroken ? [shop] : []
        world.want(shop)
        for _ in 0..<60 {
            world.run(for: 3 * minute)
            world.renew(shop)
        }
        #expect(world.calls.count == (isBroken ? 12 : 4))
    }

    @Test func thePauseThatTheServiceAsksForOutlastsARenewal() {
        var world = World()
        world.want(shop)
        world.run(for: 7)
        world = withOutcome(.failed(Cause(.acmeRateLimited), retryAt: world.now.adding(seconds: 2 * day)), world)
        world.renew(shop)
        world.run(for: 3 * day)
        #expect(times(world, in: day) == [0, 2])
    }

    @Test(arguments: [
        ("shop.203-0-113-7.sslip.io", "--wildcard-service nip.io"), ("shop.203-0-113-7.nip.io", "domain set DOMAIN"),
        ("shop.example.com", "wait for the next try"),
    ])
    func aRateLimitHasANextStep(host: String, advice: String) {
        let cause = Cause.certificateFailed(name: host, count: 1, time: nil, because: Cause(.acmeRateLimited))
        #expect(NextStep.describe(cause.nextSteps).contains(advice))
    }

    @Test func onlyAPublicServiceWithoutADomainWarnsOfTheSharedLimit() {
        var acme = AcmeSettings(directory: "https://acme.test/directory", agreedAt: .now)
        #expect(DomainSettings().sharedLimitWarnings(with: acme).first?.contains("sslip.io") == true)
        #expect(DomainSettings(domain: "example.com").sharedLimitWarnings(with: acme).isEmpty)
        acme.trusted = "a private authority"
        #expect(DomainSettings().sharedLimitWarnings(with: acme).isEmpty)
    }

    @Test func aForgottenAccountIsRegisteredAgain() {
        var world = World()
        world.want(shop)
        world.run(for: 7)
        world = withOutcome(.failed(Cause(.acmeRefused), isAccountLost: true), world)
        #expect(world.situation.state.account?.url == nil)
        world.run(for: hour)
        #expect(world[shop]?.served?.source == .acme)
    }

    /// Ends the running order otherwise than the service would.
    private func withOutcome(_ outcome: Outcome, _ world: World) -> World {
        var world = world
        #expect(world.situation.running == [.order(host: shop)])
        world.situation.running = []
        world.answers = []
        world.situation.outcomes[.order(host: shop)] = outcome
        world.run(for: 1)
        return world
    }

    @Test func ordersWaitForADoorAndFollowAChangeOfService() {
        var world = World()
        world.situation.doors = .down
        world.want(shop)
        world.run(for: day)
        #expect(kinds(world[shop]) == [.certificatePending, .certificateNeedsDoor] && world.calls.isEmpty)
        world.situation.doors = .ready
        world.run(for: minute)
        world.setAcme("other")
        world.run(for: minute)
        #expect(world[shop]?.served?.origin == "other")
    }

    @Test func anOwnCertificateServesOnlyItsOrganisationAndOneLabel() {
        var world = World()
        world.addOwn("*.example.com", days: 100)
        world.want(shop)
        world.want("own.example.com", .own)
        world.want("a.b.example.com", .own)
        world.want("other.example.com", .own, in: "b")
        world.run(for: 85 * day)
        #expect(world[shop]?.served?.source == .own && world.calls.isEmpty)
        for host in ["a.b.example.com", "other.example.com"] { #expect(kinds(world[host]) == [.certificateMissing]) }
        world.run(for: 2 * day)
        #expect(kinds(world["own.example.com"]) == [.certificateExpiring] && world[shop]?.acme != nil)
        world.run(for: 14 * day)
        #expect(kinds(world["own.example.com"]) == [.certificateExpired] && world[shop]?.served?.source == .acme)
    }

    @Test func anUnusedNameKeepsItsCertificateForAWeekAndNeverForAnotherOrganisation() {
        var world = World()
        world.want(shop)
        world.run(for: minute)
        let first = world[shop]?.acme
        world.situation.wanted = [:]
        world.run(for: 6 * day)
        #expect(world[shop]?.served == nil && world[shop]?.reservedUntil != nil)
        world.want(shop)
        world.run(for: minute)
        #expect(world[shop]?.served == first && first != nil)
        world.want(shop, in: "b")
        world.run(for: minute)
        #expect(world[shop]?.served != first)
        world.situation.wanted = [:]
        world.run(for: 8 * day)
        #expect(world[shop] == nil && world.situation.state.secrets.isEmpty)
    }

    @Test func manyBrokenNamesDoNotHoldUpARenewal() {
        var world = World()
        world.want(shop)
        world.run(for: 60 * day - hour)
        for number in 0..<70 {
            world.want("n\(number).example.org", in: "b")
            world.broken.insert("n\(number).example.org")
        }
        world.run(for: hour + minute)
        #expect(world.calls.count == 102 && world.calls.last?.host == shop)
        world.want("new.example.com")
        world.run(for: minute)
        #expect(world["new.example.com"]?.served?.source == .acme)
    }

    @Test(arguments: [1, 2]) func theWeeksCertificatesBelowTheDomainAreSharedOut(organisations: Int) {
        var world = World()
        world.put(HostKeys.domain, DomainSettings(domain: "example.com"))
        if organisations == 2 { world.want("other.example.org", in: "b") }
        world.run(for: minute)
        for number in 0..<60 { world.want("n\(number).example.com") }
        world.run(for: 6 * day)
        #expect(world.calls.count { $0.host.hasSuffix(".example.com") } == 48 / organisations)
        world.run(for: 16 * day)
        #expect((0..<60).allSatisfy { world["n\($0).example.com"]?.acme != nil })
    }

    @Test func aNewOwnerGetsTheLimitsOfAHostAndNotItsFailure() {
        var world = World()
        world.broken = [shop]
        for organisation in ["a", "b", "c", "d", "e", "f"] {
            world.want(shop, in: organisation)
            world.run(for: 30)
        }
        #expect(world.calls.count == 4 && world[shop]?.attempts?.failure == nil)
    }

    @Test func aClockThatWasAheadBlocksNothing() {
        var world = World()
        world.now = World.start.adding(seconds: 365 * day)
        world.broken = [shop]
        world.want(shop)
        world.run(for: hour)
        world.now = World.start
        world.broken = []
        world.calls = []
        world.run(for: minute)
        #expect(world[shop]?.served?.source == .acme)
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>) func afterAnyFaultsEveryHostGetsItsCertificate(seed: UInt64) {
        var world = World(seed: seed)
        let hosts = (0..<6).map { "h\($0).example.com" }
        world.faults = 15
        for _ in 0..<40 {
            let host = hosts[world.random.next(below: hosts.count)]
            switch world.random.next(below: 7) {
            case 0: world.situation.wanted[host] = nil
            case 1: world.broken.formSymmetricDifference([host])
            case 2: world.renew(host)
            case 3: world.situation.doors = world.situation.doors == .ready ? .down : .ready
            case 4: world.addOwn(host, days: 5)
            default: world.want(host)
            }
            world.run(for: [10, hour, 10 * day][world.random.next(below: 3)])
        }
        world.faults = 0
        world.broken = []
        world.situation.doors = .ready
        world.calls = []
        world.run(for: 8 * day)
        for host in world.situation.wanted.keys {
            #expect(world[host]?.served?.source == .acme && world[host]?.problem == nil, "\(host)")
        }
    }
}

@Suite struct RouteClaimTests {
    @Test func aHostIsOneOrganisationsAndAnAddressOneAssemblys() {
        let held = RouteClaim(organisation: "a", addresses: ["shop.test/api", "tcp:5432"])
        let addresses = ["shop.test", "shop.test/api", "tcp:5432", "tcp:6379", "www.shop.test"]
        let own = held.objections(to: RouteClaim(organisation: "a", addresses: addresses), holder: "api")
        #expect(own.map(\.name) == ["shop.test/api", "tcp:5432"] && own.allSatisfy { $0.names == ["api"] })
        let foreign = held.objections(to: RouteClaim(organisation: "b", addresses: addresses), holder: "api")
        #expect(foreign.map(\.kind) == [.hostTaken, .hostTaken, .routeTaken] && foreign.allSatisfy { $0.names == nil })
    }

    @Test func theStrictestRouteOfAHostChoosesItsCertificate() {
        let routes = [RouteSpecification.TLS.off, .own, .auto].map { RouteSpecification(host: "a.test", tls: $0) }
        let hosts = WantedHost.all(of: [("a", routes), ("b", [RouteSpecification(host: "a.test"), .init(tcp: 1)])])
        #expect(hosts == ["a.test": WantedHost(organisation: "a", tls: .own)])
    }
}
