import CloudModel
import Foundation
import Testing

@testable import Provisioners

/// A suite with a fake account.
protocol EC2Suite { var wire: FakeWire<FakeEC2> { get } }

extension EC2Suite {
    static var keys: [String: String] {
        [
            "access-key-id": "AKIDEXAMPLE", "secret-access-key": "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY",
            "region": "us-east-1",
        ]
    }

    func driver(_ settings: [String: String] = [:], owner: CloudOwner = owner, keys: KeySource? = nil) throws
        -> EC2Provisioner
    {
        let all = DriverSettings(Self.keys.merging(settings) { $1 })
        return try EC2Provisioner(all, keys: keys ?? .stored(AccessKey(all)), owner: owner, link: wire.link)
    }

    func request(_ name: String = "m1", zone: String? = nil, ports: [Int] = []) -> MachineRequest {
        wanted(name, size: "t3.small", image: "ami-new", zone: zone, ports: ports)
    }

    func voter(_ name: String, role: String? = nil) -> MachineRequest {
        var request = request(name, ports: [22])
        request.doorPorts = MachineRequest.webPorts
        request.isVoter = true
        request.role = role
        return request
    }

    func needs(_ size: String = "t3.small", zones: [String] = ["a", "b"]) -> ClusterNeeds {
        var template = MachineTemplate(size: size, image: "ami-new")
        template.isPublic = true
        return ClusterNeeds(template: template, machines: 3, zones: zones)
    }
}

struct EC2Tests: EC2Suite {
    let wire = FakeWire<FakeEC2>()

    /// The case post-x-www-form-urlencoded of AWS's test suite for Signature Version 4.
    @Test func theSignatureIsThatOfAWSsExample() throws {
        let endpoint = try Endpoint("https://example.amazonaws.com", setting: "", allowsHTTP: false)
        let service = AWSService(name: "service", region: "us-east-1", endpoint: endpoint)
        let signer = Signer(key: try AccessKey(DriverSettings(Self.keys)), service: service)
        let expected =
            "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, "
            + "SignedHeaders=content-type;host;x-amz-date, "
            + "Signature=ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a"
        #expect(signer.request("Param1=value1", at: 1_440_938_160).headers["authorization"] == expected)
    }

    @Test func aMachineIsMadeWithItsTagsDiskAndGuardedMetadata() async throws {
        var request = request(zone: "b")
        request.diskBytes = 20 << 30 + 1
        _ = try await driver().create(request)
        let form = await wire.api.instances[0].form
        let expected = [
            "MetadataOptions.HttpTokens": "required", "MetadataOptions.HttpPutResponseHopLimit": "1",
            "BlockDeviceMapping.1.Ebs.VolumeSize": "21", "BlockDeviceMapping.1.Ebs.DeleteOnTermination": "true",
            "BlockDeviceMapping.1.Ebs.Encrypted": "true",
            "TagSpecification.2.ResourceType": "volume", "TagSpecification.2.Tag.4.Value": "c1",
            "NetworkInterface.1.SubnetId": "subnet-b", "UserData": Data(request.userData.utf8).base64EncodedString(),
        ]
        #expect(form.filter { expected[$0.key] != nil } == expected)
        #expect(try await driver().list() == [CloudMachine(id: "i-0", name: "m1", pool: "web", state: .starting)])
        #expect(try await driver().console(id: "i-0") == "booted")
    }

    @Test func onlyMachinesThatAskGetPublicPorts() async throws {
        let driver = try driver(["allow-from": "203.0.113.7"])
        _ = try await driver.create(request(ports: [443]))
        _ = try await driver.create(request("m2"))
        let api = await wire.api
        #expect(api.rules.map { $0["IpPermissions.1.Groups.1.GroupId"] } == ["sg-megam-c1", nil])
        #expect(api.rules[1]["IpPermissions.1.IpRanges.1.CidrIp"] == "203.0.113.7/32")
        #expect(
            api.instances.map { $0.form["NetworkInterface.1.SecurityGroupId.2"] } == [api.rules[1]["GroupId"], nil])
    }

    @Test func listsFollowEmptyPagesAndForeignMachinesStayUntouched() async throws {
        let (ours, theirs) = (try driver(), try driver(owner: CloudOwner(id: "c10")))
        for number in 0..<5 { _ = try await (number == 1 ? theirs : ours).create(request("m\(number)")) }
        await wire.change { for late in 2...3 { $0.instances[late].isListed = false } }
        #expect(try await ours.list().map(\.name) == ["m0", "m4"])
        #expect(try await ours.machine(id: "i-1") == nil)
        #expect(await failure { try await ours.delete(id: "i-1") }?.kind == .refused)
        #expect(await failure { try await ours.cleanUp() }?.kind == .busy)
        for id in ["i-0", "i-4", "i-4", "i-99"] { try await ours.delete(id: id) }
        try await ours.cleanUp()
        #expect(await wire.calls("TerminateInstances").count == 2)
        #expect(await Array(wire.api.groups.keys) == ["megam-c10"])
    }

    @Test func lostAnswersAndLateListsMakeOneMachine() async throws {
        await wire.disturb("RunInstances", [.lostAnswer, .lostAnswer])
        #expect(try await driver().create(request()).id == "i-0")
        await wire.change { $0.instances[0].isListed = false }
        #expect(try await driver().create(request()).id == "i-0")
        #expect(await wire.api.instances.count == 1)
    }

    @Test func aRefusalAfterALostAnswerDoesNotDenyTheMachine() async throws {
        await wire.disturb("RunInstances", [.lostAnswer, .answer(FakeEC2.error("InsufficientInstanceCapacity"))])
        #expect(await failure { try await driver().create(request()) }?.kind == .noAnswer)
        #expect(await wire.api.instances.count == 1)
    }

    @Test func aGroupThatIsLostOrLateIsCompleted() async throws {
        await wire.disturb("CreateSecurityGroup", [.lostAnswer])
        await wire.disturb("RunInstances", [.answer(FakeEC2.error("InvalidGroup.NotFound"))])
        let driver = try driver()
        #expect(await failure { try await driver.create(request()) }?.kind == .busy)
        _ = try await driver.create(request())
        #expect(await wire.api.rules.count == 1)
    }

    @Test func aFullZoneIsLeftOnlyIfNoneWasNamed() async throws {
        await wire.change { $0.fullSubnets = ["subnet-a"] }
        for number in 0..<8 { _ = try await driver().create(request("m\(number)")) }
        #expect(await wire.calls("RunInstances").count > 8)
        #expect(await failure { try await driver().create(request("n", zone: "a")) }?.kind == .capacity)
        #expect(await failure { try await driver().create(request("n", zone: "z")) }?.kind == .unknownZone)
    }

    @Test func throttledCallsPauseLongerAndThenGiveUp() async throws {
        let throttled = FakeWire<FakeEC2>.Fault.answer(FakeEC2.error("RequestLimitExceeded", status: 503))
        await wire.disturb("DescribeInstances", Array(repeating: throttled, count: 7))
        #expect(await failure { try await driver().list() }?.kind == .throttled)
        let pauses = await wire.pauses
        #expect(pauses.count == 5 && pauses[0] <= .seconds(1) && pauses[4] >= .seconds(4))
        #expect(try await driver().list().isEmpty)
    }

    @Test func aWrongClockIsCorrectedFromTheAnswer() async throws {
        var expired = FakeEC2.error("RequestExpired")
        expired.headers["date"] = "Mon, 31 Aug 2015 01:02:03 GMT"
        await wire.disturb("DescribeSubnets", [.answer(expired)])
        let driver = try driver(["session-token": "TOKEN"])
        #expect(try await driver.check().warnings?.count == 1)
        #expect(
            await wire.calls("DescribeSubnets").map { $0.headers["x-amz-date"] } == [
                "20150830T123600Z", "20150831T010203Z",
            ])
        // With the right time, the same code means that the session has ended.
        await wire.disturb("DescribeSubnets", [.answer(expired)])
        #expect(await failure { try await driver.check() }?.kind == .credentials)
    }

    @Test(arguments: [
        ("AuthFailure", CloudError.Kind.credentials), ("UnauthorizedOperation", .forbidden),
        ("VcpuLimitExceeded", .quota),
        ("InvalidAMIID.NotFound", .unknownImage), ("Unsupported", .capacity), ("Blocked", .refused),
    ])
    func errorsHaveTheirKindAndNoSecret(code: String, kind: CloudError.Kind) async throws {
        await wire.disturb("RunInstances", [.answer(FakeEC2.error(code, "signed with TOKEN"))])
        let error = await failure { try await driver(["session-token": "TOKEN"]).create(request(zone: "a")) }
        #expect(error?.kind == kind && error?.detail == "\(code): signed with …")
    }

    @Test(arguments: [
        ("Client.VolumeLimitExceeded", CloudError.Kind.quota), ("Server.InsufficientInstanceCapacity", .capacity),
    ])
    func aLaunchThatEC2EndsHasItsReason(reason: String, kind: CloudError.Kind) async throws {
        _ = try await driver().create(request())
        await wire.change {
            $0.instances[0].state = "terminated"
            $0.instances[0].reason = reason
        }
        #expect(try await driver().machine(id: "i-0")?.fault?.kind == kind)
    }

    @Test(arguments: ["<html>Log in</html>", "<DescribeInstancesResponse><reservationSet>", ""])
    func aStrangeAnswerIsNoEmptyList(body: String) async throws {
        let strange = FakeWire<FakeEC2>.Fault.answer(.init(status: 200, body: Array(body.utf8)))
        await wire.disturb("DescribeInstances", [strange, strange, strange])
        #expect(await failure { try await driver().list() }?.kind == .unreachable)
    }

    @Test func theImageIsDebiansNewestForTheSize() async throws {
        #expect(try await driver().image(named: nil, forSize: "t3.small") == "ami-new")
        #expect(try await driver().image(named: nil, forSize: "t4g.small") == "ami-arm")
        for name in ["ami-arm", "ami-none", "debian-*"] {
            #expect(await failure { try await driver().image(named: name, forSize: "t3.small") }?.kind == .unknownImage)
        }
    }

    @Test(arguments: [
        ("endpoint", "http://cloud.example"), ("endpoint", "https://a:b@cloud.example"), ("region", "evil.example/"),
        ("access-key-id", "A\r\nB"), ("secret-access-key", ""), ("allow-from", "10.0.0.0/33"),
        ("public-addresses", "maybe"),
    ])
    func aWrongSettingIsNamed(name: String, value: String) async {
        #expect(await failure { try driver([name: value]) }?.subject == name)
    }
}
