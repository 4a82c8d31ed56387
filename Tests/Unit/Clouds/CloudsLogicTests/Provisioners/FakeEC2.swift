import Foundation
import Provisioners

/// EC2 with two zones. It honours tokens, has pages of two, and ignores the filters on instances.
struct FakeEC2: FakeAPI {
    struct Instance {
        var form: [String: String]
        var state = "pending"
        var isListed = true
        var reason = ""
    }

    struct Address {
        var form: [String: String]
        var instance: String?
        var isListed = true
    }

    var instances: [Instance] = []
    var groups: [String: [String: String]] = [:]
    var rules: [[String: String]] = []
    var fullSubnets: Set<String> = []
    /// By their ids, such as `eip-1`.
    var addresses: [String: Address] = [:]
    var listsNewAddresses = true
    var givesPublicAddresses = true
    /// The targets of the default routes, as XML: the main table's, and that of subnet-b.
    var exits = (main: "", b: "")
    var offeringZones = ["a", "b"]
    var quotas: [String: Int] = [:]
    var plan = "PAID"
    var diskKey = "alias/aws/ebs"
    var iam = FakeIAM()
    /// The rights of every caller; nil for all.
    var policy: IAMPolicy?
    var expiredTokens: Set<String> = []
    private var allocations = 0

    static func form(of request: CloudLink.Request) -> [String: String] {
        guard let target = request.headers["x-amz-target"] else {
            return fields(of: String(decoding: request.body, as: UTF8.self))
        }
        var form = (try? JSONDecoder().decode([String: String].self, from: Data(request.body))) ?? [:]
        form["Action"] = target.components(separatedBy: ".").last
        return form
    }

    static func name(of request: CloudLink.Request) -> String { form(of: request)["Action"] ?? "" }

    static func error(_ code: String, _ message: String = "no", status: Int = 400) -> CloudLink.Answer {
        let text =
            "<Response><Errors><Error><Code>\(code)</Code><Message>\(message)</Message></Error></Errors></Response>"
        return CloudLink.Answer(status: status, body: Array(text.utf8))
    }

    mutating func answer(_ request: CloudLink.Request) -> CloudLink.Answer {
        let form = Self.form(of: request)
        let action = Self.name(of: request)
        let service = request.headers["authorization"]?.components(separatedBy: "/")[3] ?? ""
        if expiredTokens.contains(request.headers["x-amz-security-token"] ?? "") { return Self.error("RequestExpired") }
        guard permits(form, of: service) else {
            return Self.error(service == "ec2" ? "UnauthorizedOperation" : "AccessDenied", status: 403)
        }
        if form["DryRun"] == "true" { return Self.error("DryRunOperation", status: 412) }
        switch service {
        case "iam": return iam.answer(action, form)
        case "freetier": return .init(status: 200, body: Array(#"{"accountPlanType": "\#(plan)"}"#.utf8))
        case "servicequotas":
            guard let quota = quotas[form["QuotaCode"] ?? ""] else { return .init(status: 400) }
            return .init(status: 200, body: Array(#"{"Quota": {"Value": \#(quota).0}}"#.utf8))
        default: return answerAboutNetwork(action, form) ?? answerAboutMachines(action, form)
        }
    }

    static func success(_ action: String, _ body: String) -> CloudLink.Answer {
        CloudLink.Answer(status: 200, body: Array("<\(action)Response>\(body)</\(action)Response>".utf8))
    }

    /// Returns the TCP rules of the groups whose ids contain a word, as in `80 0.0.0.0/0`.
    func openings(of word: String) -> Set<String> {
        let found = rules.filter { $0["GroupId"]?.contains(word) == true }
        return Set(
            found.map { "\($0["IpPermissions.1.FromPort"] ?? "") \($0["IpPermissions.1.IpRanges.1.CidrIp"] ?? "")" })
    }

    private mutating func answerAboutNetwork(_ action: String, _ form: [String: String]) -> CloudLink.Answer? {
        var body = ""
        switch action {
        case "DescribeSubnets":
            let subnets = ["a", "b"].map {
                "<subnetId>subnet-\($0)</subnetId><vpcId>vpc-1</vpcId><availabilityZone>\($0)</availabilityZone>"
                    + "<ownerId>42</ownerId><mapPublicIpOnLaunch>\(givesPublicAddresses)</mapPublicIpOnLaunch>"
            }
            body = Self.list("subnetSet", subnets)
        case "DescribeSecurityGroups":
            let name = form["Filter.1.Name"] == "group-name" ? form["Filter.1.Value.1"] : nil
            let found = groups.filter { name == nil || $0.key == name }
            body = Self.list("securityGroupInfo", found.keys.map(group))
        case "CreateSecurityGroup":
            let name = form["GroupName"] ?? ""
            guard groups.updateValue(form, forKey: name) == nil else { return Self.error("InvalidGroup.Duplicate") }
            body = "<groupId>sg-\(name)</groupId>"
        case "AuthorizeSecurityGroupIngress":
            guard !rules.contains(form) else { return Self.error("InvalidPermission.Duplicate") }
            rules.append(form)
        case "DeleteSecurityGroup": groups = groups.filter { "sg-\($0.key)" != form["GroupId"] }
        case "RevokeSecurityGroupIngress":
            rules.removeAll { $0.merging(["Action": action]) { $1 } == form }
        case "DescribeRouteTables":
            let tables = [("<main>true</main>", exits.main), ("<subnetId>subnet-b</subnetId>", exits.b)].map {
                Self.list("associationSet", [$0])
                    + Self.list("routeSet", ["<destinationCidrBlock>0.0.0.0/0</destinationCidrBlock>\($1)"])
            }
            body = Self.list("routeTableSet", tables)
        case "AllocateAddress":
            allocations += 1
            addresses["eip-\(allocations)"] = Address(form: form, isListed: listsNewAddresses)
            body = "<publicIp>192.0.2.\(allocations)</publicIp>"
        case "DescribeAddresses":
            let items = addresses.filter(\.value.isListed).sorted { $0.key < $1.key }.map { id, address in
                """
                <allocationId>\(id)</allocationId><publicIp>192.0.2.\(id.dropFirst(4))</publicIp>
                <instanceId>\(address.instance ?? "")</instanceId><associationId>\(address.instance ?? "")</associationId>
                <publicIpv4Pool>amazon</publicIpv4Pool>\(Self.tags(address.form))
                """
            }
            body = Self.list("addressesSet", items)
        case "AssociateAddress": addresses[form["AllocationId"] ?? ""]?.instance = form["InstanceId"]
        case "ReleaseAddress": addresses[form["AllocationId"] ?? ""] = nil
        default: return nil
        }
        return Self.success(action, body)
    }

    private mutating func answerAboutMachines(_ action: String, _ form: [String: String]) -> CloudLink.Answer {
        let named = instances.indices.first { "i-\($0)" == form["InstanceId.1"] && instances[$0].isListed }
        var body = ""
        switch action {
        case "DescribeInstanceTypes":
            let sizes = form["InstanceType.1"].map { [$0] } ?? ["t4g.small", "t3.small", "c7i-flex.large"]
            let types = sizes.map { size in
                """
                <instanceType>\(size)</instanceType><vCpuInfo><defaultVCpus>2</defaultVCpus></vCpuInfo>
                <memoryInfo><sizeInMiB>\(size.hasSuffix("small") ? 2048 : 4096)</sizeInMiB></memoryInfo>
                <processorInfo>\(Self.list("supportedArchitectures", [size == "t4g.small" ? "arm64" : "x86_64"]))</processorInfo>
                """
            }
            body = Self.list("instanceTypeSet", types)
        case "DescribeInstanceTypeOfferings":
            body = Self.list("instanceTypeOfferingSet", offeringZones.map { "<location>\($0)</location>" })
        case "GetEbsDefaultKmsKeyId": body = "<kmsKeyId>\(diskKey)</kmsKeyId>"
        case "DescribeImages":
            let images = [
                Self.image("old", "x86_64", 2023), Self.image("new", "x86_64", 2025), Self.image("arm", "arm64", 2024),
                Self.image("forged", "x86_64", 2026, owner: "666"),
            ]
            body = Self.list("imagesSet", images)
        case "RunInstances":
            if let profile = form["IamInstanceProfile.Name"], iam.profiles[profile] == nil || iam.isLate {
                return Self.error("InvalidParameterValue", "Invalid IAM Instance Profile name")
            }
            if fullSubnets.contains(form["NetworkInterface.1.SubnetId"] ?? "") {
                return Self.error("InsufficientInstanceCapacity", status: 500)
            }
            let index = instances.firstIndex { $0.form["ClientToken"] == form["ClientToken"] } ?? instances.count
            if index == instances.count { instances.append(Instance(form: form)) }
            guard instances[index].form == form else { return Self.error("IdempotentParameterMismatch") }
            body = instanceSet(index)
        case "DescribeInstances" where form["InstanceId.1"] != nil:
            guard let named else { return Self.error("InvalidInstanceID.NotFound") }
            body = Self.list("reservationSet", [instanceSet(named)])
        case "DescribeInstances":
            let start = Int(form["NextToken"] ?? "") ?? 0
            let page = instances.indices.dropFirst(start).prefix(2).filter { instances[$0].isListed }
            body = Self.list("reservationSet", page.map(instanceSet))
            if start + 2 < instances.count { body += "<nextToken>\(start + 2)</nextToken>" }
        case "TerminateInstances": if let named { instances[named].state = "terminated" }
        case "GetConsoleOutput":
            guard form["Latest"] == nil else { return Self.error("UnsupportedOperation") }
            body = "<output>Ym9v\ndGVk</output>"
        default: return Self.error("InvalidAction")
        }
        return Self.success(action, body)
    }

    private func group(_ name: String) -> String {
        let permissions = rules.filter { $0["GroupId"] == "sg-\(name)" }.map { rule in
            func field(_ name: String) -> String { rule["IpPermissions.1.\(name)"] ?? "" }
            return """
                <ipProtocol>\(field("IpProtocol"))</ipProtocol><fromPort>\(field("FromPort"))</fromPort>
                <toPort>\(field("ToPort"))</toPort>\(Self.list("ipRanges", ["<cidrIp>\(field("IpRanges.1.CidrIp"))</cidrIp>"]))
                """
        }
        return "<groupId>sg-\(name)</groupId><groupName>\(name)</groupName><vpcId>vpc-1</vpcId>"
            + Self.list("ipPermissions", permissions) + Self.tags(groups[name] ?? [:])
    }

    private func instanceSet(_ index: Int) -> String {
        let instance = instances[index]
        let text = """
            <instanceId>i-\(index)</instanceId><instanceState><name>\(instance.state)</name></instanceState>
            <instanceType>\(instance.form["InstanceType"] ?? "")</instanceType>
            <cpuOptions><coreCount>1</coreCount><threadsPerCore>2</threadsPerCore></cpuOptions>
            <stateReason><code>\(instance.reason)</code></stateReason>\(Self.tags(instance.form))
            """
        return Self.list("instancesSet", [text])
    }

    private static func list(_ name: String, _ items: [String]) -> String {
        "<\(name)>\(items.map { "<item>\($0)</item>" }.joined())</\(name)>"
    }

    private static func tags(_ form: [String: String]) -> String {
        let tags = (1...4).map { "TagSpecification.1.Tag.\($0)" }
        return list(
            "tagSet", tags.map { "<key>\(form[$0 + ".Key"] ?? "")</key><value>\(form[$0 + ".Value"] ?? "")</value>" })
    }

    private static func image(_ id: String, _ architecture: String, _ year: Int, owner: String = "136693071363")
        -> String
    {
        """
        <imageId>ami-\(id)</imageId><architecture>\(architecture)</architecture><creationDate>\(year)</creationDate>
        <imageOwnerId>\(owner)</imageOwnerId><rootDeviceName>/dev/xvda</rootDeviceName>
        \(list("blockDeviceMapping", ["<deviceName>/dev/xvda</deviceName><ebs><volumeSize>8</volumeSize></ebs>"]))
        """
    }
}
