import AWSProtocol
import CloudModel

extension EC2Provisioner {
    struct Subnet {
        /// The target of the default route.
        enum Exit {
            case internetGateway
            /// A NAT or transit gateway, behind which a public address is of no use.
            case translated
            case unknown
        }

        var id: String
        var vpc: String
        var zone: String
        var account: String
        var givesPublicAddresses: Bool
        var exit = Exit.unknown

        /// Whether a machine reaches the internet only if it asks for a public address.
        var needsPublicAddresses: Bool { exit == .internetGateway && !givesPublicAddresses }
    }

    /// Returns at least one subnet. All are in one VPC, and so are the user's security groups.
    func subnets() async throws(CloudError) -> [Subnet] {
        try await knownSubnets.value {
            let fields = Dictionary(uniqueKeysWithValues: subnetIDs.enumerated().map { ("SubnetId.\($0 + 1)", $1) })
            let found = try await client.describe(
                "DescribeSubnets", "subnetSet", fields, filters: fields.isEmpty ? ["default-for-az": "true"] : [:])
            var subnets = found.map {
                Subnet(
                    id: $0["subnetId"] ?? "", vpc: $0["vpcId"] ?? "", zone: $0["availabilityZone"] ?? "",
                    account: $0["ownerId"] ?? "AWS", givesPublicAddresses: $0["mapPublicIpOnLaunch"] == "true")
            }
            guard let vpc = subnets.first?.vpc else {
                throw CloudError(
                    .setting, "subnets", detail: "the account has no default VPC in \(region)",
                    advice: "name subnets by --set subnets=ID,ID")
            }
            guard subnets.allSatisfy({ $0.vpc == vpc }) else {
                throw CloudError(.setting, "subnets", detail: "they must be in one VPC")
            }
            let groups = usersGroups.isEmpty ? [] : try await securityGroups(["vpc-id": vpc]).map { $0["groupId"] }
            if let missing = usersGroups.first(where: { !groups.contains($0) }) {
                throw CloudError(.setting, "security-groups", detail: "\(vpc) has no group with the id \(missing)")
            }
            if !subnetIDs.isEmpty || !subnets.allSatisfy(\.givesPublicAddresses) {
                let tables = try await ifPermitted {
                    try await client.describe("DescribeRouteTables", "routeTableSet", filters: ["vpc-id": vpc])
                }
                for index in subnets.indices { subnets[index].exit = Self.exit(of: subnets[index], in: tables ?? []) }
            }
            return subnets.sorted { $0.id < $1.id }
        }
    }

    /// Returns the subnets to try, at least one. The same `offset` gives the same order, so a repeated creation tries the
    /// same zone, where EC2 recognises its idempotency token.
    func subnets(in zone: String?, startingAt offset: Int) async throws(CloudError) -> [Subnet] {
        let subnets = try await subnets().filter { zone == nil || $0.zone == zone }
        guard !subnets.isEmpty else { throw CloudError(.unknownZone, zone, detail: "none of the subnets is in it") }
        return subnets.indices.map { subnets[($0 + offset) % subnets.count] }
    }

    /// Whether the internet can reach an ingress node in this subnet.
    func isPublic(_ subnet: Subnet) -> Bool {
        asksForPublicAddress(in: subnet, isExposed: true) ?? (subnet.givesPublicAddresses && subnet.exit != .translated)
    }

    /// Returns nil to let the subnet decide.
    ///
    /// A machine that shares the cluster's address needs its own too. Only then does EC2 give it a new one when the
    /// cluster's address leaves, and without one it would reach neither a mirror nor EC2.
    func asksForPublicAddress(in subnet: Subnet, isExposed: Bool) -> Bool? {
        if let hasPublicAddresses { return hasPublicAddresses && subnet.exit != .translated }
        return isExposed && subnet.needsPublicAddresses ? true : nil
    }

    /// A subnet without a route table of its own uses the VPC's main one.
    private static func exit(of subnet: Subnet, in tables: [XMLTree]) -> Subnet.Exit {
        func table(with field: String, _ value: String) -> XMLTree? {
            tables.first { $0.items("associationSet").contains { $0[field] == value } }
        }
        let routes = (table(with: "subnetId", subnet.id) ?? table(with: "main", "true"))?.items("routeSet")
        guard let route = routes?.first(where: { $0["destinationCidrBlock"] == "0.0.0.0/0" }),
            route["state"] != "blackhole"
        else { return .unknown }
        if route["gatewayId"]?.hasPrefix("igw-") == true { return .internetGateway }
        return route["natGatewayId"] != nil || route["transitGatewayId"] != nil ? .translated : .unknown
    }
}
