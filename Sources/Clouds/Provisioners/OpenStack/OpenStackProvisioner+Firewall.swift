import CloudModel
import LaunchRecords

/// The security groups that the driver makes, and their rules.
extension OpenStackProvisioner {
    private static let sshPort = 22

    /// It also lets the rules for SSH follow `allow-from`, since no other call reaches machines that exist.
    func setDoorPorts(_ ports: [Int]) async throws(CloudError) {
        guard settings.list("security-groups").isEmpty else { return }
        let groups = try await own("security-groups")
        for group in groups where group.name.hasPrefix("megam-\(owner.id)-public-") {
            let listed = try await rules(of: group.id)
            guard listed.allSatisfy({ IngressRule($0).firstPort == Int64(Self.sshPort) }) else { continue }
            try await add(sourceRanges.map { .tcp(port: Self.sshPort, from: $0) }, to: group.id, deletingOthers: true)
        }
        let ingressNodes = FirewallGroup.doors(of: owner, ports: ports, from: ingressRanges)
        // Two callers may have created the group at once, so ingress nodes may be in several groups of this name.
        var ids = groups.filter { $0.name == ingressNodes.name }.map(\.id)
        if ids.isEmpty, !ports.isEmpty { ids = [try await provideGroup(named: ingressNodes.name)] }
        for id in ids { try await add(ingressNodes.rules, to: id, deletingOthers: true) }
    }

    /// Returns the ids of a machine's security groups, and makes those that are missing.
    func groups(for request: MachineRequest, in networks: Networks) async throws(CloudError) -> [String] {
        if let groups = networks.usersGroups { return groups }
        var ids: [String] = []
        for group in FirewallGroup.all(of: owner, publicPorts: request.publicPorts, from: sourceRanges) {
            let id = try await knownGroups.value(for: group.name) {
                // A group that exists may lack rules, because its maker may have died halfway.
                let id = try await provideGroup(named: group.name)
                try await add(group.rules, to: id)
                return id
            }
            ids.append(id)
        }
        guard let ports = request.doorPorts else { return ids }
        let ingressNodes = FirewallGroup.doors(of: owner, ports: ports, from: ingressRanges)
        let id = try await knownGroups.value(for: ingressNodes.name) {
            try await provideGroup(named: ingressNodes.name)
        }
        do { try await add(ingressNodes.rules, to: id) } catch {
            await knownGroups.forget()
            throw error.beforeAnyServer
        }
        return ids + [id]
    }

    private func provideGroup(named name: String) async throws(CloudError) -> String {
        try await findOrCreate("security_group", where: "name", is: name, ["name": name, "description": tag]).id
    }

    private func rules(of group: String) async throws(CloudError) -> [JSONTree] {
        try await members("security-group-rules", ["security_group_id": group, "direction": "ingress"])
    }

    /// It sends only the missing rules, because a full quota also refuses a rule that exists.
    private func add(_ planned: [FirewallGroup.Rule], to id: String, deletingOthers: Bool = false)
        async throws(CloudError)
    {
        let wanted = planned.flatMap { IngressRule.variants(of: $0, inGroup: id) }
        let listed = try await rules(of: id)
        // Deletions come first, since they free the quota.
        for rule in listed where deletingOthers && !wanted.contains(IngressRule(rule)) {
            try await delete(rule, from: "security-group-rules")
        }
        let present = Set(listed.map { IngressRule($0) })
        for rule in wanted where !present.contains(rule) {
            // Neutron answers 409 for a rule that another call has added meanwhile.
            try await client.call(
                "POST", .network, ["security-group-rules"], body: ["security_group_rule": rule.fields(inGroup: id)],
                effect: .changesOnce, tolerating: [409])
        }
    }
}

/// A rule in Neutron's terms, in which a wanted one can be compared with a listed one.
private struct IngressRule: Hashable {
    var ethertype: String? = "IPv4"
    var ipProtocol: String?
    var firstPort: Int64?
    var lastPort: Int64?
    var range: String?
    var remoteGroup: String?

    static func variants(of rule: FirewallGroup.Rule, inGroup id: String) -> [IngressRule] {
        switch rule {
        case .members: ["IPv4", "IPv6"].map { IngressRule(ethertype: $0, remoteGroup: id) }
        case .tcp(let port, let range):
            [IngressRule(ipProtocol: "tcp", firstPort: Int64(port), lastPort: Int64(port), range: range)]
        }
    }

    func fields(inGroup id: String) -> [String: Any] {
        let fields: [String: Any?] = [
            "security_group_id": id, "direction": "ingress", "ethertype": ethertype, "protocol": ipProtocol,
            "port_range_min": firstPort, "port_range_max": lastPort, "remote_ip_prefix": range,
            "remote_group_id": remoteGroup,
        ]
        return fields.compactMapValues { $0 }
    }
}

extension IngressRule {
    init(_ listed: JSONTree) {
        self.init(
            ethertype: listed["ethertype"].text, ipProtocol: listed["protocol"].text,
            firstPort: listed["port_range_min"].integer, lastPort: listed["port_range_max"].integer,
            range: listed["remote_ip_prefix"].text, remoteGroup: listed["remote_group_id"].text)
    }
}
