import AgentClient
import Bundles
import CloudModel
import EtcdClient
import LaunchModel
import PoolPlanning
import SecretRedaction

/// Has the images of `build` built before the revision is written, so that the revision can pin them.
extension LaunchStore {
    /// Pins the images of an update that the current revision has, unless their copies are all lost or their architecture
    /// no longer fits.
    ///
    /// - Parameter keepingBuilds: ask for no newer base images.
    func reuseBuilds(of assembly: Assembly, in specification: inout AssemblySpecification, keepingBuilds: Bool)
        async throws
    {
        guard !specification.componentsToBuild.isEmpty else { return }
        var current = assembly.specification
        let wanted = Set(specification.components.compactMap(\.container?.imageBuild?.recipe))
        for (index, component) in current.components.enumerated() {
            // The search for an image's copies calls a node for each layer.
            guard let build = component.container?.imageBuild, wanted.contains(build.recipe) else { continue }
            let isOutdated = !keepingBuilds && build.pullsImages(withBases: current.bases(of: build))
            let isLost = try await !BundleRelay.hasArrived(build.archive ?? [], in: client)
            if isOutdated || isLost { current.components[index].container?.imageId = nil }
        }
        let fitting = try await withoutUnfitBuilds(current, for: specification)
        specification.reuseBuilds(of: fitting)
    }

    /// Returns a revision without the pins of the images that `file` must build again for another architecture.
    func withoutUnfitBuilds(_ current: AssemblySpecification, for file: AssemblySpecification) async throws
        -> AssemblySpecification
    {
        guard !file.componentsToBuild.isEmpty else { return current }
        var reusing = file
        reusing.reuseBuilds(of: current)
        guard !reusing.components.builtArchitectures.isEmpty else { return current }
        let nodes = try await inventory([.prefix(Keys.nodes)]).nodes
        let outcomes = try await chooseArchitectures(for: reusing, previewOf: nil, among: nodes)
        return current.withoutBuilds(of: reusing, thatDifferFrom: outcomes)
    }

    /// Returns the outcomes of an ``ArchitectureChoice``; none if the cluster and the images have one architecture.
    private func chooseArchitectures(
        for specification: AssemblySpecification, previewOf original: String?, among nodes: [String: Stored<NodeRecord>]
    ) async throws -> [String: Result<String, OperationError>] {
        let name = specification.name
        let poolNodes = try await expectedPoolNodes()
        var known: Set<String> = Set(nodes.values.compactMap(\.value.architecture))
        known.formUnion(poolNodes.compactMap { $0.record.architecture })
        guard !known.isEmpty, known.union(specification.components.builtArchitectures).count > 1 else { return [:] }

        var followed: Set<String> = [name]
        if let original {
            // A preview shares its node with copies of the assemblies that it binds.
            followed.insert(original)
            followed.formUnion(specification.components.flatMap(\.foreignBindings).map(\.assembly))
        }
        var ranges: [KeyRange] = [
            .prefix(Keys.nodes), .prefix(Keys.agents), .prefix(Keys.drains), .prefix(Keys.volumes),
            .key(Keys.organisation(name)),
        ]
        for assembly in followed.sorted().prefix(32) { ranges.append(.key(Keys.specification(assembly))) }
        let cluster = try await inventory(ranges)
        var file = specification
        if let current = cluster.specifications[name]?.value, current.hasOwnMachines == true {
            file.reserveMachines(after: current)
        }
        let able = try await builders(for: name, preferringParts: file.mayHaveSplitContext, among: nodes)
        return ArchitectureChoice(file: file, cluster: cluster, poolNodes: poolNodes, builders: able).outcomes()
    }

    /// Returns none if the caller may not read the pools. Then only their present nodes count.
    private func expectedPoolNodes() async throws -> [(record: NodeRecord, mayVote: Bool)] {
        do {
            return try await inventory([.prefix(CloudKeys.pools), .prefix(CloudKeys.statuses)]).cloud.expectedNodes
        } catch let error as EtcdError where error.reason == .permissionDenied {
            return []
        }
    }

    /// Orders the images that are not pinned yet, or repeats that order. Each node answers within some seconds.
    func askForImages(
        of specification: AssemblySpecification, for organisation: String?, preview: PreviewShape?,
        seenLines: [String: Int]?
    )
        async throws -> BuildRound
    {
        var seen: Set<ImageBuild> = []
        let components = specification.components.filter { $0.pendingBuild.map { seen.insert($0).inserted } ?? false }
        guard !components.isEmpty else { return BuildRound() }
        guard components.count <= 32 else { throw OperationError(.invalid, "an assembly builds at most 32 images") }
        let name = specification.name
        let records = try await inventory([.prefix(Keys.nodes)]).nodes
        let nodes = try await builders(for: name, preferringParts: specification.mayHaveSplitContext, among: records)
        let outcomes = try await chooseArchitectures(for: specification, previewOf: preview?.original, among: records)
        // No build starts if another one has no builder.
        var chosen: [String: String] = [:]
        for component in components { chosen[component.name] = try outcomes[component.name]?.get() }
        let architectures: [String: String] = chosen
        let isPreview = TrialID(ofAssembly: name) != nil
        let ofOrganisation: Permissions? = try await enforcedPermissions(of: organisation)
        let granted: Permissions? = isPreview ? ofOrganisation?.ofTrialCopy : ofOrganisation
        let ofBuilds = specification.components.compactMap(\.container?.imageBuild?.secretTexts).flatMap(\.values)
        let secrets = SecretFilter(SecretInputs.values(of: [specification]).union(ofBuilds))
        let replies = try await withThrowingTaskGroup(of: BuildReply.self) { [client] group in
            for component in components {
                guard let recipe = component.pendingBuild else { continue }
                var order = BuildOrder(assembly: name, recipe: recipe)
                order.organisation = organisation ?? Ownership.standard
                order.seenLines = seenLines
                if isPreview {
                    order.isPreview = true
                    order.previewOf = preview?.original
                    order.loginScope = preview?.loginScope
                    if ofOrganisation?.allows(.previewBuilds) == true { order.mayLackUserNamespace = true }
                }
                if !recipe.usedComponents.isEmpty { order.bases = specification.bases(of: recipe) }
                if let granted, !Confinement(of: .image, granted: granted).reachesMetadata {
                    order.closesMetadata = true
                }
                let needed: String? = architectures[component.name]
                let able: [NodeRecord] = nodes.filter { needed == nil || $0.architecture == needed }
                group.addTask { [order] in try await BuildReply.ask(order, for: component, among: able, as: client) }
            }
            var replies: [BuildReply] = []
            for try await reply in group { replies.append(reply.hiding(secrets)) }
            return replies.sorted { $0.component < $1.component }
        }
        if replies.contains(where: { $0.answer.failure != nil }) || replies.allSatisfy({ $0.answer.imageId != nil }) {
            // Tell the nodes that their results were collected. Otherwise a node would answer the next update with the same
            // image, although a base image may be newer by then.
            for reply in replies where reply.order.pullsBases {
                var receipt = reply.order
                receipt.isCollected = true
                _ = try? await BuildReply.send(receipt, to: reply.node, as: client)
            }
        }
        return BuildRound(replies: replies)
    }

    /// Returns the nodes that may build, in an order that depends only on the assembly. So a repeated call finds its build,
    /// and the next build finds the engine's cache. A worker of a secure cluster is not trusted with other nodes' images.
    ///
    /// - Parameter preferringParts: whether nodes of release 0.5, which cannot read a `PartList`, come last.
    func builders(for assembly: String, preferringParts: Bool = false, among records: [String: Stored<NodeRecord>])
        async throws -> [NodeRecord]
    {
        let able = try await Peer.holders(in: client).ranked(for: assembly).compactMap { records[$0.name]?.value }
            .filter { $0.has(.containers) && ($0.reservation?.assembly ?? assembly) == assembly }
        let ordered = able.filter { $0.fullDisk == nil } + able.filter { $0.fullDisk != nil }
        func suits(_ node: NodeRecord) -> Bool {
            !preferringParts || node.features?.contains(BundleTransfer.knowsParts) == true
        }
        return ordered.filter(suits) + ordered.filter { !suits($0) }
    }
}

extension AssemblySpecification {
    fileprivate var mayHaveSplitContext: Bool {
        components.compactMap(\.container?.imageBuild).contains { build in
            ([build.context] + (build.contexts ?? []).compactMap(\.folder)).contains(where: PartList.mayBe)
        }
    }

    /// Returns the revision without each image that `file` would keep, but that lacks the architecture chosen for it.
    func withoutBuilds(
        of file: AssemblySpecification, thatDifferFrom outcomes: [String: Result<String, OperationError>]
    ) -> AssemblySpecification {
        var unfit: Set<ImageBuild> = []
        for component in file.components {
            guard let build = component.container?.imageBuild, let built = build.architecture,
                let outcome = outcomes[component.name]
            else { continue }
            let chosen: String? = try? outcome.get()
            if chosen != built { unfit.insert(build.recipe) }
        }
        var revision = self
        for (index, component) in components.enumerated() {
            guard let recipe = component.container?.imageBuild?.recipe, unfit.contains(recipe) else { continue }
            revision.components[index].container?.imageId = nil
        }
        return revision
    }

    /// The components whose images a launch or an update would build.
    var componentsToBuild: [String] { components.filter { $0.pendingBuild != nil }.map(\.name) }
}
