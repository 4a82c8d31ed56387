import EtcdClient
import LaunchModel
import Refusals

extension RefusalCause {
    /// Whether a launch or an update was put off because an image is still being built. The same call can be sent again.
    public var isBuildUnderWay: Bool { code == .timeout && subject == .component }
    /// Whether the build of an image has failed. The lines of the error after its first are the end of the log.
    public var isFailedBuild: Bool { code == .invalidFile && subject == .component }
}

package struct BuildFailure: Sendable {
    let component: String
    package let reason: String
    /// The end of the build's log.
    package let lines: [String]

    /// The failure as a refusal.
    package var error: OperationError {
        OperationError(
            .refused, ([reason] + lines).joined(separator: "\n"), cause: .init(.invalidFile, .component, component))
    }
}

/// The nodes' answers about the images of a release, a few seconds after they were asked.
package struct BuildRound: Sendable {
    /// In the order of their components, and without secret inputs.
    var replies: [BuildReply] = []

    package init() {}

    init(replies: [BuildReply]) { self.replies = replies }

    package var isEmpty: Bool { replies.isEmpty }
    /// The lines that the nodes have sent. An agent of release 0.3 sends none.
    package var logs: [RefusalCause.BuildLog] { replies.compactMap(\.output) }

    var failure: BuildFailure? { replies.compactMap(\.failure).first }
    var warnings: [String] { Set(replies.compactMap(\.warning)).sorted() }

    /// The builds that are under way, as a refusal; nil for none.
    package var delay: OperationError? {
        let open = replies.filter(\.isUnderWay)
        guard let first = open.first else { return nil }
        var delay = OperationError(
            .refused, "building \(first.component) on \(first.node.name): \(first.answer.log.last ?? "starting")",
            cause: .init(.timeout, .component, first.component))
        let logs = open.compactMap(\.output)
        delay.cause.builds = logs.isEmpty ? nil : logs
        return delay
    }

    func pin(_ specification: inout AssemblySpecification) throws {
        for reply in replies {
            specification.pin(
                reply.order.recipe, toImage: reply.answer.imageId ?? "", archive: reply.answer.archive,
                architecture: reply.node.architecture)
        }
        if !isEmpty { try specification.requireSound() }
    }

    /// Stops the builds that were under way, and returns the nodes on which one may go on.
    package func stop(as client: EtcdClient) async -> [String] {
        var left: Set<String> = []
        for reply in replies where reply.isUnderWay {
            var order = reply.order
            order.isCancelled = true
            let answer = try? await BuildReply.send(order, to: reply.node, as: client)
            if answer == nil { left.insert(reply.node.name) }
        }
        return left.sorted()
    }
}
