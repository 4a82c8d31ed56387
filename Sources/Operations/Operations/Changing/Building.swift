import AgentCalls
import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Refusals
import SecretHiding
import Trust

extension RefusalCause {
    /// Whether a launch or an update was put off because an image is still being built. The same call can be sent again.
    public var isBuildUnderWay: Bool { code == .timeout && subject == .component }
    /// Whether the build of an image has failed. The lines of the error after its first are the end of the log.
    public var isFailedBuild: Bool { code == .invalidFile && subject == .component }
}

/// Has the images of `build` built before the revision is written, so that the revision can pin them.
///
/// No call waits for a long build. It ends after a few seconds with ``Refusals/RefusalCause/isBuildUnderWay``, while the
/// node builds on (docs/decisions/078-compose-and-builds.md).
extension LaunchStore {
    /// Builds the images of an update whose recipes have changed, or whose copies are all lost.
    ///
    /// - Returns: whether `prepare` has run.
    func buildImages(ofUpdate specification: inout AssemblySpecification, prepare: () async throws -> Void) async throws
        -> Bool
    {
        guard specification.hasPendingBuilds else { return false }
        let assembly = try await assembly(specification.name)
        try assembly.wanted?.refuseDestroyed(assembly.name)
        var current = assembly.specification
        for (index, component) in current.components.enumerated() {
            for piece in component.container?.imageBuild?.archive ?? []
            where try await !BundleRelay.hasArrived(piece, in: client) {
                current.components[index].container?.imageId = nil
            }
        }
        specification.reuseBuilds(of: current)
        guard specification.hasPendingBuilds else { return false }
        // A build runs the organisation's code on a node, so the rules are checked before it.
        try specification.requireSound()
        try await requireCapabilities(for: specification)
        try await requireRules(for: specification, organisation: assembly.organisation, replacing: assembly)
        try await prepare()
        try await buildImages(of: &specification, for: assembly.organisation)
        return true
    }

    /// Pins each component with a `build` to its image. The agents must have the contexts.
    func buildImages(of specification: inout AssemblySpecification, for organisation: String?) async throws {
        var seen: Set<ImageBuild> = []
        let components = specification.components.filter { $0.pendingBuild.map { seen.insert($0).inserted } ?? false }
        guard !components.isEmpty else { return }
        guard components.count <= 32 else { throw OperationError(.invalid, "an assembly builds at most 32 images") }
        let (name, nodes) = (specification.name, try await builders(for: specification.name))
        let granted = try await enforcedPermissions(of: organisation)
        let secrets = SecretFilter(SecretInputs.values(of: [specification]))
        let replies = try await withThrowingTaskGroup(of: BuildReply.self) { [client] group in
            for component in components {
                guard let recipe = component.pendingBuild else { continue }
                var order = BuildOrder(assembly: name, recipe: recipe)
                order.organisation = organisation ?? Ownership.standard
                if let granted, !Confinement(of: .image, granted: granted).reachesMetadata {
                    order.closesMetadata = true
                }
                group.addTask { [order] in try await BuildReply.ask(order, for: component, among: nodes, as: client) }
            }
            var replies: [BuildReply] = []
            for try await reply in group { replies.append(reply.hiding(secrets)) }
            return replies.sorted { $0.component < $1.component }
        }
        if let failure = replies.compactMap(\.failure).first { throw failure }
        if var delay = replies.compactMap(\.delay).first {
            let logs = replies.compactMap(\.log)
            delay.cause.builds = logs.isEmpty ? nil : logs
            throw delay
        }
        for reply in replies {
            specification.pin(
                reply.recipe, toImage: reply.answer.imageId ?? "", archive: reply.answer.archive,
                architecture: nodes.first { $0.name == reply.node }?.architecture)
        }
        try specification.requireSound()
    }

    /// Returns the nodes that may build, in an order that depends only on the assembly. So a repeated call finds its build,
    /// and the next build finds the engine's cache. A worker of a secure cluster is not trusted with other nodes' images.
    private func builders(for assembly: String) async throws -> [NodeRecord] {
        let records = try await inventory([.prefix(Keys.nodes)]).nodes
        let able = try await Peer.holders(in: client).ranked(for: assembly).compactMap { records[$0.name]?.value }
            .filter {
                $0.has(.containers) && $0.has(Capability.builds) && ($0.reservation?.assembly ?? assembly) == assembly
            }
        return able.filter { $0.fullDisk == nil } + able.filter { $0.fullDisk != nil }
    }
}

/// The answer of the node that builds one image.
private struct BuildReply: Sendable {
    let component: String
    let recipe: ImageBuild
    let node: String
    var answer: BuildOrder.Answer

    /// Asks the first node that can build. Those that could run the component come first, because they have its architecture.
    static func ask(
        _ order: BuildOrder, for component: ComponentSpecification, among nodes: [NodeRecord], as store: EtcdClient
    )
        async throws -> BuildReply
    {
        let wish = component.requirements
        func fits(_ node: NodeRecord) -> Bool {
            (wish.zone ?? node.zone) == node.zone && wish.labels.allSatisfy { node.labels[$0.key] == $0.value }
        }
        var reasons: [String] = []
        var obstacles: [String] = []
        for node in nodes.filter(fits) + nodes.filter({ !fits($0) }) where reasons.count < 3 {
            // An older agent would drop the field, and build with the addresses open.
            if order.closesMetadata == true, !node.has(Capability.walledBuilds) {
                obstacles.append("\(node.name): its gulpd is older than 0.4")
                continue
            }
            do {
                let client = try await store.connect(
                    toAgentOf: node.name, at: EtcdEndpoint(node.agentAddress), mustBeVoter: true, timeout: .seconds(3))
                defer { Task { await client.close() } }
                let json = try await client.unary(
                    path: BuildOrder.method, message: order.json,
                    timeout: .milliseconds(3 * BuildOrder.longestWaitMilliseconds))
                let answer = try BuildOrder.Answer(json: json)
                if answer.needsMetadata == true {
                    obstacles.append("\(node.name): \(answer.failure ?? "")")
                    continue
                }
                return BuildReply(component: component.name, recipe: order.recipe, node: node.name, answer: answer)
            } catch {
                try Task.checkCancellation()
                reasons.append("\(node.name): \((error as? RPCError)?.message ?? "\(error)")")
            }
        }
        if reasons.isEmpty, !obstacles.isEmpty { throw missingMetadata(order, for: component.name, obstacles) }
        reasons += obstacles
        let usual = "start a gulpd with --agent-container-engine, in a secure cluster one that has joined as a voter"
        throw OperationError(
            .refused,
            "no node can build the image of \(component.name); \(reasons.isEmpty ? usual : reasons.joined(separator: "; "))",
            cause: .init(.unavailable, .component, component.name))
    }

    /// The refusal of a build that no node can keep from the metadata addresses.
    private static func missingMetadata(_ order: BuildOrder, for component: String, _ obstacles: [String])
        -> OperationError
    {
        let field = "components.\(component).build"
        var cause = RefusalCause(.permissionMissing, .field, field)
        cause.organisation = order.organisation
        cause.permission = Permission.metadata.rawValue
        let grant = NextStep(.grantPermission, name: cause.permission, organisation: order.organisation)
        return OperationError(
            .refused,
            "\(field) needs the permission metadata, because no node can keep a build from the cloud's metadata addresses "
                + "(\(obstacles.prefix(3).joined(separator: "; "))); fix that, or \(grant.text)", cause: cause)
    }

    /// Redacts the log, in which a step may print a secret argument.
    func hiding(_ secrets: SecretFilter) -> BuildReply {
        var reply = self
        reply.answer.failure = answer.failure.map { secrets.hide($0) }
        reply.answer.log = answer.log.map { secrets.hide($0) }
        reply.answer.output?.lines = answer.output?.lines.map { secrets.hide($0) } ?? []
        return reply
    }

    /// The log of a build that is under way.
    var log: RefusalCause.BuildLog? {
        guard answer.imageId == nil, let output = answer.output else { return nil }
        return .init(
            component: component, node: node, attempt: output.attempt, offset: output.offset, lines: output.lines)
    }

    /// The error of a failed build. The end of the log follows its first line.
    var failure: OperationError? {
        answer.failure.map { reason in
            let lines = ["the build of \(component) has failed on \(node): \(reason)"] + answer.log
            return OperationError(
                .refused, lines.joined(separator: "\n"), cause: .init(.invalidFile, .component, component))
        }
    }

    var delay: OperationError? {
        guard answer.imageId == nil else { return nil }
        return OperationError(
            .refused, "building \(component) on \(node): \(answer.log.last ?? "starting")",
            cause: .init(.timeout, .component, component))
    }
}

extension AssemblySpecification {
    fileprivate var hasPendingBuilds: Bool { components.contains { $0.pendingBuild != nil } }

    /// Tells a plan's reader which images a launch or an update would build.
    var buildWarnings: [String] {
        components.filter { $0.pendingBuild != nil }.map {
            "the image of \($0.name) will be built first"
        }
    }
}
