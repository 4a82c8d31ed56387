import AgentCalls
import EtcdClient
import LaunchModel
import Refusals
import SecretHiding

extension RefusalCause {
    /// Whether a launch or an update was put off because an image is still being built. The same call can be sent again.
    public var isBuildUnderWay: Bool { code == .timeout && subject == .component }
    /// Whether the build of an image has failed. The lines of the error after its first are the end of the log.
    public var isFailedBuild: Bool { code == .invalidFile && subject == .component }
}

/// Has the images of `build` built before the revision is written, so that the revision can pin them.
///
/// No call waits for a long build. It ends after a few seconds with ``Refusals/RefusalCause/isBuildUnderWay``, while the
/// node builds on (docs/decisions/builds.md).
extension LaunchStore {
    /// Builds the images of an update whose recipes have changed, or whose copies are all lost.
    ///
    /// - Parameter keepingBuilds: ask for no newer base images.
    /// - Returns: the warnings; nil if nothing was to build, and so `prepare` has not run.
    func buildImages(
        ofUpdate specification: inout AssemblySpecification, keepingBuilds: Bool, prepare: () async throws -> Void
    ) async throws -> [String]? {
        guard specification.hasPendingBuilds else { return nil }
        let assembly = try await assembly(specification.name)
        try assembly.wanted?.refuseDestroyed(assembly.name)
        var current = assembly.specification
        for (index, component) in current.components.enumerated() {
            guard let build = component.container?.imageBuild else { continue }
            let isOutdated = !keepingBuilds && build.pullsImages(withBases: current.bases(of: build))
            let isLost = try await !BundleRelay.hasArrived(build.archive ?? [], in: client)
            if isOutdated || isLost { current.components[index].container?.imageId = nil }
        }
        specification.reuseBuilds(of: current)
        guard specification.hasPendingBuilds else { return nil }
        // A build runs the organisation's code on a node, so the rules are checked before it.
        try specification.requireSound()
        try await requireCapabilities(for: specification)
        try await requireRules(for: specification, organisation: assembly.organisation, replacing: assembly)
        try await prepare()
        return try await buildImages(of: &specification, for: assembly.organisation)
    }

    /// Pins each component with a `build` to its image, and returns warnings. The agents must have the contexts.
    func buildImages(of specification: inout AssemblySpecification, for organisation: String?) async throws -> [String]
    {
        var seen: Set<ImageBuild> = []
        let components = specification.components.filter { $0.pendingBuild.map { seen.insert($0).inserted } ?? false }
        guard !components.isEmpty else { return [] }
        guard components.count <= 32 else { throw OperationError(.invalid, "an assembly builds at most 32 images") }
        let (name, nodes) = (specification.name, try await builders(for: specification.name))
        let isPreview = previewing != nil
        let ofOrganisation: Permissions? = try await enforcedPermissions(of: organisation)
        let granted: Permissions? = isPreview ? ofOrganisation?.ofTrialCopy : ofOrganisation
        let ofBuilds = specification.components.compactMap(\.container?.imageBuild?.secretTexts).flatMap(\.values)
        let secrets = SecretFilter(SecretInputs.values(of: [specification]).union(ofBuilds))
        try await buildWatch?.willBuild()
        let replies = try await withThrowingTaskGroup(of: BuildReply.self) { [client, buildWatch] group in
            for component in components {
                guard let recipe = component.pendingBuild else { continue }
                var order = BuildOrder(assembly: name, recipe: recipe)
                order.organisation = organisation ?? Ownership.standard
                order.seenLines = buildWatch?.seenLines
                if isPreview {
                    order.isPreview = true
                    if ofOrganisation?.allows(.previewBuilds) == true { order.mayLackUserNamespace = true }
                }
                if !recipe.usedComponents.isEmpty { order.bases = specification.bases(of: recipe) }
                if let granted, !Confinement(of: .image, granted: granted).reachesMetadata {
                    order.closesMetadata = true
                }
                group.addTask { [order] in try await BuildReply.ask(order, for: component, among: nodes, as: client) }
            }
            var replies: [BuildReply] = []
            for try await reply in group {
                let hidden = reply.hiding(secrets)
                buildWatch?.add(hidden)
                replies.append(hidden)
            }
            return replies.sorted { $0.component < $1.component }
        }
        if replies.contains(where: { $0.answer.failure != nil }) || replies.allSatisfy({ $0.answer.imageId != nil }) {
            // A node would answer the next update with its result, although a base image may be newer by then.
            for reply in replies where reply.order.pullsBases {
                var receipt = reply.order
                receipt.isCollected = true
                _ = try? await BuildReply.send(receipt, to: reply.node, as: client)
            }
        }
        try BuildReply.requireImages(replies)
        for reply in replies {
            specification.pin(
                reply.order.recipe, toImage: reply.answer.imageId ?? "", archive: reply.answer.archive,
                architecture: reply.node.architecture)
        }
        try specification.requireSound()
        return Set(replies.compactMap(\.warning)).sorted()
    }

    /// Returns the nodes that may build, in an order that depends only on the assembly. So a repeated call finds its build,
    /// and the next build finds the engine's cache. A worker of a secure cluster is not trusted with other nodes' images.
    func builders(for assembly: String) async throws -> [NodeRecord] {
        let records = try await inventory([.prefix(Keys.nodes)]).nodes
        let able = try await Peer.holders(in: client).ranked(for: assembly).compactMap { records[$0.name]?.value }
            .filter {
                $0.has(.containers) && $0.has(Capability.builds) && ($0.reservation?.assembly ?? assembly) == assembly
            }
        // An older agent would build a preview with production's cache, and without its walls.
        let fit: [NodeRecord] = previewing == nil ? able : able.filter { $0.has(Capability.git) }
        return fit.filter { $0.fullDisk == nil } + fit.filter { $0.fullDisk != nil }
    }
}

extension AssemblySpecification {
    fileprivate var hasPendingBuilds: Bool { components.contains { $0.pendingBuild != nil } }

    /// The components whose images a launch or an update would build.
    var componentsToBuild: [String] { components.filter { $0.pendingBuild != nil }.map(\.name) }
}
