import LaunchModel
import Refusals

/// Decides for which architecture each image of a release is built, in a cluster that has several. It does no I/O.
///
/// A node builds only for its own architecture. Components form a group if they share an image or must share a node, and
/// a group gets one architecture that all its members can run on.
struct ArchitectureChoice {
    /// A fact that leaves a component only some architectures.
    private struct Limit {
        var architectures: Set<String>
        var reason: String
    }

    /// The release. Its pinned images are those that it could keep.
    let file: AssemblySpecification
    /// The nodes with their presences, drains and volumes, a preview's mark, and the stored specifications whose
    /// architectures the release should follow.
    let cluster: Inventory
    /// The nodes that the pools would make.
    let poolNodes: [(record: NodeRecord, mayVote: Bool)]
    /// The nodes that may build, the preferred one first.
    let builders: [NodeRecord]

    private var isPreview: Bool { TrialID(ofAssembly: file.name) != nil }

    /// The architectures of the nodes and the pools.
    private var all: Set<String> {
        let records: [NodeRecord] = cluster.nodes.values.map(\.value) + poolNodes.map { $0.record }
        return Set(records.compactMap(\.architecture))
    }

    /// Returns the architecture, or why there is none, by the name of each component that has a `build`.
    func outcomes() -> [String: Result<String, OperationError>] {
        let groups: [[ComponentSpecification]] = groupsWithBuilds()
        let groupLimits: [[Limit]] = groups.map { group in group.flatMap { limits(of: $0) } }
        // A drill or a preview runs on one node, so the images of an assembly should agree where they can.
        var usual: [String] = cluster.specifications.values.flatMap { $0.value.components.builtArchitectures }
        for own in groupLimits {
            let left: Set<String> = architectures(within: own)
            if left.count == 1 { usual.append(contentsOf: left) }
        }
        var outcomes: [String: Result<String, OperationError>] = [:]
        for (group, own) in zip(groups, groupLimits) {
            let outcome = choose(for: group, within: own, following: usual)
            for component in group where component.container?.imageBuild != nil { outcomes[component.name] = outcome }
        }
        return outcomes
    }

    private func architectures(within limits: [Limit]) -> Set<String> {
        limits.reduce(all) { $0.intersection($1.architectures) }
    }

    private func choose(for group: [ComponentSpecification], within limits: [Limit], following usual: [String])
        -> Result<String, OperationError>
    {
        let built: [ComponentSpecification] = group.filter { $0.container?.imageBuild != nil }
        let possible: [String] = architectures(within: limits).sorted()
        let pinned: [String] = built.builtArchitectures
        let needsBuild: Bool = built.contains { $0.pendingBuild != nil }
        let current: AssemblySpecification? = cluster.specifications[file.name]?.value
        let earlier: [ComponentSpecification] = built.compactMap { current?.component($0.name) }
        let running: [String] = earlier.builtArchitectures

        var best: (rank: [Int], architecture: String)?
        for architecture in possible {
            let position: Int? = builders.firstIndex { $0.architecture == architecture }
            let isBuilt: Bool = !needsBuild && pinned.allSatisfy { $0 == architecture }
            guard isBuilt || position != nil else { continue }
            let open: Int = group.map { openNodes(for: $0, of: architecture) }.min() ?? 0
            // An open node counts most, and then the architecture that the images have had so far.
            var rank: [Int] = [min(open, 1)]
            for names in [pinned, running, usual] { rank.append(names.filter { $0 == architecture }.count) }
            rank.append(open)
            rank.append(-(position ?? builders.count))
            if let known = best, !known.rank.lexicographicallyPrecedes(rank) { continue }
            best = (rank, architecture)
        }
        if let best { return .success(best.architecture) }
        return .failure(refusal(of: built.map(\.name), possible: possible, limits: limits))
    }

    private func refusal(of names: [String], possible: [String], limits: [Limit]) -> OperationError {
        let subject: String = "the image\(names.count == 1 ? "" : "s") of \(names.joined(separator: ", "))"
        let known: Set<String> = all
        var reasons: [String] = []
        for limit in limits where limit.architectures != known && !reasons.contains(limit.reason) {
            reasons.append(limit.reason)
        }
        let because: String = reasons.isEmpty ? "" : ", because " + reasons.prefix(6).joined(separator: ", and ")
        guard !possible.isEmpty else {
            return OperationError(
                .refused,
                "no architecture fits \(subject)\(because); an image has one architecture, and so have components that "
                    + "share a node or a `build`, so change their requirements, or give each its own build argument")
        }
        let needed: String = possible.joined(separator: " or ")
        let present: String = Set(builders.compactMap(\.architecture)).sorted().joined(separator: " and ")
        let lack: String = present.isEmpty ? "no such node can build" : "only \(present) nodes can build"
        let fix: String =
            "start a gulpd with --agent-container-engine on an \(needed) machine, in a secure cluster one that has "
            + "joined as a voter, or name a registry's image in place of `build`"
        return OperationError(
            .refused, "\(subject) must be built for \(needed)\(because), but \(lack); \(fix)",
            cause: .init(.unavailable, .component, names.first ?? ""))
    }

    // MARK: Groups

    private func groupsWithBuilds() -> [[ComponentSpecification]] {
        var ties: [[String]] = isPreview ? [file.components.map(\.name)] : []
        for policy in file.policies ?? [] where policy.place?.kind == .together && policy.place?.by == "node" {
            ties.append(policy.components)
        }
        var byRecipe: [ImageBuild: [String]] = [:]
        var byMachine: [String: [String]] = [:]
        var byVolume: [String: [String]] = [:]
        for component in file.components {
            let name: String = component.name
            if let recipe = component.container?.imageBuild?.recipe { byRecipe[recipe, default: []].append(name) }
            if let machine = component.requirements.machine { byMachine[machine, default: []].append(name) }
            if let owner = component.container?.networkOwner { ties.append([owner, name]) }
            for volume in component.volumes ?? [] where volume.isShared {
                byVolume[volume.name, default: []].append(name)
            }
        }
        ties.append(contentsOf: byRecipe.values)
        ties.append(contentsOf: byMachine.values)
        ties.append(contentsOf: byVolume.values)

        var groups: [[ComponentSpecification]] = file.components.map { [$0] }
        for tie in ties where tie.count > 1 {
            func isTied(_ group: [ComponentSpecification]) -> Bool { group.contains { tie.contains($0.name) } }
            let joined: [ComponentSpecification] = Array(groups.filter(isTied).joined())
            groups.removeAll(where: isTied)
            groups.append(joined.sorted { $0.name < $1.name })
        }
        return groups.filter { group in group.contains { $0.container?.imageBuild != nil } }
    }

    // MARK: Nodes

    private func limits(of component: ComponentSpecification) -> [Limit] {
        var limits: [Limit] = []
        func tie(to node: String?, _ fact: String) {
            guard let node, let architecture = cluster.nodes[node]?.value.architecture else { return }
            limits.append(Limit(architectures: [architecture], reason: "\(fact) \(node) (\(architecture))"))
        }
        tie(to: cluster.marks[file.name]?.node, "the preview runs on")
        for provider in Set(isPreview ? component.foreignBindings.map(\.assembly) : []).sorted() {
            let built: [String] = cluster.specifications[provider]?.value.components.builtArchitectures ?? []
            guard let architecture = built.first else { continue }
            let reason = "the preview shares its node with a copy of \(provider) (\(architecture))"
            limits.append(Limit(architectures: [architecture], reason: reason))
        }
        for index in 0..<max(1, component.count) {
            let instance = InstanceID(assembly: file.name, component: component.name, index: index)
            tie(to: volumeNode(of: instance, component), "\(component.name) has its volumes on")
        }
        var hosts: [NodeRecord] = nodes(for: component)
        let hasOwnMachine: Bool = component.requirements.machine != nil && !isPreview
        if hasOwnMachine {
            for node in hosts { tie(to: node.name, "\(component.name) has its own machine") }
        }
        for node in poolNodes where !isPreview && !(hasOwnMachine && node.mayVote) && fits(component, node.record) {
            hosts.append(node.record)
        }
        // If no node fits, the engine says why. A node that names no architecture gets any image.
        guard !hosts.isEmpty, hosts.allSatisfy({ $0.architecture != nil }) else { return limits }
        let found: Set<String> = Set(hosts.compactMap(\.architecture))
        let listed: String = found.sorted().joined(separator: " and ")
        limits.append(Limit(architectures: found, reason: "only \(listed) nodes fit \(component.name)"))
        return limits
    }

    /// Returns the node with an instance's newest data.
    private func volumeNode(of instance: InstanceID, _ component: ComponentSpecification) -> String? {
        var newest: (token: Int64, node: String)?
        for volume in component.volumes ?? [] {
            let own: VolumeRecord.ID = volume.id(for: instance)
            // A shared or named volume finds the data that it has had under another component.
            let goesByName: Bool = volume.isShared || volume.isNamed == true
            for (node, records) in cluster.volumes {
                for (id, record) in records where id.instance.assembly == file.name && id.name == own.name {
                    guard id == own || (goesByName && id.instance.index == own.instance.index) else { continue }
                    // A worker can write a record of any volume, with any token.
                    if cluster.foreignKeys.contains(Keys.volume(node, id)) || cluster.isDoomed(id, on: node) {
                        continue
                    }
                    if let known = newest, (known.token, known.node) >= (record.token, node) { continue }
                    newest = (record.token, node)
                }
            }
        }
        return newest?.node
    }

    /// Returns the nodes that could run a component if they were up and empty, in the order of their names.
    private func nodes(for component: ComponentSpecification) -> [NodeRecord] {
        var reservations: Set<Reservation?> = []
        for index in 0..<max(1, component.count) {
            let instance = InstanceID(assembly: file.name, component: component.name, index: index)
            let own: Reservation? = isPreview ? nil : Reservation(of: instance, component)
            reservations.insert(own)
        }
        let records: [NodeRecord] = cluster.nodes.values.map(\.value)
        return records.filter { reservations.contains($0.reservation) && fits(component, $0) }
            .sorted { $0.name < $1.name }
    }

    private func openNodes(for component: ComponentSpecification, of architecture: String) -> Int {
        let own: [NodeRecord] = nodes(for: component).filter { $0.architecture == architecture }
        return own.filter { cluster.presences[$0.name] != nil && cluster.drains[$0.name] == nil }.count
    }

    private func fits(_ component: ComponentSpecification, _ node: NodeRecord) -> Bool {
        let wish: Requirements = component.requirements
        if let zone = wish.zone, zone != node.zone { return false }
        if component.kind == .container, !node.has(Feature.containers) { return false }
        guard wish.labels.allSatisfy({ node.labels[$0.key] == $0.value }) else { return false }
        return wish.resources.millicores <= node.capacity.millicores
            && wish.resources.memoryBytes <= node.capacity.memoryBytes
    }
}

extension [ComponentSpecification] {
    /// The architecture of each component's built image.
    var builtArchitectures: [String] { compactMap { $0.container?.imageBuild?.architecture } }
}
