import CloudCalls

/// EC2 with two zones. It honours tokens, has pages of two, and ignores the filters on instances.
struct FakeEC2: FakeAPI {
    struct Instance {
        var form: [String: String]
        var state = "pending"
        var isListed = true
        var reason = ""
    }

    var instances: [Instance] = []
    var groups: [String: [String: String]] = [:]
    var rules: [[String: String]] = []
    var fullSubnets: Set<String> = []

    static func form(of request: CloudLink.Request) -> [String: String] {
        fields(of: String(decoding: request.body, as: UTF8.self))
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
        let named = instances.indices.first { "i-\($0)" == form["InstanceId.1"] && instances[$0].isListed }
        var body = ""
        switch action {
        case "DescribeSubnets":
            let subnets = ["a", "b"].map {
                "<subnetId>subnet-\($0)</subnetId><vpcId>vpc-1</vpcId><availabilityZone>\($0)</availabilityZone>"
                    + "<ownerId>42</ownerId><mapPublicIpOnLaunch>true</mapPublicIpOnLaunch>"
            }
            body = Self.list("subnetSet", subnets)
        case "DescribeInstanceTypes":
            let architecture = form["InstanceType.1"] == "t4g.small" ? "arm64" : "x86_64"
            let type = """
                <instanceType>\(form["InstanceType.1"] ?? "")</instanceType><vCpuInfo><defaultVCpus>2</defaultVCpus></vCpuInfo>
                <memoryInfo><sizeInMiB>2048</sizeInMiB></memoryInfo>
                <processorInfo>\(Self.list("supportedArchitectures", [architecture]))</processorInfo>
                """
            body = Self.list("instanceTypeSet", [type])
        case "DescribeImages":
            let images = [
                Self.image("old", "x86_64", 2023), Self.image("new", "x86_64", 2025), Self.image("arm", "arm64", 2024),
                Self.image("forged", "x86_64", 2026, owner: "666"),
            ]
            body = Self.list("imagesSet", images)
        case "DescribeSecurityGroups":
            let name = form["Filter.1.Name"] == "group-name" ? form["Filter.1.Value.1"] : nil
            let found = groups.filter { name == nil || $0.key == name }
            body = Self.list("securityGroupInfo", found.map { "<groupId>sg-\($0.key)</groupId>" + Self.tags($0.value) })
        case "CreateSecurityGroup":
            let name = form["GroupName"] ?? ""
            guard groups.updateValue(form, forKey: name) == nil else { return Self.error("InvalidGroup.Duplicate") }
            body = "<groupId>sg-\(name)</groupId>"
        case "AuthorizeSecurityGroupIngress":
            guard !rules.contains(form) else { return Self.error("InvalidPermission.Duplicate") }
            rules.append(form)
        case "DeleteSecurityGroup": groups = groups.filter { "sg-\($0.key)" != form["GroupId"] }
        case "RunInstances":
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
        return CloudLink.Answer(status: 200, body: Array("<\(action)Response>\(body)</\(action)Response>".utf8))
    }

    private func instanceSet(_ index: Int) -> String {
        let instance = instances[index]
        let text = """
            <instanceId>i-\(index)</instanceId><instanceState><name>\(instance.state)</name></instanceState>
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
