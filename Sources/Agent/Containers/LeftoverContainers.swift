import AgentCore
import Controllers
import Glibc
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Labels this agent's containers, and removes those that have outlived their attendant.
final class LeftoverContainers: Sendable {
    private let context: NodeContext
    private let process: ProcessRuntime
    private let engine: ContainerEngine
    private let requests = Wakeup()
    private let spared = Mutex<Set<RunKey>>([])

    static let instanceLabel = "io.megam.instance"
    private static let runLabel = "io.megam.run"

    init(_ context: NodeContext, _ process: ProcessRuntime, _ engine: ContainerEngine) {
        self.context = context
        self.process = process
        self.engine = engine
    }

    /// The agent's data directory decides whose a container is, because a node may be renamed or adopted by another
    /// cluster. The path tells the directory from a copy of it.
    static func ownLabels(_ context: NodeContext) -> [String: String] {
        ["io.megam.agent": "\(context.data.identity):\(context.data.path)"]
    }

    func labels(for key: RunKey) -> [String: String] {
        var labels = Self.ownLabels(context)
        labels["io.megam.cluster"] = try? context.data.readCluster()?.id
        labels["io.megam.node"] = context.configuration.nodeName
        labels[Self.instanceLabel] = "\(key.instance)"
        labels[Self.runLabel] = key.directoryName
        return labels
    }

    /// Removes the leftovers of one instance or of all. Throws if one may remain.
    func remove(of instance: InstanceID? = nil) async throws {
        var wanted = Self.ownLabels(context)
        wanted[Self.instanceLabel] = instance?.description
        var failure: (any Error)?
        for container in try await engine.containers(labelled: wanted) {
            if isAbandoned(container) { try? await engine.remove(container.id) }
            guard let instance = container.labels?[Self.instanceLabel].flatMap({ InstanceID($0) }),
                let key = container.labels?[Self.runLabel].flatMap({ RunKey(instance, directoryName: $0) }),
                !spared.withLock({ $0.contains(key) }),
                process.isOver(key) || (access(context.data.run(key), F_OK) != 0 && errno == ENOENT)
            else { continue }
            do {
                try await engine.remove(container.id)
                context.logger.info("removed a container that was left behind", metadata: key.metadata)
            } catch { failure = error }
        }
        if let failure { throw failure }
    }

    /// Whether this is a one-off container whose attendant was killed. A reused pid only delays the removal.
    private func isAbandoned(_ container: ListedContainer) -> Bool {
        guard let pid = container.labels?[CommandPlan.label].flatMap({ pid_t($0) }), pid > 0 else { return false }
        return kill(pid, 0) != 0 && errno == ESRCH
    }

    /// Leaves a run's containers alone during `work`. A run that is being prepared has no directory yet.
    func sparing(_ key: RunKey, during work: () async throws -> Void) async rethrows {
        spared.withLock { _ = $0.insert(key) }
        defer { spared.withLock { _ = $0.remove(key) } }
        try await work()
    }

    /// Asks ``run()`` for a search.
    func searchSoon() { requests.signal() }

    /// Searches on request, and once a minute: an engine may finish a creation after its attendant was killed.
    func run() async {
        await context.controllers.loop(.containers, wakeup: requests, retries: .milliseconds(250) ... .seconds(5)).run {
            try await remove()
            return .after(.seconds(60))
        }
    }
}
