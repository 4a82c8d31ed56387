import CloudModel
import Testing

@testable import Provisioners

/// The address, the doors' rules, and the checks before the first machine.
struct EC2ClusterTests: EC2Suite {
    let wire = FakeWire<FakeEC2>()

    @Test func theAddressIsReservedOnceAndMovesOnlyToOurMachines() async throws {
        let ours = try driver()
        let theirs = try driver(owner: CloudOwner(id: "c10"))
        _ = try await theirs.reserveAddress()
        #expect(try await ours.address() == nil)
        await wire.disturb("AllocateAddress", [.lostAnswer])
        for _ in 1...2 { #expect(try await ours.reserveAddress() == CloudAddress(ip: "192.0.2.2")) }
        for name in ["m1", "m2"] { try await ours.moveAddress(to: ours.create(voter(name)).id) }
        #expect(await failure { try await ours.moveAddress(to: theirs.create(request()).id) } != nil)
        #expect(try await ours.address() == CloudAddress(ip: "192.0.2.2", machineID: "i-1"))
        #expect(await wire.api.addresses.count == 2)
    }

    @Test func anAddressThatWasLostAndListedLateIsReleased() async throws {
        let driver = try driver()
        await wire.change { $0.listsNewAddresses = false }
        await wire.disturb("AllocateAddress", [.lostAnswer])
        #expect(await failure { try await driver.reserveAddress() }?.kind == .noAnswer)
        wire.advance(seconds: 15)
        let known = try await driver.reserveAddress()
        await wire.change { for id in $0.addresses.keys { $0.addresses[id]?.isListed = true } }
        try await driver.moveAddress(to: driver.create(voter("m")).id)
        #expect(try await driver.address()?.ip == known.ip)
        #expect(await wire.api.addresses.count == 1)
    }

    @Test func theRulesFollowPortsAndRanges() async throws {
        _ = try await driver().create(voter("m1"))
        try await driver().setDoorPorts([80, 443, 5432])
        _ = try await driver().create(voter("m2"))
        #expect(await wire.api.openings(of: "doors") == ["80 0.0.0.0/0", "443 0.0.0.0/0", "5432 0.0.0.0/0"])
        let narrow = try driver(["routes-from": "198.51.100.0/24", "allow-from": "203.0.113.7/24"])
        try await narrow.setDoorPorts([443])
        #expect(await wire.api.openings(of: "doors") == ["443 198.51.100.0/24", "443 203.0.113.0/24"])
        #expect(await wire.api.openings(of: "public") == ["22 203.0.113.0/24"])
        let before = await wire.requests.count
        try await narrow.setDoorPorts([443])
        #expect(await wire.requests[before...].map(FakeEC2.name) == ["DescribeSecurityGroups"])
    }

    @Test(arguments: ["", "0.0.0.0/0"]) func adminsFromEverywhereDoNotOpenNarrowDoors(admins: String) async throws {
        let driver = try driver(["routes-from": "198.51.100.0/24", "allow-from": admins])
        try await driver.setDoorPorts([443])
        #expect(await wire.api.openings(of: "doors") == ["443 198.51.100.0/24"])
        #expect(try await driver.check().warnings?.count ?? 0 == (admins.isEmpty ? 1 : 0))
    }

    @Test func rangesBesideTheUsersGroupsGetAWarning() async throws {
        await wire.change { $0.groups["mine"] = [:] }
        let facts = try await driver(["security-groups": "sg-mine", "allow-from": "203.0.113.7"]).check()
        #expect(facts.warnings?.count == 1)
    }

    @Test func quotasAreComparedWithTheAccountsUse() async throws {
        let neighbour = try driver(owner: CloudOwner(id: "c10"))
        for size in ["m5.large", "inf1.xlarge"] {
            _ = try await neighbour.create(wanted(size, size: size, image: "ami-new"))
        }
        await wire.change { $0.quotas["L-1216C47A"] = 7 }
        #expect(await failure { try await driver().assess(needs()) }?.kind == .quota)
        for (quota, warnings) in [(8, 1), (10, 0)] {
            await wire.change { $0.quotas = ["L-1216C47A": quota, "L-0263D0A3": 1] }
            #expect(try await driver().assess(needs()).warnings.count == warnings)
        }
        _ = try await neighbour.reserveAddress()
        #expect(await failure { try await driver().assess(needs()) }?.advice?.contains("L-0263D0A3") == true)
        #expect(try await neighbour.assess(needs()).hasMovableAddress)
        var withoutDoors = needs()
        withoutDoors.template.isPublic = nil
        #expect(try await driver().assess(withoutDoors).warnings.isEmpty)
    }

    @Test func aNewAccountGetsASizeThatWorksAndTimeForItsVerification() async throws {
        #expect(try await driver().check().defaultSize == "t3.medium")
        await wire.change { $0.plan = "FREE" }
        #expect(try await driver().check().defaultSize == "c7i-flex.large")
        _ = try await driver().assess(needs("c7i-flex.large"))
        let early = await failure { try await driver().assess(needs("t3.medium")) }
        let refusal = FakeEC2.error("InvalidParameterCombination", "The instance type is not eligible for Free Tier.")
        await wire.disturb("RunInstances", [.answer(refusal)])
        let late = await failure { try await driver().create(request()) }
        #expect([early, late].allSatisfy { $0?.advice?.contains("--size c7i-flex.large") == true })
        await wire.disturb("RunInstances", Array(repeating: .answer(FakeEC2.error("PendingVerification")), count: 9))
        #expect(await failure { try await driver().create(request()) }?.isPassing == true)
    }

    @Test func zonesDisksAndArchitecturesAreKnownBeforehand() async throws {
        await wire.change { $0.offeringZones = ["b"] }
        #expect(try await driver().assess(needs()).zones == ["b"])
        #expect(await failure { try await driver().assess(needs(zones: ["a"])) }?.kind == .unknownSize)
        var small = needs()
        small.template.diskBytes = 7 << 30
        #expect(await failure { try await driver().assess(small) }?.subject == "disk")
        #expect(try await driver().architecture(ofSize: "t3.small") == "amd64")
        #expect(try await driver().architecture(ofSize: "t4g.small") == "arm64")
    }

    @Test func aSubnetIsPublicByItsRoute() async throws {
        await wire.change {
            $0.givesPublicAddresses = false
            $0.exits = ("<natGatewayId>nat-1</natGatewayId>", "<gatewayId>igw-1</gatewayId>")
        }
        let outlook = try await driver().assess(needs())
        #expect(outlook.zones == ["b"] && outlook.hasMovableAddress && !outlook.isPrivate)
        let hidden = try await driver().assess(needs(zones: ["a"]))
        #expect(hidden.isPrivate && !hidden.hasMovableAddress)
        #expect(try await driver(["public-addresses": "false"]).assess(needs()).isPrivate)

        let engine = try driver(#require(await driver().delegate()).settings)
        _ = try await driver().create(voter("first"))
        _ = try await engine.create(request("public", zone: "b"))
        _ = try await engine.create(request("private", zone: "a"))
        _ = try await driver().create(request("of-an-older-pool", zone: "b"))
        let asked = await wire.api.instances.map { $0.form["NetworkInterface.1.AssociatePublicIpAddress"] }
        #expect(asked == ["true", "true", "false", nil])
    }
}
