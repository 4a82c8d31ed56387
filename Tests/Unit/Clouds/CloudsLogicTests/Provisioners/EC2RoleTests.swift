import CloudModel
import Testing

@testable import Provisioners

struct EC2RoleTests: EC2Suite {
    static let role = "megam-c1-us-east-1"
    /// The policy in the manual of release 0.3.
    static let formerRights = [
        "DescribeImages", "DescribeInstances", "DescribeInstanceTypes", "DescribeSecurityGroups", "DescribeSubnets",
        "RunInstances", "CreateTags", "TerminateInstances", "GetConsoleOutput", "CreateSecurityGroup",
        "AuthorizeSecurityGroupIngress", "DeleteSecurityGroup",
    ].map { "ec2:\($0)" }

    let wire = FakeWire<FakeEC2>()

    private func act(with policy: IAMPolicy) async { await wire.change { $0.policy = policy } }

    private func policyOfRole() async throws -> IAMPolicy {
        try IAMPolicy(json: #require(await wire.api.iam.roles[Self.role]?.policy))
    }

    /// Makes every call that an engine makes, and deletes its machines.
    private func keepCluster(_ delegation: Delegation) async throws {
        let engine = try driver(delegation.settings)
        _ = try await engine.check()
        _ = try await engine.image(named: nil, forSize: "t3.small")
        let ingress = try await engine.create(voter("second"))
        _ = try await engine.create(request("worker"))
        _ = try await engine.reserveAddress()
        try await engine.moveAddress(to: ingress.id)
        try await engine.setDoorPorts([443, 5432])
        _ = try await engine.console(id: ingress.id)
        for machine in try await engine.list() { try await engine.delete(id: machine.id) }
        #expect(
            await wire.api.instances.suffix(2).map { $0.form["IamInstanceProfile.Name"] } == [delegation.role, nil])
    }

    @Test func theManualsUserMakesARoleThatKeepsTheCluster() async throws {
        await act(with: try IAMPolicy(below: "Rights"))
        let creator = try driver(["profile": "laptop"])
        #expect(try await creator.assess(needs()).hasMovableAddress)
        let delegation = try #require(await creator.delegate())
        let settings = ["region": "us-east-1", "instance-role": "true", "instance-profile": Self.role]
        #expect(delegation == Delegation(settings: settings, role: Self.role))
        _ = try await creator.reserveAddress()
        try await creator.moveAddress(to: creator.create(voter("first", role: Self.role)).id)

        await act(with: try policyOfRole())
        try await keepCluster(delegation)

        await act(with: try IAMPolicy(below: "Rights"))
        for _ in 1...2 { try await creator.cleanUp() }
        let api = await wire.api
        #expect(api.iam.roles.isEmpty && api.iam.profiles.isEmpty && api.addresses.isEmpty && api.groups.isEmpty)
    }

    @Test func theRolePermitsNoChangeOutsideItsCluster() async throws {
        let neighbour = try driver(owner: CloudOwner(id: "c10"))
        let theirRole = try #require(await neighbour.delegate()?.role)
        _ = try await neighbour.reserveAddress()
        try await neighbour.moveAddress(to: neighbour.create(voter("theirs", role: theirRole)).id)
        try await neighbour.setDoorPorts([443])
        _ = try await neighbour.console(id: "i-0")
        try await neighbour.delete(id: "i-0")
        let theirs = await wire.requests.map(FakeEC2.form).filter { $0["Action"]?.hasPrefix("Describe") == false }
        _ = try await driver().delegate()
        await act(with: try policyOfRole())
        _ = try await driver().create(voter("ours", role: Self.role))

        let api = await wire.api
        #expect(theirs.count > 15 && !theirs.contains { api.permits($0) || api.permits($0, of: "iam") })
        let launch = api.instances[1].form
        let changes = [
            "IamInstanceProfile.Name": theirRole, "NetworkInterface.1.SecurityGroupId.1": "sg-megam-c10",
            "TagSpecification.1.Tag.4.Key": "other", "BlockDeviceMapping.2.Ebs.SnapshotId": "snap-1",
        ]
        for (field, value) in changes { #expect(!api.permits(launch.merging([field: value]) { $1 }), "\(field)") }
        #expect(!api.permits(["Action": "CreateTags", "ResourceId.1": "i-0"]))
        #expect(!api.permits(["Action": "AssociateAddress", "AllocationId": "eip-1", "InstanceId": "i-1"]))
    }

    @Test func theRoleMayUseTheUsersGroupAndTheAccountsDiskKey() async throws {
        let key = "arn:aws:kms:us-east-1:42:key/1"
        await wire.change {
            $0.groups["mine"] = [:]
            $0.diskKey = key
        }
        let delegation = try #require(await driver(["security-groups": "sg-mine"]).delegate())
        let policy = try await policyOfRole()
        await act(with: policy)
        try await keepCluster(delegation)
        var access = IAMPolicy.Access(action: "kms:Decrypt", resource: key)
        #expect(!policy.permits(access))
        access.context["kms:ViaService"] = "ec2.us-east-1.amazonaws.com"
        #expect(policy.permits(access))
    }

    @Test func aNamedProfileWithTheManualsPolicyIsUsedAndKept() async throws {
        let creator = try driver(["instance-profile": "cluster-voters"])
        #expect(await failure { try await creator.delegate() }?.subject == "instance-profile")
        await wire.change { $0.iam.profiles["cluster-voters"] = ["cluster-voters"] }
        await act(with: try IAMPolicy(below: "Without rights in IAM"))
        try await keepCluster(#require(await creator.delegate()))
        await act(with: IAMPolicy(allowing: ["*"]))
        try await creator.cleanUp()
        #expect(await wire.api.iam.profiles == ["cluster-voters": ["cluster-voters"]])
    }

    @Test func aKeyWithTheFormerRightsIsCopiedAndASessionIsNot() async throws {
        await act(with: IAMPolicy(allowing: Self.formerRights))
        let creator = try driver(["subnets": "subnet-a,subnet-b"])
        let outlook = try await creator.assess(needs())
        #expect(!outlook.hasMovableAddress && !outlook.isPrivate && outlook.warnings.count == 1)
        let delegation = try #require(await creator.delegate())
        #expect(delegation.role == nil && delegation.warning != nil && delegation.settings["instance-role"] == nil)
        let first = try await creator.create(voter("first"))
        try await creator.setDoorPorts([80, 443, 5432])
        try await creator.delete(id: first.id)
        try await creator.cleanUp()
        #expect(await wire.api.groups.isEmpty)
        let refusal = await failure { try await driver(["session-token": "T"]).delegate() }
        #expect(refusal?.kind == .forbidden && refusal?.advice?.contains("instance-profile=") == true)
    }

    @Test(arguments: ["CreateRole", "PutRolePolicy", "CreateInstanceProfile", "AddRoleToInstanceProfile"])
    func aRefusedStepIsUndoneAndALostOneIsCompleted(step: String) async throws {
        await wire.disturb(step, [.answer(FakeEC2.error("AccessDenied"))])
        #expect(try await driver().delegate()?.warning?.contains("iam:\(step)") == true)
        let iam = await wire.api.iam
        #expect(iam.roles.isEmpty && iam.profiles.isEmpty)
        await wire.disturb(step, [.lostAnswer, .lostAnswer, .lostAnswer])
        #expect(await failure { try await driver().delegate() }?.isPassing == true)
        #expect(try await driver().delegate()?.role == Self.role)
        #expect(await wire.api.iam.profiles == [Self.role: [Self.role]])
    }

    @Test func onlyANewRoleIsAwaited() async throws {
        _ = try await driver().delegate()
        await wire.change { $0.iam.isLate = true }
        #expect(await failure { try await driver().create(voter("m", role: Self.role)) }?.kind == .busy)
        #expect(await failure { try await driver().create(voter("m", role: "misspelt")) }?.kind == .setting)
    }

    @Test func cleaningUpSparesTheRoleOfAnotherRegionAndHidesNoExpiry() async throws {
        _ = try await driver().delegate()
        try await driver(["region": "eu-west-1"]).cleanUp()
        await wire.change { $0.expiredTokens = ["T"] }
        let expired = try driver(["session-token": "T"])
        #expect(await failure { try await expired.releaseAddresses() }?.kind == .credentials)
        #expect(await failure { try await expired.deleteRole() }?.kind == .credentials)
        #expect(await wire.api.iam.roles.count == 1)
    }

    @Test func aCompatibleCloudsKeyNeverReachesAWS() async throws {
        let creator = try driver(["endpoint": "https://cloud.example"])
        _ = try await creator.assess(needs())
        #expect(try await creator.delegate()?.warning != nil)
        try await creator.cleanUp()
        #expect(await Set(wire.requests.map(\.url)) == ["https://cloud.example"])
    }

    @Test(arguments: [
        ("eu-west-1", "aws", "iam.amazonaws.com", "us-east-1"),
        ("cn-northwest-1", "aws-cn", "iam.cn-north-1.amazonaws.com.cn", "cn-north-1"),
        ("us-gov-east-1", "aws-us-gov", "iam.us-gov.amazonaws.com", "us-gov-west-1"),
    ])
    func eachPartitionHasItsIAM(region: String, partition: String, host: String, signed: String) async throws {
        await wire.change { $0.iam.partition = partition }
        _ = try await driver(["region": region]).delegate()
        let call = try #require(await wire.calls("PutRolePolicy").first)
        #expect(call.url == "https://\(host)" && call.headers["authorization"]?.contains("/\(signed)/iam/") == true)
        #expect(FakeEC2.form(of: call)["PolicyDocument"]?.contains("arn:\(partition):ec2:\(region):") == true)
    }
}
