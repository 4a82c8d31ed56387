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
        // A round may need several steps, and the first edit is always written. So `publishedNames` matches the store, and
        // no run starts before its names are published.
        draft.edits.insert(edit, at: 0)
        draft.notes.publishedNames = value?.digest
    }

    private var nameRecord: NameRecord? {
        let wanted = goal.specification.components
        let held = roster.assignedInstances.values.joined()
        guard wanted.contains(where: { $0.hasNames == true }) || held.contains(where: { $0.component.hasNames == true })
        else { return nil }
        let crosses = wanted.contains { $0.crossesNetworks == true }
        let isSeparated = !crosses && goal.specification.separatedPair != nil
        let instances = Dictionary(grouping: roster.assignedInstances.keys.sorted(), by: \.component)
        let components = Set(instances.keys).union(wanted.map(\.name)).sorted().flatMap {
            name -> [NameRecord.Component] in
            let runs = instances[name, default: []].map {
                roster[$0].filter { $0.assignment.run && $0.component.ifNamed != nil }
            }
            // A service that moves into another one's network keeps its name while an old run serves.
            let losesName = goal.components[name] != nil && namedGoal(name) == nil
            if losesName, !runs.joined().contains(where: \.component.hasOwnNames) { return [] }
            let roles = Roles(runs)
            var names = [
                NameRecord.Component(
                    name: name, aliases: goal.components[name]?.aliases, targets: targets(among: roles.leading))
            ]
            names[0].isExclusive = roles.isExclusive ? true : nil
            if let replicas = roles.replicasName ?? goal.components[name]?.replicasName {
                names.append(NameRecord.Component(name: replicas, targets: targets(among: roles.replicas)))
            }
            let component = namedGoal(name) ?? runs.joined().first?.component
            for index in names.indices { names[index].networks = component?.networks }
            if component?.networks != nil {
                names[0].places = runs.joined().compactMap { place(of: $0, isSeparated: isSeparated) }
            }
            let isUnreported = runs.joined().contains { $0.token != 0 && $0.isUnreported }
            for index in names.indices where names[index].targets.isEmpty && isUnreported {
                names[index].isUnreported = true
            }
            return names
        }
        let hosts = Set(held.compactMap { nodes.address($0.node) }).sorted()
        let scope = TrialID(ofAssembly: name)?.nameScope ?? allowance.organisation
        var record = NameRecord(organisation: scope, components: components, hosts: hosts)
        record.original = view.mark(asCopy: name)?.original
        let lost = nodes.lost.intersection(draft.formerNodes.union(held.map(\.node)))
        let lostHosts = Set(lost.compactMap(nodes.address))
        record.lostHosts = lostHosts.isEmpty ? nil : lostHosts.sorted()
        record.crossesNetworks = crosses ? true : nil
        if configuration.givesSubnets, held.contains(where: \.component.isNamedContainer) {
            record.nodes = lost.union(held.map(\.node)).reduce(into: [:]) { $0[$1] = nodes.address($1) }
        }
        return record.shortened(toBytes: Directory.maximumBytes)
    }

    private func namedGoal(_ component: String) -> ComponentSpecification? {
        goal.components[component]?.ifNamed
    }

    private func place(of assigned: AssignedInstance, isSeparated: Bool) -> NameRecord.Place? {
        let exposed = (assigned.latest?.ports ?? [:]).compactMap { name, number in
            NetworkPort(name).map { NetworkPort(number, isUDP: $0.isUDP).description }
        }
        let place = NameRecord.Place(
            node: assigned.node, address: assigned.address,
            exposed: isSeparated && !exposed.isEmpty ? exposed.sorted() : nil)
        return place.address == nil && place.exposed == nil ? nil : place
    }

    /// Returns the healthy instances. Without any it returns those that may still answer, because a health check may
    /// itself need a name, and two components may need each other.
    ///
    /// - Parameter runs: the assignments of each instance.
    private func targets(among runs: [[AssignedInstance]]) -> [NameRecord.Target] {
        let choices: [(AssignedInstance) -> Bool] = [
            { $0.isServing && $0.notes.isWithdrawn != true }, { $0.isServing }, { $0.latest?.state.isLive == true },
        ]
        for isChosen in choices {
            let targets = runs.compactMap { $0.first(where: isChosen).flatMap(target) }
            if !targets.isEmpty { return targets }
        }
        return []
    }

    private func target(of assigned: AssignedInstance) -> NameRecord.Target? {
        guard let host = nodes.address(assigned.node) else { return nil }
        let isOnBridge = assigned.component.container?.network == .bridge
        var target = NameRecord.Target(
            instance: assigned.instance, node: assigned.node, host: host, ports: nil,
            isOnBridge: isOnBridge ? true : nil)
        // A component on the node's network that declares no port may listen on any.
        guard isOnBridge || assigned.component.ports != nil else { return target }
        let reported = assigned.latest?.ports ?? [:]
        var ports = reported.filter { NetworkPort($0.key) != nil }
        for port in assigned.component.ports ?? [] {
            guard let outside = reported[port.name] else { continue }
            ports["\(NetworkPort(port.inside ?? outside, isUDP: port.isUDP == true))"] = outside
        }
        target.ports = ports
        target.address = assigned.address
        let networks = (namedGoal(assigned.instance.component) ?? assigned.component).networks
        return ports.isEmpty && networks == nil ? nil : target
    }
}

extension ComponentSpecification {
    /// nil if it has given up its names for another container's network, or for none.
    fileprivate var ifNamed: Self? { hasNames == true && !hasOwnNames ? nil : self }
}

extension AssignedInstance {
    /// A worker has written it, so only an address is passed on.
    fileprivate var address: String? { latest?.address.flatMap { IPAddress($0) }?.description }
}

extension NameRecord {
    /// Halves the lists of instances until the record fits, or each has one left.
    fileprivate func shortened(toBytes limit: Int) -> NameRecord {
        var record = self
        while record.json.count > limit,
            record.components.contains(where: { max($0.targets.count, $0.places?.count ?? 0) > 1 })
        {
            for (index, component) in record.components.enumerated() {
                record.components[index].targets.removeLast(component.targets.count / 2)
                record.components[index].places?.removeLast((component.places?.count ?? 0) / 2)
            }
        }
        // If the record is still too large, drop `places`. The names resolve without them.
        if record.json.count > limit {
            for index in record.components.indices { record.components[index].places = nil }
        }
        return record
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
