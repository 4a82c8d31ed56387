import AgentClient
import EtcdClient
import LaunchModel
import Logging
import PolicyPlanning
import Retry
import Synchronization
import Waiting

/// Follows the feedback of the nodes that run scaled components, by one stream each.
final class Subscriptions: Sendable {
    private let store: EtcdClient
    private let logger: Logger
    private let received = Mutex(Windows())
    private let streams = Mutex<[String: (need: PolicyControllers.Need, task: Task<Void, Never>)]>([:])

    init(as store: EtcdClient, logger: Logger) {
        self.store = store
        self.logger = logger
    }

    var windows: Windows { received.withLock { $0 } }

    /// Starts, replaces and ends streams so that they match the needs.
    func follow(_ needs: [String: PolicyControllers.Need]) {
        received.withLock { $0.doors = Set(needs.filter(\.value.isDoor).keys) }
        streams.withLock { streams in
            for (node, stream) in streams where needs[node] != stream.need {
                streams.removeValue(forKey: node)?.task.cancel()
                received.withLock { $0.forget(node: node) }
            }
            for (node, need) in needs where streams[node] == nil {
                streams[node] = (need, Task { await follow(node, need) })
            }
        }
    }

    private func follow(_ node: String, _ need: PolicyControllers.Need) async {
        let client = FeedbackClient(
            of: node, at: need.address, as: store, subjects: Set(need.interests.keys),
            metrics: Set(need.interests.values.map(\.metric) + [Metric.healthy.rawValue]))
        // The agent's history fills the windows at once, so a new leader need not watch first.
        let past = (need.interests.values.map(\.windowMilliseconds).max() ?? 0) + 2_000
        var backOff = BackOff(first: .milliseconds(500), longest: .seconds(5))
        var hasComplained = false
        repeat {
            do {
                try await client.read(lastMilliseconds: past, follow: true) { frame in
                    received.withLock { if !Task.isCancelled { $0.add(frame, from: node, interests: need.interests) } }
                    backOff.reset()
                    hasComplained = false
                }
            } catch {
                if !Task.isCancelled, !hasComplained {
                    logger.warning(
                        "no feedback from a node; trying again", metadata: ["node": "\(node)", "error": "\(error)"])
                }
                hasComplained = true
            }
        } while (try? await backOff.sleep()) != nil
    }
}
