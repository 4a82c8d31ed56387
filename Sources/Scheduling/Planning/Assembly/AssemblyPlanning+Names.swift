import LaunchModel

/// Publishes where the names of an assembly's components lead.
extension AssemblyPlanning {
    /// Writes the record if it differs from the published one. It stays while an old run still has names, and while the
    /// assembly is stopped, so that a name such as `db.shop` is never looked up in the public DNS.
    mutating func publishNames() {
        let record = nameRecord
        let value = record?.json
        guard value?.digest != draft.notes.publishedNames else { return }
        var edit = Edit(nil)
        if let value {
            edit.puts = [.init(key: Keys.names(name), value: value)]
        } else {
            edit.deletes = [Keys.names(name)]
        }
        // The first edit is in every step. So the note is true, and no run starts before its names are there.
        draft.edits.insert(edit, at: 0)
        draft.notes.publishedNames = value?.digest
    }

    private var nameRecord: NameRecord? {
        let wanted = goal.specification.components
        let held = roster.holdings.values.joined()
        guard wanted.contains(where: { $0.hasNames == true }) || held.contains(where: { $0.component.hasNames == true })
        else { return nil }
        let instances = Dictionary(grouping: roster.holdings.keys.sorted(), by: \.component)
        let components = Set(instances.keys).union(wanted.map(\.name)).sorted().flatMap { name in
            let runs = instances[name, default: []].map { roster[$0].filter(\.assignment.run) }
            let roles = Roles(runs)
            var names = [
                NameRecord.Component(
                    name: name, aliases: goal.components[name]?.aliases, targets: targets(among: roles.leading))
            ]
            names[0].isExclusive = roles.isExclusive ? true : nil
            if let replicas = roles.replicasName ?? goal.components[name]?.replicasName {
                names.append(NameRecord.Component(name: replicas, targets: targets(among: roles.replicas)))
            }
            let isUnreported = runs.joined().contains { $0.token != 0 && $0.isUnreported }
            for index in names.indices where names[index].targets.isEmpty && isUnreported {
                names[index].isUnreported = true
            }
            return names
        }
        let hosts = Set(held.compactMap { nodes.address($0.node) }).sorted()
        var record = NameRecord(organisation: allowance.organisation, components: components, hosts: hosts)
        let lost = nodes.lost.intersection(draft.formerNodes.union(held.map(\.node))).compactMap(nodes.address)
        record.lostHosts = lost.isEmpty ? nil : Set(lost).sorted()
        while record.json.count > Directory.maximumBytes, record.components.contains(where: { $0.targets.count > 1 }) {
            for index in record.components.indices {
                record.components[index].targets.removeLast(record.components[index].targets.count / 2)
            }
        }
        return record
    }

    /// Returns the healthy instances. Without any it returns those that may still answer, because a health check may
    /// itself need a name, and two components may need each other.
    ///
    /// - Parameter runs: the assignments of each instance.
    private func targets(among runs: [[Holding]]) -> [NameRecord.Target] {
        let choices: [(Holding) -> Bool] = [
            { $0.isServing && $0.notes.isWithdrawn != true }, { $0.isServing }, { $0.latest?.state.isLive == true },
        ]
        for isChosen in choices {
            let targets = runs.compactMap { $0.first(where: isChosen).flatMap(target) }
            if !targets.isEmpty { return targets }
        }
        return []
    }

    private func target(of holding: Holding) -> NameRecord.Target? {
        guard let host = nodes.address(holding.node) else { return nil }
        let isOnBridge = holding.component.container?.network == .bridge
        var target = NameRecord.Target(
            instance: holding.instance, node: holding.node, host: host, ports: nil, isOnBridge: isOnBridge ? true : nil)
        // A component on the node's network that declares no port may listen on any.
        guard isOnBridge || holding.component.ports != nil else { return target }
        let reported = holding.latest?.ports ?? [:]
        var ports = reported.filter { NetworkPort($0.key) != nil }
        for port in holding.component.ports ?? [] {
            guard let outside = reported[port.name] else { continue }
            ports["\(NetworkPort(port.inside ?? outside, isUDP: port.isUDP == true))"] = outside
        }
        target.ports = ports
        return ports.isEmpty ? nil : target
    }
}

extension AssemblyView {
    /// Deletes the names of a destroyed assembly. They stay until then, because a run may need them while it ends.
    func namesToDelete(of name: String) -> [Step.Span] {
        record?.value?.notes?.publishedNames == nil ? [] : [.key(Keys.names(name))]
    }
}

extension [UInt8] {
    /// FNV-1a, which gives the same number in every process.
    var digest: String {
        let hash = reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        return String(hash, radix: 16)
    }
}
