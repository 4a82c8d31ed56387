import AWSProtocol
import CloudModel

extension EC2Provisioner {
    private static let sshPort = 22

    /// It also lets the rules for SSH follow `allow-from`, since no other call reaches machines that exist.
    func setDoorPorts(_ ports: [Int]) async throws(CloudError) {
        guard usersGroups.isEmpty else { return }
        await knownGroups.forget()
        let vpc = try await subnets()[0].vpc
        let groups = try await ourGroups().filter { $0["vpcId"] == vpc }
        let ingressNodes = FirewallGroup.doors(of: owner, ports: ports, from: ingressRanges)
        if let group = groups.first(where: { $0["groupName"] == ingressNodes.name }) {
            try await setRules(ingressNodes.rules, of: group)
        } else if !ports.isEmpty {
            _ = try await provide(ingressNodes, in: vpc)
        }
        // EC2 lists a range without its host bits.
        let sshRanges = try FirewallGroup.networks("allow-from", in: settings)
        for group in groups where group["groupName"]?.hasPrefix("megam-\(owner.id)-public-") == true {
            guard Set(group.items("ipPermissions").map { $0["fromPort"] }) == ["\(Self.sshPort)"] else { continue }
            try await setRules(sshRanges.map { .tcp(port: Self.sshPort, from: $0) }, of: group)
        }
    }

    func deleteGroups() async throws(CloudError) {
        await knownGroups.forget()
        for group in try await ourGroups() {
            let fields = ["GroupId": group["groupId"] ?? ""]
            _ = try await client.call("DeleteSecurityGroup", fields, tolerating: ["InvalidGroup.NotFound"])
        }
    }

    /// Returns the ids of a machine's security groups, and makes those that are missing.
    func groups(for request: MachineRequest, in vpc: String) async throws(CloudError) -> [String] {
        guard usersGroups.isEmpty else { return usersGroups }
        var groups = FirewallGroup.all(of: owner, publicPorts: request.publicPorts, from: sourceRanges)
        if let ports = request.doorPorts { groups.append(.doors(of: owner, ports: ports, from: ingressRanges)) }
        var ids: [String] = []
        for group in groups {
            let key = "\(group.name) \(group.rules)"
            ids.append(try await knownGroups.value(for: key) { try await provide(group, in: vpc) })
        }
        return ids
    }

    /// Adds the rules also to a group that exists, because its maker may have died halfway.
    private func provide(_ group: FirewallGroup, in vpc: String) async throws(CloudError) -> String {
        let existing = try await securityGroups(["vpc-id": vpc, "group-name": group.name]).first
        if let existing, !isOurs(existing) {
            throw CloudError(
                .refused, group.name, detail: "a security group has this name, but not this cluster's tag",
                advice: "delete that group")
        }
        var id = existing?["groupId"]
        if id == nil {
            var fields = tagFields(for: ["security-group"], ["Name": group.name])
            fields["GroupName"] = group.name
            fields["GroupDescription"] = "Machines of a megam cluster"
            fields["VpcId"] = vpc
            id = try await client.call("CreateSecurityGroup", fields, tolerating: ["InvalidGroup.Duplicate"])["groupId"]
        }
        guard let id else { throw CloudError(.busy, group.name, detail: "the new security group is not listed yet") }
        for rule in group.rules { try await authorize(rule, in: id) }
        return id
    }

    /// Adds the missing rules, and revokes the other rules for one TCP port and an IPv4 range.
    private func setRules(_ wanted: [FirewallGroup.Rule], of group: XMLTree) async throws(CloudError) {
        let id = group["groupId"] ?? ""
        let present = group.items("ipPermissions").flatMap { item -> [FirewallGroup.Rule] in
            guard item["ipProtocol"] == "tcp", item["fromPort"] == item["toPort"], let port = Int(item["toPort"] ?? "")
            else { return [] }
            return item.items("ipRanges").compactMap { $0["cidrIp"] }.map { .tcp(port: port, from: $0) }
        }
        // New rules come first, so that a changed range locks nobody out. A full group gets them at the next call.
        var fullGroup: CloudError?
        do throws(CloudError) {
            for rule in wanted where !present.contains(rule) { try await authorize(rule, in: id) }
        } catch {
            guard error.kind == .quota else { throw error }
            fullGroup = error
        }
        for rule in present where !wanted.contains(rule) {
            _ = try await client.call(
                "RevokeSecurityGroupIngress", Self.fields(of: rule, in: id), tolerating: ["InvalidPermission.NotFound"])
        }
        if let fullGroup { throw fullGroup }
    }

    /// A duplicate rule fails a whole call, so each rule is sent in its own call.
    private func authorize(_ rule: FirewallGroup.Rule, in id: String) async throws(CloudError) {
        _ = try await client.call(
            "AuthorizeSecurityGroupIngress", Self.fields(of: rule, in: id), tolerating: ["InvalidPermission.Duplicate"])
    }

    private static func fields(of rule: FirewallGroup.Rule, in id: String) -> [String: String] {
        let permission: [String: String] =
            switch rule {
            case .members: ["IpProtocol": "-1", "Groups.1.GroupId": id]
            case .tcp(let port, let range):
                ["IpProtocol": "tcp", "FromPort": "\(port)", "ToPort": "\(port)", "IpRanges.1.CidrIp": range]
            }
        var fields = ["GroupId": id]
        for (name, value) in permission { fields["IpPermissions.1.\(name)"] = value }
        return fields
    }

    private func ourGroups() async throws(CloudError) -> [XMLTree] {
        try await securityGroups(["tag:\(Self.clusterTag)": owner.id]).filter(isOurs)
    }

    func securityGroups(_ filters: [String: String]) async throws(CloudError) -> [XMLTree] {
        try await client.describe(
            "DescribeSecurityGroups", "securityGroupInfo", ["MaxResults": "500"], filters: filters)
    }
}
