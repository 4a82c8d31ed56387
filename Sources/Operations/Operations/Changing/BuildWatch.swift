import EtcdClient
import LaunchModel
import Refusals
import Synchronization

/// Gathers the logs of the builds during one call of `launch` or `update`, however that call ends.
package final class BuildWatch: Sendable {
    let seenLines: [String: Int]
    let willBuild: @Sendable () async throws -> Void
    private let replies = Mutex<[BuildReply]>([])

    /// - Parameters:
    ///   - seenLines: the number of lines that the caller has, by attempt.
    ///   - willBuild: runs before the nodes are asked, if there is something to build.
    package init(seenLines: [String: Int], willBuild: @escaping @Sendable () async throws -> Void) {
        self.seenLines = seenLines
        self.willBuild = willBuild
    }

    /// The lines that the nodes have sent, without secret inputs. An agent of release 0.3 sends none.
    package var logs: [RefusalCause.BuildLog] {
        replies.withLock { $0 }.compactMap(\.output).sorted { $0.component < $1.component }
    }

    /// Whether any node has answered.
    package var hasReplies: Bool { replies.withLock { !$0.isEmpty } }

    func add(_ reply: BuildReply) { replies.withLock { $0.append(reply) } }

    /// Stops the builds that were under way, and returns the nodes on which one may go on.
    package func stopBuilds(as client: EtcdClient) async -> [String] {
        var left: Set<String> = []
        for reply in replies.withLock({ $0 }) where reply.answer.imageId == nil && reply.answer.failure == nil {
            var order = reply.order
            order.isCancelled = true
            // An older agent would take it for an order to build.
            if reply.node.has(Capability.buildControl) {
                let answer = try? await BuildReply.send(order, to: reply.node, as: client)
                if answer != nil { continue }
            }
            left.insert(reply.node.name)
        }
        return left.sorted()
    }
}
