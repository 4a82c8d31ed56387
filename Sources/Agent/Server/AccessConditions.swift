import EtcdClient
import LocalNode
import Synchronization
import Trust

/// Finds out whether the conditions of ``AgentAccess`` hold.
final class AccessConditions: Sendable {
    /// A confirmation lasts this long, so that the chunks of one bundle do not each cost a read of the store.
    private static let validity = Duration.seconds(3)

    private let context: NodeContext
    private let confirmed = Mutex<[AgentAccess.Condition: ContinuousClock.Instant]>([:])

    init(_ context: NodeContext) { self.context = context }

    /// - Throws: if the store does not answer.
    func holds(_ condition: AgentAccess.Condition) async throws -> Bool {
        let start = ContinuousClock.now
        if let end = confirmed.withLock({ $0[condition] }), start < end { return true }
        let holds: Bool
        switch condition {
        case .isRunning(let component): return context.runningInstance(of: component) != nil
        case .isRoot(let user): holds = try await context.client.ask(IsRootCall(user: user))
        case .needs(let node, let digest):
            // A worker cannot read another node's assignments, and holds no bundles for others.
            guard context.configuration.trust?.machine.role == .voter else { return false }
            holds = try await BundleNeeds(of: node, in: context.client).includes(digest)
        }
        confirmed.withLock { confirmed in
            confirmed = confirmed.filter { start < $0.value }
            if holds { confirmed[condition] = start + Self.validity }
        }
        return holds
    }
}
