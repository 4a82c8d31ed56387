import CloudModel
import LaunchRecords

extension OpenStackProvisioner {
    /// The ids that the settings stand for.
    struct Networks {
        /// The machines' network.
        var id: String
        var isExternal: Bool
        /// Whether it is an internal network of the project's.
        var isOwn: Bool
        /// The network of their floating IPs.
        var floating: String?
        /// Nil if the driver makes the groups.
        var usersGroups: [String]?
    }

    func cleanUp() async throws(CloudError) {
        if let machine = try await list().first(where: { $0.state != .gone }) {
            throw CloudError(.busy, "the cluster's security groups", detail: "the machine \(machine.name) still exists")
        }
        await knownGroups.forget()
        let ports = try await own("ports")
        if let port = ports.first(where: { !($0["device_id"].text ?? "").isEmpty }) {
            throw CloudError(.busy, "the port \(port.id)")
        }
        let addresses = try await own("floatingips") + own("floatingips", ["description": addressTag])
        for address in addresses { try await delete(address, from: "floatingips") }
        for port in ports { try await delete(port, from: "ports") }
        for group in try await own("security-groups") { try await delete(group, from: "security-groups") }
        try await deleteServerGroups()
    }

    func networks() async throws(CloudError) -> Networks {
        try await knownNetworks.value {
            let project = try await client.login().projectID
            let all = try await client.list(.network, ["networks"])
            let external = all.filter { $0["router:external"].flag == true }
            let usable = all.filter { !$0["subnets"].items.isEmpty }
            let owned = usable.filter { $0["project_id"].text == project && $0["router:external"].flag != true }
            let usual = owned.isEmpty ? usable.filter { $0["shared"].flag == true } : owned
            let name = settings["network"]
            let network = try Self.choose(name, among: name == nil ? usual : all, setting: "network")
            var networks = Networks(
                id: network.id, isExternal: network["router:external"].flag == true,
                isOwn: owned.contains { $0.id == network.id })
            if let name = settings["floating-network"] {
                networks.floating =
                    name == "none" ? nil : try Self.choose(name, among: external, setting: "floating-network").id
            } else if networks.isOwn {
                let defaults = external.count == 1 ? external : external.filter { $0["is_default"].flag == true }
                networks.floating = defaults.first?.id
            }
            networks.usersGroups = try await usersGroups(in: network, project: project)
            return networks
        }
    }

    /// Makes a machine's port and its floating IP, or finds those of an earlier attempt. They come before the server,
    /// so that no server is left without its address.
    func publicPort(of machine: String, in network: String, groups: [String], from floatingNetwork: String)
        async throws(CloudError) -> (id: String, floatingAddress: String?)
    {
        var fields: [String: Any] = ["name": machine, "description": tag, "network_id": network]
        if !groups.isEmpty { fields["security_groups"] = groups }
        let port = try await findOrCreate("port", where: "name", is: machine, fields)
        let address = try await findOrCreate(
            "floatingip", where: "port_id", is: port.id,
            ["description": tag, "floating_network_id": floatingNetwork, "port_id": port.id])
        return (port.id, address["floating_ip_address"].text)
    }

    /// Deletes a machine's port and its floating IP, unless another server than the given one uses them.
    func deletePorts(of machine: String, server: String) async throws(CloudError) {
        for port in try await own("ports", ["name": machine]) where ["", server].contains(port["device_id"].text) {
            try await deleteOwnFloatingIPs(of: port)
            try await delete(port, from: "ports")
        }
    }

    /// Deletes the floating IP that was made for a machine's port, and never the cluster's.
    func deleteOwnFloatingIPs(of port: JSONTree) async throws(CloudError) {
        for address in try await own("floatingips", ["port_id": port.id]) {
            try await delete(address, from: "floatingips")
        }
    }

    private func usersGroups(in network: JSONTree, project: String) async throws(CloudError) -> [String]? {
        let names = settings.list("security-groups")
        if names == ["none"] { return [] }
        guard network["port_security_enabled"].flag != false else {
            throw CloudError(
                .setting, "network",
                detail: "\(network.name) has no port security, so no firewall would protect the store",
                advice: "choose another network, or accept that by --set security-groups=none")
        }
        guard !names.isEmpty else { return nil }
        let groups = try await client.list(.network, ["security-groups"], ["project_id": project])
        var ids: [String] = []
        for name in names { ids.append(try Self.choose(name, among: groups, setting: "security-groups").id) }
        return ids
    }

    /// Neutron permits two of one name. Every caller takes the oldest, so all machines meet in one group.
    func findOrCreate(_ noun: String, where field: String, is value: String, _ fields: [String: Any])
        async throws(CloudError) -> JSONTree
    {
        let found = try await own(noun.split(separator: "_").joined(separator: "-") + "s", [field: value])
        if let oldest = Self.oldest(of: found) { return oldest }
        do { return try await client.create(.network, noun, fields) } catch { throw error.beforeAnyServer }
    }

    static func oldest(of members: [JSONTree]) -> JSONTree? {
        func age(_ member: JSONTree) -> (String, String) { (member["created_at"].text ?? "", member.id) }
        return members.min { age($0) < age($1) }
    }

    /// Returns the members of a collection that this cluster has made.
    func own(_ collection: String, _ filters: [String: String] = [:]) async throws(CloudError) -> [JSONTree] {
        let marks = ["description": tag, "project_id": try await client.login().projectID]
        return try await members(collection, marks.merging(filters) { $1 })
    }

    /// Returns the members of one of Neutron's collections whose fields have these values.
    func members(_ collection: String, _ filters: [String: String]) async throws(CloudError) -> [JSONTree] {
        let members = try await client.list(.network, [collection], filters)
        return members.filter { member in filters.allSatisfy { member[$0.key].text == $0.value } }
    }

    func delete(_ member: JSONTree, from collection: String) async throws(CloudError) {
        try await client.call("DELETE", .network, [collection, member.id], tolerating: [404])
    }

    /// Returns the only member with this name or id; for nil, the only member.
    private static func choose(_ name: String?, among members: [JSONTree], setting: String) throws(CloudError)
        -> JSONTree
    {
        let matches = members.filter { name == nil || $0.id == name || $0.name == name }
        if matches.count == 1 { return matches[0] }
        let choices = (matches.isEmpty ? members : matches).map { "\($0.name) \($0.id)" }.joined(separator: ", ")
        throw CloudError(
            .setting, setting,
            detail: choices.isEmpty ? "the project has none to choose" : "the choices are \(choices)",
            advice: "give a name or an id by --set \(setting)=NAME")
    }
}
