import EtcdClient
import GRPC
import LaunchModel
import Refusals

/// A request to make the builder's image anew.
public struct BuilderRenewal: Codable, Sendable {
    /// Any text of up to 64 bytes. A request with the same text joins the renewal that is under way.
    public var attempt: String

    public init(attempt: String) { self.attempt = attempt }
}

/// The images in which the cluster's nodes run BuildKit.
public struct BuilderStatus: Codable, Sendable {
    /// One for each architecture that has built so far.
    public var images: [BuilderImage]
}

/// The operations on the builder, in the store or through a gateway.
public protocol BuilderAccess: Sendable {
    /// Lists the images that the cluster has made.
    func builder() async throws -> BuilderStatus

    /// Has one node of each architecture make the image from Debian's present packages.
    ///
    /// - Throws: ``Refusals/RefusalCause/isBuildUnderWay`` until they all have.
    func renewBuilder(_ renewal: BuilderRenewal) async throws -> BuilderStatus
}

extension LaunchStore: BuilderAccess {
    public func builder() async throws -> BuilderStatus {
        BuilderStatus(images: try await client.get(.prefix(Keys.builders)).kvs.map { try BuilderImage(json: $0.value) })
    }

    public func renewBuilder(_ renewal: BuilderRenewal) async throws -> BuilderStatus {
        guard (1...64).contains(renewal.attempt.utf8.count) else {
            throw OperationError(.invalid, "attempt must have from 1 to 64 bytes; send a random text")
        }
        var seen: Set<String?> = []
        let records = try await inventory([.prefix(Keys.nodes)]).nodes
        let nodes = try await builders(for: "", among: records).filter { seen.insert($0.architecture).inserted }
        guard !nodes.isEmpty else {
            throw OperationError(
                .refused, "no node can make the builder; start gulpd with --agent-container-engine on a voter",
                cause: .init(.unavailable, .node))
        }
        let order = BuildOrder.renewal(attempt: renewal.attempt)
        var replies: [BuildReply] = []
        for node in nodes {
            do {
                let answer = try await BuildReply.send(order, to: node, as: client)
                replies.append(BuildReply(component: "builder", order: order, node: node, answer: answer))
            } catch let error as RPCError {
                throw OperationError(
                    .refused, "\(node.name) gives no answer (\(error.message)); see megam nodes, and try again",
                    cause: .init(.unavailable, .node, node.name))
            }
        }
        let round = BuildRound(replies: replies)
        if let refusal = round.failure?.error ?? round.delay { throw refusal }
        return try await builder()
    }
}
