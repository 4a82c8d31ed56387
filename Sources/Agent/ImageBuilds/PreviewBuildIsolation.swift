import LaunchModel
import LocalNode
import Synchronization

/// Lets the builders of previews call the internet, and nothing else. They run the code of anybody who can push a branch.
///
/// The tables hold whether or not the node has network isolation between organisations, or metadata addresses to close.
final class PreviewBuildIsolation: Sendable {
    private let context: NodeContext
    private let last = Mutex<InternetBounds?>(nil)

    init(_ context: NodeContext) { self.context = context }

    /// Throws if a preview's builder would be outside a user namespace without an admin's permission.
    static func checkPermission(of order: BuildOrder, hasUserNamespace: Bool) throws(AgentError) {
        if hasUserNamespace || order.mayLackUserNamespace == true { return }
        let organisation: String = order.organisation ?? Ownership.standard
        throw AgentError(
            "this node's builder has no user namespace, so a pull request could become root there; an admin allows "
                + "that by megam organisations grant \(organisation) preview-builds")
    }

    /// Gives the kernel the tables, with the nodes that the cluster has now. Returns the bounds that they have.
    func install() async throws -> InternetBounds {
        let isLocal = context.configuration.containerEngine?.hasPrefix("unix://") == true
        guard PacketFilter.isUsable, isLocal, !TrialIsolation.hasEngineOfOtherUser(context) else {
            throw AgentError(
                "this node cannot isolate a preview's build; that needs root, nftables and root's container engine")
        }
        let known: InternetBounds? = last.withLock { $0 }
        let bounds = try await InternetBounds.read(context, after: known)
        last.withLock { $0 = bounds }
        let script = Self.script(table: "gulp_builds_\(context.data.identity)", within: bounds)
        let stem = "\(context.data.path)/preview-builds"
        try await blocking { try self.context.tables.load(script, keepingAt: stem, isUrgent: true) }
        return bounds
    }

    /// Returns the input of `nft -f` in the builder's own network. It closes the cluster while the node has lost its tables.
    ///
    /// A ``PacketLock`` would not work there, because the builder has a user namespace.
    static func scriptOfBuilder(within bounds: InternetBounds) -> String {
        let calls: [String] = ["oif lo accept", "ct direction reply drop"] + bounds.rulesByAddress(verdict: "accept")
        let refusal: [String] = ["meta l4proto tcp reject with tcp reset", "reject"]
        let chain = FilterChain("calls", hook: "filter hook output priority 0", calls + refusal)
        return NameRules.replacing("gulp_builder", family: "inet", [chain])
    }

    /// Returns the input of `nft -f` for both tables: one for routed packets, and one for the frames within a bridge.
    static func script(table: String, within bounds: InternetBounds) -> String {
        let isFrom = "ether saddr & ff:ff:ff:00:00:00 == \(MACPrefix.previewBuilds)"
        let isTo = "ether daddr & ff:ff:ff:00:00:00 == \(MACPrefix.previewBuilds)"
        // A builder answers nobody.
        var calls: [String] = ["ct direction reply drop"]
        calls += bounds.rules(verdict: "accept")
        calls += ["meta pkttype { broadcast, multicast } drop", "meta l4proto tcp reject with tcp reset", "reject"]
        let arriving: [String] = ["meta iifkind \"bridge\" \(isFrom) goto from_builder"]
        let routed: [FilterChain] = [
            FilterChain("from_builder", calls),
            FilterChain("builds_in", hook: "filter hook prerouting priority -170", arriving),
        ]
        let frames: [String] = ["ether type arp accept", "\(isFrom) drop", "\(isTo) drop"]
        let bridged = FilterChain("builds_forward", hook: "filter hook forward priority -230", frames)
        return NameRules.replacing(table, family: "inet", routed)
            + NameRules.replacing(table, family: "bridge", [bridged])
    }
}
