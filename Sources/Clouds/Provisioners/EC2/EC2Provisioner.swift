import AWSProtocol
import CloudModel
import Digests
import Foundation

/// The instances of one cluster in one region.
struct EC2Provisioner: Provisioner {
    static let clusterTag = "megam-cluster"
    private static let machineTag = "megam-machine"
    private static let poolTag = "megam-pool"

    /// RunInstances has the smallest of the buckets: 5 calls, refilled by 2 a second.
    let habits = CloudTiming(listingDelaySeconds: 300, pollSeconds: 5, burst: 5, changesPerMinute: 120)

    let settings: DriverSettings
    let session: AWSSession
    let client: QueryClient
    let iam: QueryClient?
    let limits: AccountLimits
    let owner: CloudOwner
    let subnetIDs: [String]
    let usersGroups: [String]
    let sourceRanges: [String]
    let ingressRanges: FirewallGroup.IngressRanges
    let knownSubnets: Lookups<[Subnet]>
    let knownGroups: Lookups<String>
    let knownImages: Lookups<XMLTree>
    let hasPublicAddresses: Bool?
    private let encryptsDisks: Bool

    var region: String { client.service.region }

    init(_ settings: DriverSettings, keys: KeySource, owner: CloudOwner, link: CloudLink) throws(CloudError) {
        let services = try AWSServices(settings)
        let session = AWSSession(keys, link: link)
        client = QueryClient(service: services.ec2, version: "2016-11-15", setting: "endpoint", session: session)
        iam = services.iam.map {
            QueryClient(service: $0, version: "2010-05-08", setting: "iam-endpoint", session: session)
        }
        limits = AccountLimits(services: services, session: session)
        self.settings = settings
        self.session = session
        self.owner = owner
        subnetIDs = settings.list("subnets")
        usersGroups = settings.list("security-groups")
        sourceRanges = try FirewallGroup.sourceRanges(in: settings)
        ingressRanges = try FirewallGroup.ingressRanges(in: settings)
        encryptsDisks = try settings.flag("encrypt-disks") ?? true
        hasPublicAddresses = try settings.flag("public-addresses")
        knownSubnets = Lookups(link: link)
        knownGroups = Lookups(link: link)
        knownImages = Lookups(link: link)
    }

    func check() async throws(CloudError) -> CloudFacts {
        await knownSubnets.forget()
        let subnets = try await subnets()
        var facts = CloudFacts(
            account: "\(subnets[0].account) in \(region)", zones: Set(subnets.map(\.zone)).sorted(),
            defaultSize: await sizesOfFreePlan()?.first ?? "t3.medium")
        var warnings = FirewallGroup.warnings(about: settings)
        if case .stored(let key) = session.source, key.sessionToken != nil {
            warnings.append(
                "these credentials are temporary: when they expire, no machine is made or deleted; "
                    + "add the cloud again with an IAM user's key")
        }
        if !subnets.contains(where: isPublic) {
            warnings.append(
                "machines may get no public address: they need a NAT gateway to reach Debian's mirror, "
                    + "and you need a route into the VPC; in subnets with an internet gateway, set public-addresses=true"
            )
        } else if hasPublicAddresses == nil, subnets.contains(where: \.needsPublicAddresses) {
            warnings.append(
                "a subnet gives no public address by itself: megam clusters create asks for them, "
                    + "but the pools of other clusters need public-addresses=true to reach Debian's mirror")
        }
        facts.warnings = warnings.isEmpty ? nil : warnings
        return facts
    }

    func create(_ request: MachineRequest) async throws(CloudError) -> CloudMachine {
        guard request.userData.utf8.count <= 16 << 10 else {
            throw CloudError(.refused, request.name, detail: "its user data is longer than 16 KiB")
        }
        // Look for a machine of this name first. An idempotency token holds only within one zone, and not every compatible
        // API honours it.
        let namesakes = try await machines(filters: ["tag:\(Self.machineTag)": request.name])
        if let existing = namesakes.first(where: { $0.name == request.name }) { return existing }

        let digest = Digest.sha256(Array("\(owner.id)/\(request.name)".utf8))
        var candidates = try await subnets(in: request.zone, startingAt: Int(digest[0]))
        let isExposed = !request.publicPorts.isEmpty || request.doorPorts != nil
        if isExposed, candidates.contains(where: isPublic) { candidates = candidates.filter(isPublic) }
        var form = try await instanceFields(for: request)
        form["ClientToken"] = digest.hexadecimal
        for (index, group) in try await groups(for: request, in: candidates[0].vpc).enumerated() {
            form["NetworkInterface.1.SecurityGroupId.\(index + 1)"] = group
        }
        var refusal = CloudError(.capacity)
        for subnet in candidates {
            form["NetworkInterface.1.SubnetId"] = subnet.id
            let asks = asksForPublicAddress(in: subnet, isExposed: isExposed)
            form["NetworkInterface.1.AssociatePublicIpAddress"] = asks.map { String($0) }
            do { return try await run(form, for: request) } catch {
                if error.kind == .setting, error.subject == "instance-profile", request.role == roleName {
                    throw CloudError(.busy, "the new role", detail: "IAM has not yet passed it on to EC2")
                }
                if error.kind == .busy { await knownGroups.forget() }
                guard error.kind == .capacity else { throw error }
                refusal = error
            }
        }
        throw refusal
    }

    func list() async throws(CloudError) -> [CloudMachine] { try await machines(filters: [:]) }

    func owners() async throws(CloudError) -> [CloudOwner] {
        let reservations = try await client.describe(
            "DescribeInstances", "reservationSet", ["MaxResults": "500"], filters: ["tag-key": Self.clusterTag])
        return reservations.flatMap { $0.items("instancesSet") }.filter { Self.machine(of: $0)?.state != .gone }
            .compactMap { Self.tag(Self.clusterTag, of: $0) }.map { CloudOwner(id: $0) }
    }

    func machine(id: String) async throws(CloudError) -> CloudMachine? {
        try await instance(id).flatMap { isOurs($0) ? Self.machine(of: $0) : nil }
    }

    func delete(id: String) async throws(CloudError) {
        guard let instance = try await instance(id), Self.machine(of: instance)?.state != .gone else { return }
        guard isOurs(instance) else { throw CloudError(.refused, id, detail: "it does not have this cluster's tag") }
        _ = try await client.call(
            "TerminateInstances", ["InstanceId.1": id], tolerating: ["InvalidInstanceID.NotFound"])
    }

    func console(id: String) async throws(CloudError) -> String {
        guard try await machine(id: id) != nil else { return "" }
        // Only types on Nitro have the latest output. The others have a copy that is some minutes old.
        let fields = ["InstanceId": id, "Latest": "true"]
        var answer = try await client.call("GetConsoleOutput", fields, tolerating: ["UnsupportedOperation"])
        if answer["output"] == nil { answer = try await client.call("GetConsoleOutput", ["InstanceId": id]) }
        let output = Data(base64Encoded: answer["output"] ?? "", options: .ignoreUnknownCharacters) ?? Data()
        return String(decoding: output.suffix(64 << 10), as: UTF8.self)
    }

    func cleanUp() async throws(CloudError) {
        if let machine = try await list().first(where: { $0.state != .gone }) {
            throw CloudError(.busy, "the cluster's security groups", detail: "the machine \(machine.name) still exists")
        }
        // The address goes first, because it alone costs money.
        try await releaseAddresses()
        try await deleteGroups()
        try await deleteRole()
    }

    func isOurs(_ resource: XMLTree) -> Bool { Self.tag(Self.clusterTag, of: resource) == owner.id }

    /// Returns the fields that tag the resources of a call as they are made.
    func tagFields(for resources: [String], _ tags: KeyValuePairs<String, String>) -> [String: String] {
        let all = Array(tags) + [(key: Self.clusterTag, value: owner.id)]
        var fields: [String: String] = [:]
        for (index, resource) in resources.enumerated() {
            let prefix = "TagSpecification.\(index + 1)"
            fields["\(prefix).ResourceType"] = resource
            for (number, tag) in all.enumerated() {
                fields["\(prefix).Tag.\(number + 1).Key"] = tag.key
                fields["\(prefix).Tag.\(number + 1).Value"] = tag.value
            }
        }
        return fields
    }

    private func instanceFields(for request: MachineRequest) async throws(CloudError) -> [String: String] {
        var form = tagFields(
            for: ["instance", "volume", "network-interface"],
            ["Name": request.name, Self.machineTag: request.name, Self.poolTag: request.pool])
        form["ImageId"] = request.image
        form["InstanceType"] = request.size
        form["MinCount"] = "1"
        form["MaxCount"] = "1"
        form["UserData"] = Data(request.userData.utf8).base64EncodedString()
        // The user data holds a join URL. These keep containers and forged requests from reading it.
        form["MetadataOptions.HttpEndpoint"] = "enabled"
        form["MetadataOptions.HttpTokens"] = "required"
        form["MetadataOptions.HttpPutResponseHopLimit"] = "1"
        form["NetworkInterface.1.DeviceIndex"] = "0"
        form["NetworkInterface.1.DeleteOnTermination"] = "true"
        form["IamInstanceProfile.Name"] = request.role ?? (request.isVoter == true ? settings["instance-profile"] : nil)
        let image = try await image(withID: request.image)
        for (index, disk) in image.items("blockDeviceMapping").filter({ !$0.items("ebs").isEmpty }).enumerated() {
            let prefix = "BlockDeviceMapping.\(index + 1)"
            var gibibytes = Int(disk["ebs", "volumeSize"] ?? "") ?? 0
            if disk["deviceName"] == image["rootDeviceName"] {
                gibibytes = max(gibibytes, (request.diskBytes ?? MachineTemplate.standardDiskBytes).wholeGibibytes)
            }
            form["\(prefix).DeviceName"] = disk["deviceName"]
            form["\(prefix).Ebs.VolumeSize"] = gibibytes > 0 ? String(gibibytes) : nil
            form["\(prefix).Ebs.DeleteOnTermination"] = "true"
            form["\(prefix).Ebs.Encrypted"] = encryptsDisks ? "true" : nil
        }
        return form
    }

    private func run(_ form: [String: String], for request: MachineRequest) async throws(CloudError) -> CloudMachine {
        let answer = try await client.call("RunInstances", form)
        guard var machine = answer.items("instancesSet").first.flatMap(Self.machine(of:)) else {
            throw CloudError(.noAnswer, detail: "the answer to RunInstances names no instance")
        }
        machine.name = request.name
        machine.pool = request.pool
        return machine
    }

    private func machines(filters: [String: String]) async throws(CloudError) -> [CloudMachine] {
        var filters = filters
        filters["tag:\(Self.clusterTag)"] = owner.id
        let reservations = try await client.describe(
            "DescribeInstances", "reservationSet", ["MaxResults": "500"], filters: filters)
        return reservations.flatMap { $0.items("instancesSet") }.filter(isOurs).compactMap(Self.machine(of:))
    }

    private func instance(_ id: String) async throws(CloudError) -> XMLTree? {
        let answer = try await client.call(
            "DescribeInstances", ["InstanceId.1": id],
            tolerating: ["InvalidInstanceID.NotFound", "InvalidInstanceID.Malformed"])
        return answer.items("reservationSet").flatMap { $0.items("instancesSet") }.first { $0["instanceId"] == id }
    }

    static func tag(_ key: String, of resource: XMLTree) -> String? {
        resource.items("tagSet").first { $0["key"] == key }?["value"]
    }

    private static func machine(of instance: XMLTree) -> CloudMachine? {
        guard let id = instance["instanceId"] else { return nil }
        let state: CloudMachine.State =
            switch instance["instanceState", "name"] {
            case "running": .running
            case "stopping", "stopped": .stopped
            case "shutting-down": .deleting
            case "terminated": .gone
            default: .starting
            }
        var machine = CloudMachine(
            id: id, name: tag(machineTag, of: instance) ?? id, pool: tag(poolTag, of: instance), state: state,
            zone: instance["placement", "availabilityZone"], address: instance["privateIpAddress"])
        machine.publicAddress = instance["ipAddress"]
        // EC2 may accept a launch and then end the instance, as with Client.VolumeLimitExceeded.
        if state != .starting, state != .running, let reason = instance["stateReason", "code"],
            let code = reason.split(separator: ".", maxSplits: 1).last, !code.hasSuffix("InitiatedShutdown")
        {
            machine.fault = .ec2(code: String(code), message: instance["stateReason", "message"] ?? "")
        }
        return machine
    }
}
