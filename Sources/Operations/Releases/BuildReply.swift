import EtcdClient
import GRPC
import LaunchModel
import NIOCore
import Refusals
import SecretRedaction
import Trust

/// The answer of the node that builds one image.
struct BuildReply: Sendable {
    let component: String
    let order: BuildOrder
    let node: NodeRecord
    var answer: BuildOrder.Answer

    /// Asks the first node that can build. Those that could run the component come first, because they then have its image.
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
        var tooOld: [String] = []
        for node in nodes.filter(fits) + nodes.filter({ !fits($0) }) where reasons.count < 3 {
            if order.loginScope != nil, !node.has(Capability.loginScopes) {
                tooOld.append("\(node.name): its gulpd is too old to limit a preview's registry logins")
                continue
            }
            do {
                let answer = try await send(order, to: node, as: store)
                if answer.needsMetadata == true {
                    obstacles.append("\(node.name): \(answer.failure ?? "")")
                    continue
                }
                return BuildReply(component: component.name, order: order, node: node, answer: answer)
            } catch {
                try Task.checkCancellation()
                reasons.append("\(node.name): \((error as? RPCError)?.message ?? "\(error)")")
            }
        }
        if reasons.isEmpty, !obstacles.isEmpty { throw missingMetadata(order, for: component.name, obstacles) }
        reasons += obstacles + tooOld
        let usual = "start a gulpd with --agent-container-engine, in a secure cluster one that has joined as a voter"
        throw OperationError(
            .refused,
            "no node can build the image of \(component.name); \(reasons.isEmpty ? usual : reasons.joined(separator: "; "))",
            cause: .init(.unavailable, .component, component.name))
    }

    /// Gives one node an order, or repeats it.
    static func send(_ order: BuildOrder, to node: NodeRecord, as store: EtcdClient) async throws -> BuildOrder.Answer {
        let client = try await store.connect(
            toAgentOf: node.name, at: EtcdEndpoint(node.agentAddress), mustBeVoter: true, timeout: .seconds(3))
        defer { Task { await client.close() } }
        let json = try await client.unary(
            path: BuildOrder.method, message: order.json, timeout: .milliseconds(3 * BuildOrder.longestWaitMilliseconds)
        )
        return try BuildOrder.Answer(json: json)
    }

    /// Says why BuildKit has not made the image; nil if it has.
    var warning: String? {
        answer.warning.map {
            "\($0). \(node.name) has built with its container engine, which lacks some features of BuildKit"
        }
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

    var isUnderWay: Bool { answer.imageId == nil && answer.failure == nil }

    /// The lines in the answer, also if the build has ended.
    var output: RefusalCause.BuildLog? {
        guard let output = answer.output else { return nil }
        return .init(
            component: component, node: node.name, attempt: output.attempt, offset: output.offset, lines: output.lines)
    }

    var failure: BuildFailure? {
        answer.failure.map { reason in
            let failed: String = "the build of \(component) has failed on \(node.name)"
            let first: String =
                answer.isRegistryUnreachable == true
                ? "\(reason), so \(failed); \(ImageLookup.adviceWithoutRegistry)" : "\(failed): \(reason)"
            return BuildFailure(component: component, reason: first, lines: answer.log)
        }
    }
}
