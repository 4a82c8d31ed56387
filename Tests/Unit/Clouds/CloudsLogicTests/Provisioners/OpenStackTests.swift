import CloudModel
import LaunchModel
import Testing

@testable import Provisioners

struct OpenStackTests {
    let wire = FakeWire<FakeOpenStack>()

    func driver(_ settings: [String: String] = [:], owner: CloudOwner = owner) throws -> OpenStackProvisioner {
        let login = [
            "auth-url": "https://keystone.example/v3/", "username": "ada", "password": "SECRET", "project": "shop",
        ]
        return try OpenStackProvisioner(DriverSettings(login.merging(settings) { $1 }), owner: owner, link: wire.link)
    }

    func request(_ name: String = "m1", size: String = "small", ports: [Int] = []) -> MachineRequest {
        wanted(name, size: size, image: FakeOpenStack.image, ports: ports)
    }

    func counts(_ collections: String...) async -> [Int] {
        let api = await wire.api
        return collections.map { api.all($0).count }
    }

    func refusal(_ status: Int, _ message: String, type: String = "") -> FakeWire<FakeOpenStack>.Fault {
        .answer(FakeOpenStack.json(status, ["error": ["message": message, "type": type]]))
    }

    @Test func machinesThatComeTogetherShareOneLoginAndOneGroup() async throws {
        let driver = try driver()
        try await withThrowingDiscardingTaskGroup { group in
            for name in ["m1", "m10", "m100", "m2", "m3"] {
                group.addTask { _ = try await driver.create(request(name)) }
            }
        }
        #expect(await counts("servers", "security-groups", "floatingips") == [5, 1, 0])
        #expect(try await driver.list().count == 5)
        #expect(await wire.calls("POST auth").count == 1)
    }

    @Test func aLostCreationIsNotRepeatedAndIsFoundAgain() async throws {
        await wire.disturb("POST servers", [.lostAnswer])
        #expect(await failure { try await driver().create(request(ports: [22])) }?.kind == .noAnswer)
        #expect(try await driver().create(request(ports: [22])).name == "m1")
        #expect(await counts("servers", "ports", "floatingips") == [1, 1, 1])
    }

    @Test func onlyTheClustersOwnThingsAreDeleted() async throws {
        let ours = try driver()
        let foreign = try await driver(owner: CloudOwner(id: "c10")).create(request(ports: [22]))
        let machine = try await ours.create(request(ports: [22]))
        #expect(machine.publicAddress == "203.0.113.9")
        #expect(try await ours.machine(id: foreign.id) == nil)
        #expect(await failure { try await ours.delete(id: foreign.id) }?.kind == .refused)
        #expect(await failure { try await ours.cleanUp() }?.kind == .busy)
        for id in [machine.id, machine.id, "detail"] { try await ours.delete(id: id) }
        #expect(await counts("servers", "ports", "floatingips", "security-groups") == [1, 1, 1, 4])
        try await ours.cleanUp()
        #expect(await counts("servers", "ports", "floatingips", "security-groups") == [1, 1, 1, 2])
    }

    @Test(arguments: ["POST servers", "POST floatingips"])
    func aQuotaLeavesNoPortAndNoAddress(call: String) async throws {
        let fault =
            call == "POST servers" ? refusal(403, "Quota exceeded for cores") : refusal(409, "", type: "OverQuota")
        await wire.disturb(call, [fault])
        #expect(await failure { try await driver().create(request(ports: [22])) }?.kind == .quota)
        #expect(await counts("servers", "ports", "floatingips") == [0, 0, 0])
    }

    @Test func aFullQuotaOfRulesIsNoExistingRule() async throws {
        await wire.disturb("POST security-group-rules", [refusal(409, "exists"), refusal(409, "", type: "OverQuota")])
        #expect(await failure { try await driver().create(request()) }?.kind == .quota)
    }

    @Test func aFlavorWithoutEnoughDiskBootsFromAVolume() async throws {
        let disks: [(size: String, bytes: Int64?)] = [
            ("small", nil), ("diskless", nil), ("small", 50 << 30), ("small", 10 << 30),
        ]
        for (number, disk) in disks.enumerated() {
            var request = request("m\(number)", size: disk.size)
            request.diskBytes = disk.bytes
            _ = try await driver().create(request)
        }
        let volumes = await wire.calls("POST servers").map {
            JSONTree(parsing: $0.body)["server"]["block_device_mapping_v2"].items
        }
        #expect(volumes.map { $0.first?["volume_size"].integer } == [nil, 30, 50, nil])
        #expect(volumes[1][0]["delete_on_termination"].flag == true)
    }

    @Test func anExpiredTokenIsRenewedOnce() async throws {
        let driver = try driver()
        _ = try await driver.list()
        await wire.change { $0.token = "t2" }
        _ = try await driver.create(request())
        await wire.disturb("GET servers", [refusal(401, ""), refusal(401, "")])
        #expect(await failure { try await driver.list() }?.kind == .credentials)
        #expect(await wire.calls("POST auth").count == 3)
    }

    @Test func aWrongPasswordIsTriedOnceAndNotShown() async throws {
        await wire.disturb("POST auth", [refusal(401, "SECRET is wrong")])
        let error = await failure { try await driver().check() }
        #expect(error?.kind == .credentials && error?.detail == "HTTP 401: … is wrong")
    }

    @Test func aThrottledCreationWaitsAsLongAsItIsTold() async throws {
        await wire.disturb("POST servers", [.answer(.init(status: 429, headers: ["retry-after": "17"]))])
        _ = try await driver().create(request())
        #expect(await wire.pauses == [.seconds(17)])
    }

    @Test func aStrangeAnswerIsNoEmptyList() async throws {
        await wire.disturb("GET servers", [.answer(.init(status: 200, body: Array("<html>".utf8)))])
        #expect(await failure { try await driver().list() }?.kind == .unreachable)
    }

    @Test func aServerWithoutAHostHasFailedForCapacity() async throws {
        await wire.change {
            $0.add(
                "servers",
                ["status": "ERROR", "metadata": ["megam-cluster": "c1"], "fault": ["message": "No valid host."]])
        }
        let machine = try await driver().list().first
        #expect(machine?.state == .failed && machine?.fault?.kind == .capacity)
    }

    @Test func theCatalogueCannotSendTheTokenOverPlainHTTP() async throws {
        await wire.change { $0.computeURL = "http://nova.example/v2.1" }
        #expect(await failure { try await driver().list() }?.subject == "compute-endpoint")
        #expect(await wire.requests.count == 1)
        #expect(try await driver(["allow-http": "true"]).list().isEmpty)
    }

    @Test(arguments: [
        ("debian-12-genericcloud-amd64", true), ("Debian GNU/Linux 12.5", true), ("Debian12", true),
        ("debian-bookworm", true),
        ("Debian 12 - Docker", false), ("debian-11-2023-12", false), ("Debian 12 arm64", false),
        ("debian-12-nocloud", false),
        ("Ubuntu 12", false),
    ])
    func theNewestPlainDebian12IsChosen(name: String, isChosen: Bool) async throws {
        await wire.change { $0.add("images", ["name": name, "created_at": "2026"]) }
        #expect(try await (driver().image(named: nil, forSize: "small") != FakeOpenStack.image) == isChosen)
    }

    @Test(arguments: ["Debian 13", "debian-trixie"]) func debian13ComesBeforeANewerImageOf12(name: String) async throws
    {
        let id = "13131313-1313-1313-1313-131313131313"
        await wire.change {
            $0.add("images", ["id": id, "name": name, "created_at": "2025"])
            $0.add("images", ["name": "Debian 12", "created_at": "2026"])
        }
        #expect(try await driver().image(named: nil, forSize: "small") == id)
    }

    @Test func namesMustMatchExactlyAndOnce() async throws {
        await wire.change { $0.add("images", ["name": "Debian 12"]) }
        for name in ["Debian", "Debian 12"] {
            #expect(await failure { try await driver().image(named: name, forSize: "small") }?.kind == .unknownImage)
        }
        #expect(await failure { try await driver().capacity(ofSize: "smal") }?.kind == .unknownSize)
        await wire.change { $0.add("networks", ["name": "open", "subnets": ["u"], "port_security_enabled": false]) }
        let wrong = [
            ["region": "Two"], ["interface": "admin"], ["network": ""], ["network": "open"], ["network": "insid"],
        ]
        for setting in wrong {
            #expect(await failure { try await driver(setting).check() }?.subject == setting.first?.key)
        }
    }
}
