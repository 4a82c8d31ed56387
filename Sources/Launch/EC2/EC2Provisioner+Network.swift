import CloudCalls
import CloudModel

extension EC2Provisioner {
    struct Subnet {
        var id: String
        var vpc: String
        var zone: String
        var account: String
        var givesPublicAddresses: Bool
    }

    func cleanUp() async throws(CloudError) {
        if let machine = try await list().first(where: { $0.state != .gone }) {
            throw CloudError(.busy, "the cluster's security groups", detail: "the machine \(machine.name) still exists")
        }
        await knownGroups.forget()
        for group in try await securityGroups(["tag:\(Self.clusterTag)": owner.id]) where isOurs(group) {
            let fields = ["GroupId": group["groupId"] ?? ""]
            _ = try await client.call("DeleteSecurityGroup", fields, tolerating: ["InvalidGroup.NotFound"])
        }
    }

    /// Returns at least one subnet. All are in one VPC, and so are the user's security groups.
    func subnets() async throws(CloudError) -> [Subnet] {
        try await knownSubnets.value {
            let fields = Dictionary(uniqueKeysWithValues: subnetIDs.enumerated().map { ("SubnetId.\($0 + 1)", $1) })
            let found = try await client.describe(
                "DescribeSubnets", "subnetSet", fields, filters: fields.isEmpty ? ["default-for-az": "true"] : [:])
            let subnets = found.map {
                Subnet(
                    id: $0["subnetId"] ?? "", vpc: $0["vpcId"] ?? "", zone: $0["availabilityZone"] ?? "",
                    account: $0["ownerId"] ?? "AWS", givesPublicAddresses: $0["mapPublicIpOnLaunch"] == "true")
            }
            guard let vpc = subnets.first?.vpc else {
                throw CloudError(
                    .setting, "subnets", detail: "the account has no default VPC in \(client.signer.region)",
                    advice: "name subnets by --set subnets=ID,ID")
            }
            guard subnets.allSatisfy({ $0.vpc == vpc }) else {
                throw CloudError(.setting, "subnets", detail: "they must be in one VPC")
            }
            let groups = usersGroups.isEmpty ? [] : try await securityGroups(["vpc-id": vpc]).map { $0["groupId"] }
            if let missing = usersGroups.first(where: { !groups.contains($0) }) {
                throw CloudError(.setting, "security-groups", detail: "\(vpc) has no group with the id \(missing)")
            }
            return subnets.sorted { $0.id < $1.id }
        }
    }

    /// Returns the subnets to try, at least one. The same `offset` gives the same order, so a repeated creation meets its token.
    func subnets(in zone: String?, startingAt offset: Int) async throws(CloudError) -> [Subnet] {
        let subnets = try await subnets().filter { zone == nil || $0.zone == zone }
        guard !subnets.isEmpty else { throw CloudError(.unknownZone, zone, detail: "none of the subnets is in it") }
        return subnets.indices.map { subnets[($0 + offset) % subnets.count] }
    }

    /// Returns the ids of a machine's security groups, and makes those that are missing.
    func groups(for request: MachineRequest, in vpc: String) async throws(CloudError) -> [String] {
        guard usersGroups.isEmpty else { return usersGroups }
        var ids: [String] = []
        for group in FirewallGroup.all(of: owner, publicPorts: request.publicPorts, from: sourceRanges) {
            ids.append(try await knownGroups.value(for: group.name) { try await provide(group, in: vpc) })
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
        // One duplicate fails a whole call, so each rule has its own.
        for rule in group.rules {
            let permission: [String: String] =
                switch rule {
                case .members: ["IpProtocol": "-1", "Groups.1.GroupId": id]
                case .tcp(let port, let range):
                    ["IpProtocol": "tcp", "FromPort": "\(port)", "ToPort": "\(port)", "IpRanges.1.CidrIp": range]
                }
            var fields = ["GroupId": id]
            for (name, value) in permission { fields["IpPermissions.1.\(name)"] = value }
            _ = try await client.call(
                "AuthorizeSecurityGroupIngress", fields, tolerating: ["InvalidPermission.Duplicate"])
        }
        return id
    }

    private func securityGroups(_ filters: [String: String]) async throws(CloudError) -> [XMLTree] {
        try await client.describe(
            "DescribeSecurityGroups", "securityGroupInfo", ["MaxResults": "500"], filters: filters)
    }
}
