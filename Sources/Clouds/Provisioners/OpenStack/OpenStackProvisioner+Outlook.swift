import CloudModel
import LaunchRecords

/// Checks that the cloud can hold a cluster, before its first machine is created. A check passes if the cloud does not show the
/// facts that it needs.
extension OpenStackProvisioner {
    private static let routerInterfaces = [
        "network:router_interface", "network:router_interface_distributed", "network:ha_router_replicated_interface",
    ]

    func assess(_ needs: ClusterNeeds) async throws(CloudError) -> ClusterOutlook {
        let networks = try await networks()
        var outlook = ClusterOutlook(zones: needs.zones)
        outlook.hasMovableAddress = networks.floating != nil
        outlook.isPrivate = networks.floating == nil && !networks.isExternal
        try await requireRouter(in: networks)

        // The machines and the address of an interrupted creation already count as used.
        let missing = try await needs.machines - list().count { $0.state != .gone }
        let flavor = try await flavor(needs.template.size)
        let limits = await limits(of: .compute)
        var shortages = Self.shortages(in: limits, for: missing, of: flavor)
        if outlook.hasMovableAddress, try await address() == nil, let shortage = try await floatingIPShortage() {
            shortages.append(shortage)
        }
        guard shortages.isEmpty else { throw CloudError(.quota, detail: shortages.joined(separator: "; ")) }

        let image = try await image(withID: needs.template.image)
        let bytes = needs.template.diskBytes ?? MachineTemplate.standardDiskBytes
        switch try await bootDisk(bytes: bytes, flavor: flavor, image: image, machines: missing) {
        case .volume(_, let obstacle?): throw obstacle
        case .small(let gibibytes, let cause):
            outlook.warnings.append(
                "machines get only the flavor's disk of \(gibibytes) GiB (\(cause.detail)); "
                    + "--size names a flavor with more")
        case .volume(let gibibytes, nil):
            guard let own = flavor["disk"].integer, own > 0 else { break }
            outlook.warnings.append(
                "machines boot from volumes of \(gibibytes) GiB, which may be billed; "
                    + "--disk \(own)GiB asks only for the flavor's disk")
        case .flavors: break
        }
        let groups = Quota("server groups", limit: limits?["maxServerGroups"], used: limits?["totalServerGroupsUsed"])
        if spreadsVoters, missing == needs.machines, let shortage = groups.shortage(for: 1) {
            outlook.warnings.append("the voters may share a host, because a quota is used up (\(shortage))")
        }
        if networks.usersGroups?.isEmpty == false {
            outlook.warnings.append("your security-groups must open 22, 80, 443 and the ports of TCP routes")
        }
        return outlook
    }

    func delegate() async throws(CloudError) -> Delegation? {
        guard settings["password"] != nil else { return nil }
        return Delegation(
            settings: settings.divided(by: OpenStack.settings).settings,
            warning: "the cluster gets a copy of your OpenStack password, which opens all your projects; to avoid "
                + "that, run `openstack application credential create megam`, and add the cloud with that credential")
    }

    /// Returns the limits of Nova or Cinder with their use, or nil if the cloud does not show them.
    func limits(of service: Login.Service) async -> JSONTree? {
        try? await client.call("GET", service, ["limits"])?["limits"]["absolute"]
    }

    private static func shortages(in limits: JSONTree?, for machines: Int, of flavor: JSONTree) -> [String] {
        let demands: [(unit: String, limit: String, used: String, amount: Int64?)] = [
            ("instances", "maxTotalInstances", "totalInstancesUsed", 1),
            ("cores", "maxTotalCores", "totalCoresUsed", flavor["vcpus"].integer),
            ("MiB of RAM", "maxTotalRAMSize", "totalRAMUsed", flavor["ram"].integer),
        ]
        return demands.compactMap { demand in
            let quota = Quota(demand.unit, limit: limits?[demand.limit], used: limits?[demand.used])
            return quota.shortage(for: machines, times: demand.amount ?? 0)
        }
    }

    private func floatingIPShortage() async throws(CloudError) -> String? {
        let project = try await client.login().projectID
        let quota = try? await client.call("GET", .network, ["quotas", project, "details"])?["quota"]["floatingip"]
        return Quota("floating IPs", limit: quota?["limit"], used: quota?["used"]).shortage(for: 1)
    }

    /// Neutron would say so only when the address moves to the first machine. Only a network's owner sees all its ports.
    private func requireRouter(in networks: Networks) async throws(CloudError) {
        guard networks.floating != nil, networks.isOwn,
            let ports = try? await members("ports", ["network_id": networks.id]),
            !ports.contains(where: { Self.routerInterfaces.contains($0["device_owner"].text ?? "") })
        else { return }
        throw .noRouter(detail: "the machines' network has no router")
    }
}
