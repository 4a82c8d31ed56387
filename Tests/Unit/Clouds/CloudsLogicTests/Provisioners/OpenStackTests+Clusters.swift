import CloudModel
import LaunchModel
import Testing

@testable import Provisioners

/// The calls that only a created cluster needs.
extension OpenStackTests {
    private var needs: ClusterNeeds {
        ClusterNeeds(template: MachineTemplate(size: "small", image: FakeOpenStack.image), machines: 3, zones: [])
    }

    private func voter(_ name: String, sharesAddress: Bool = true) -> MachineRequest {
        var voter = request(name)
        voter.doorPorts = [80, 443]
        voter.sharesAddress = sharesAddress
        voter.isVoter = true
        return voter
    }

    private func addRouter() async {
        await wire.change { $0.add("ports", ["network_id": "inside", "device_owner": "network:router_interface"]) }
    }

    private func openPorts() async -> Set<String> {
        let rules = await wire.api.all("security-group-rules").filter { $0["protocol"] != nil }
        return Set(rules.map { "\($0["port_range_min"] ?? "") \($0["remote_ip_prefix"] ?? "")" })
    }

    private func hintedGroups() async -> [String?] {
        await wire.calls("POST servers").map { JSONTree(parsing: $0.body)["os:scheduler_hints"]["group"].text }
    }

    @Test func theAddressIsReservedOnceAndOutlivesItsMachines() async throws {
        let driver = try driver()
        #expect(try await driver.address() == nil)
        await wire.disturb("POST floatingips", [.lostAnswer])
        #expect(await failure { try await driver.reserveAddress() }?.kind == .noAnswer)
        let reserved = try await driver.reserveAddress()
        let first = try await driver.create(voter("m1")).id
        #expect(await counts("floatingips") == [1])
        let second = try await driver.create(voter("m2", sharesAddress: false)).id
        #expect(await counts("floatingips") == [2])

        #expect(await failure { try await driver.moveAddress(to: first) }?.kind == .busy)
        await wire.change {
            $0.add("ports", ["device_id": first])
            $0.update("ports", where: "name", is: "m2", ["device_id": second])
        }
        await wire.disturb("PUT floatingips", [.lostAnswer])
        for id in [first, second, second] {
            try await driver.moveAddress(to: id)
            #expect(try await driver.address()?.machineID == id)
        }
        #expect(await counts("floatingips") == [1])
        for id in [first, second] { try await driver.delete(id: id) }
        #expect(try await driver.address() == reserved)
        try await driver.cleanUp()
        #expect(await counts("floatingips", "security-groups", "os-server-groups") == [0, 0, 0])
    }

    @Test func anotherClustersAddressAndGroupsAreLeftAlone() async throws {
        let theirs = try driver(owner: CloudOwner(id: "c10"))
        _ = try await theirs.reserveAddress()
        let foreign = try await theirs.create(voter("m1")).id
        _ = try await driver().reserveAddress()
        #expect(await failure { try await driver().moveAddress(to: foreign) }?.kind == .refused)
        try await driver().setDoorPorts([])
        try await driver().cleanUp()
        #expect(await counts("floatingips", "security-group-rules", "os-server-groups") == [1, 4, 1])
    }

    @Test func theDoorsRulesFollowThePortsAndTheRanges() async throws {
        let driver = try driver(["allow-from": "203.0.113.7"])
        var founder = voter("m1")
        founder.publicPorts = [22]
        _ = try await driver.create(founder)
        for _ in 1...2 { try await driver.setDoorPorts([80, 443, 5432]) }
        _ = try await driver.create(voter("m2"))
        #expect(await openPorts() == ["22 203.0.113.7/32", "80 0.0.0.0/0", "443 0.0.0.0/0", "5432 0.0.0.0/0"])
        #expect(await wire.calls("POST security-group-rules").count == 6)

        try await self.driver(["routes-from": "198.51.101.7/23", "allow-from": "203.0.113.8"]).setDoorPorts([443])
        try await self.driver(["security-groups": "mine"]).setDoorPorts([25])
        #expect(await openPorts() == ["22 203.0.113.8/32", "443 198.51.100.0/23", "443 203.0.113.8/32"])
        #expect(await failure { try self.driver(["routes-from": "all"]) }?.subject == "routes-from")
    }

    @Test func aFirstMachineThatServesThePageItselfKeepsItsRules() async throws {
        _ = try await driver(["allow-from": "203.0.113.7"]).create(request(ports: [22, 443]))
        try await driver().setDoorPorts([])
        #expect(await openPorts() == ["22 203.0.113.7/32", "443 203.0.113.7/32"])
    }

    @Test func votersShareOneServerGroup() async throws {
        await wire.change { for name in ["a", "b", "c"] { $0.add("os-server-groups", ["name": name]) } }
        await wire.disturb("POST os-server-groups", [.lostAnswer])
        #expect(await failure { try await driver().create(voter("m1")) }?.kind == .unreachable)
        for request in [voter("m1"), voter("m2"), request("m3")] { _ = try await driver().create(request) }
        _ = try await driver(["anti-affinity": "false"]).create(voter("m4"))
        let groups = await wire.api.all("os-server-groups")
        let id = groups.last?["id"] as? String
        #expect(groups.count == 4 && groups.last?["policies"] as? [String] == ["soft-anti-affinity"])
        #expect(await hintedGroups() == [id, id, nil, nil])
    }

    @Test(arguments: ["POST os-server-groups", "POST servers"])
    func aQuotaOfServerGroupsStopsNoVoter(call: String) async throws {
        await wire.disturb(call, [refusal(403, "Quota exceeded, too many servers in group")])
        _ = try await driver().create(voter("m1"))
        #expect(await counts("servers") == [1])
        #expect(await hintedGroups().suffix(1) == [nil])
    }

    @Test(arguments: [["status": "deactivated"], ["id": "gone", "name": ""]])
    func aWithdrawnImageIsNoticedAtOnce(change: [String: String]) async throws {
        let driver = try driver()
        var next = request("m2", ports: [22])
        next.image = try await driver.image(named: nil, forSize: "small")
        _ = try await driver.create(request())
        await wire.change {
            $0.update("images", is: FakeOpenStack.image, change)
            $0.add("images", ["name": "Debian 12"])
        }
        #expect(await failure { try await driver.create(next) }?.kind == .unknownImage)
        next.image = try await driver.image(named: nil, forSize: "small")
        _ = try await driver.create(next)
        #expect(await counts("servers", "floatingips") == [2, 1])
    }

    @Test(arguments: [
        ("maxTotalInstances", "totalInstancesUsed", 3), ("maxTotalCores", "totalCoresUsed", 6),
        ("maxTotalRAMSize", "totalRAMUsed", 12_288),
    ])
    func aQuotaIsComparedWithItsUse(limit: String, used: String, needed: Int) async throws {
        await addRouter()
        await wire.change { $0.limits = [limit: needed + 1, used: 1] }
        #expect(await failure { try await driver().assess(needs) } == nil)
        await wire.change { $0.limits[used] = 2 }
        let error = await failure { try await driver().assess(needs) }
        #expect(error?.kind == .quota && error?.detail.hasSuffix("\(needed) needed, 2 of \(needed + 1) used") == true)
        await wire.disturb("GET limits", [refusal(403, "Policy does not allow it")])
        #expect(await failure { try await driver().assess(needs) } == nil)
        _ = try await driver().create(request())
        #expect(await failure { try await driver().assess(needs) } == nil)
    }

    @Test func theAddressNeedsARouterAndAQuota() async throws {
        await wire.change { $0.floatingIPLimit = 1 }
        let hidden = try await driver(["floating-network": "none"]).assess(needs)
        #expect(hidden.isPrivate && !hidden.hasMovableAddress)
        let direct = try await driver(["network": "outside"]).assess(needs)
        #expect(!direct.isPrivate && !direct.hasMovableAddress)
        #expect(await failure { try await driver().assess(needs) }?.subject == "floating-network")
        await addRouter()
        _ = try await driver().reserveAddress()
        let usual = try await driver().assess(needs)
        #expect(!usual.isPrivate && usual.hasMovableAddress)
        #expect(await failure { try await driver(owner: CloudOwner(id: "c2")).assess(needs) }?.kind == .quota)
    }

    @Test(arguments: [[:], ["maxTotalVolumes": 0], ["maxTotalVolumeGigabytes": 100, "totalGigabytesUsed": 80]])
    func withoutVolumesOnlyTheStandardDiskYieldsToTheFlavors(limits: [String: Int]) async throws {
        await addRouter()
        await wire.change {
            $0.hasVolumes = !limits.isEmpty
            $0.limits = limits
        }
        #expect(try await driver().assess(needs).warnings.first?.contains("disk of 10 GiB") == true)
        var standard = request()
        standard.diskBytes = MachineTemplate.standardDiskBytes
        _ = try await driver().create(standard)
        let server = await wire.api.all("servers").first
        #expect(server?["imageRef"] as? String == FakeOpenStack.image)
        var large = needs
        large.template.diskBytes = 50 << 30
        #expect(await failure { try await driver().assess(large) }?.kind == (limits.isEmpty ? .refused : .quota))
    }

    @Test func aVolumeInPlaceOfTheFlavorsDiskIsAnnounced() async throws {
        await addRouter()
        #expect(try await driver().assess(needs).warnings.first?.contains("--disk 10GiB") == true)
    }

    @Test func theUsersGroupsGoWithALimitOnThePageButNotOnTheRoutes() async throws {
        let facts = try await driver(["security-groups": "none", "allow-from": "203.0.113.7"]).check()
        #expect(facts.warnings?.first?.contains("only the page") == true)
        let error = await failure { try driver(["security-groups": "none", "routes-from": "203.0.113.7"]) }
        #expect(error?.subject == "routes-from")
    }

    @Test func theArchitectureIsTheFlavorsOrThatOfAllImages() async throws {
        #expect(try await driver().architecture(ofSize: "small") == nil)
        await wire.change { $0.add("images", ["architecture": "x86_64"]) }
        #expect(try await driver().architecture(ofSize: "small") == "amd64")
        await wire.change { $0.add("images", ["name": "debian-12-arm64"]) }
        #expect(try await driver().architecture(ofSize: "small") == nil)
        await wire.change { $0.extraSpecs = ["capabilities:cpu_info:arch": "aarch64"] }
        #expect(try await driver().architecture(ofSize: "small") == "arm64")
        #expect(try await driver().image(named: nil, forSize: "small") != FakeOpenStack.image)
    }

    @Test func anImageMustSuitTheFlavorsArchitecture() async throws {
        await wire.change { $0.update("images", is: FakeOpenStack.image, ["architecture": "aarch64"]) }
        // The flavor states none, and the cloud has only this image.
        #expect(try await driver().image(named: nil, forSize: "small") == FakeOpenStack.image)
        await wire.change { $0.extraSpecs = ["capabilities:cpu_info:arch": "x86_64"] }
        let error = await failure { try await driver().image(named: FakeOpenStack.image, forSize: "small") }
        #expect(error?.kind == .unknownImage && error?.detail == "it is not for amd64, as small needs")
    }

    @Test func onlyACopyOfThePasswordNeedsConsent() async throws {
        let delegation = try #require(try await driver().delegate())
        #expect(delegation.warning?.contains("application credential") == true)
        #expect(delegation.settings == ["auth-url": "https://keystone.example/v3/", "project": "shop"])
        let credential = ["password": "", "application-credential-id": "a", "application-credential-secret": "s"]
        #expect(try await driver(credential).delegate() == nil)
    }
}
