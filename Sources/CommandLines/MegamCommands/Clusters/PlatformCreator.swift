import CloudModel
import CloudOperations
import ClusterPlanning
import GatewayClient
import Waiting

/// Orders clusters from a platform, and follows the work of its engine.
struct PlatformCreator: ClusterCreator {
    private let gateway: GatewayClient
    private let desk: ClusterCommandContext

    init(_ options: GlobalOptions, _ desk: ClusterCommandContext) throws {
        guard case .gateway(let gateway) = try Destination(options, desk.environment) else {
            throw CommandFailure(
                .usage, "--platform needs a gateway; run megam login URL, and leave out --endpoints and MEGAM_ENDPOINTS"
            )
        }
        try options.requireNoStoreFlags()
        self.gateway = gateway
        self.desk = desk
    }

    func list() async throws -> [ClusterSummary] { try await gateway.list(["clusters"]) }

    func create(_ order: ClusterOrder, mayCopyCredentials: Bool) async throws {
        guard desk.jump == nil else {
            throw CommandFailure(.usage, "--jump: a platform's engine must reach the machines itself; leave it out")
        }
        if desk.canAsk, !mayCopyCredentials { try await askBeforeCopying(credentialsOf: order.cloud) }
        let cluster = try await follow(gateway.send(.post, ["clusters"], body: order, mayRepeat: true))
        guard cluster?.state == .ready else {
            if let failure = cluster?.failure { throw CommandFailure(failure: failure) }
            throw CommandFailure(.failed, "somebody has destroyed \(order.name) meanwhile; see megam audit")
        }
        try await desk.welcome(to: entry(of: order.name), nil, replacingLogin: false)
    }

    func entry(of name: String) async throws -> ClusterEntry {
        let entry: ClusterEntry = try await gateway.send(.post, ["clusters", name, "entry"], mayRepeat: true)
        // A platform must not choose where this person's own SSH keys are used.
        guard entry.keys != nil, entry.servers == nil else {
            throw CommandFailure(.failed, "the platform has no keys for \(name)")
        }
        return entry
    }

    func machines(of name: String) async throws -> [CloudMachine] {
        try await gateway.list(["clusters", name, "machines"])
    }

    /// This computer has no credentials for a platform's cloud.
    func rescueAddress(of name: String) -> Bool { false }

    func destroy(_ name: String, forgetting: Bool) async throws {
        _ = try await follow(gateway.send(.delete, ["clusters", name], query: ["forget": forgetting ? "true" : nil]))
    }

    /// The engine cannot ask anybody, so the question comes before the order.
    private func askBeforeCopying(credentialsOf name: String) async throws {
        let clouds: [CloudSummary] = try await gateway.list(["clouds"])
        guard let kind = clouds.first(where: { $0.cloud.name == name })?.cloud.kind, [.ec2, .openstack].contains(kind)
        else { return }
        let unless = kind == .ec2 ? ", unless they may give it a role" : ""
        let warning =
            "the cluster gets a copy of the platform's credentials for \(name)\(unless); "
            + "its admins can then delete the machines of the platform and of its other clusters"
        guard desk.agrees(to: warning, prompt: "Type yes to go on") else {
            throw CommandFailure(.failed, "the cluster may not keep the credentials; type yes, or give --yes")
        }
    }

    /// Shows the steps and the warnings until the work ends. Returns nil if the cluster is gone.
    private func follow(_ first: ClusterSummary) async throws -> ClusterSummary? {
        var told = ""
        var warned: Set<String> = []
        /// Returns whether there is more to wait for.
        func showStep(of cluster: ClusterSummary?) throws -> Bool {
            for warning in cluster?.warnings ?? [] where warned.insert(warning).inserted {
                desk.tell("warning: \(warning)")
            }
            guard let cluster, [.creating, .destroying].contains(cluster.state) else { return false }
            if let blocker = cluster.blocker {
                throw CommandFailure(blocker, outcome: "The platform keeps trying; see megam clusters list --platform.")
            }
            if cluster.doing != told { desk.tell(cluster.doing) }
            told = cluster.doing
            return true
        }
        var latest: ClusterSummary? = first
        guard try showStep(of: first) else { return first }
        try await poll(every: .seconds(1), pausingFirst: true) {
            do {
                let found: ClusterSummary = try await gateway.get(["clusters", first.name])
                latest = found
            } catch let error as GatewayError where error.status == 404 { latest = nil }
            return try !showStep(of: latest)
        }
        return latest
    }
}
