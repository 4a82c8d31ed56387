import AgentCore
import EtcdClient
import LaunchModel
import LocalNode
import Logging

/// Holds a registration back while another agent is this node, and keeps the agent's `Standing`.
///
/// The other lease belongs either to this machine's last boot, and soon ends, or to a living agent, which renews it. A
/// duplicate says so in the node's `refusal` key, which `megam nodes` shows. docs/contributing/decisions/agent.md has the reasons.
struct DuplicateCheck: Sendable {
    /// The node's keys at a moment when this agent may register.
    struct Vacancy {
        /// Absent, or under this agent's lease.
        var alive: KeyValue?
        var record: KeyValue?
        /// Deletes the keys about this agent that its registration makes obsolete.
        var cleanUp: [Transaction.Operation]
    }

    let client: EtcdClient
    let node: String
    let data: DataDirectory
    let claims: ClaimFile
    let logger: Logger
    let tell: @Sendable (Standing) -> Void

    /// How often the other lease is looked at. The shortest lease is renewed every 1.7 s, and its time is told in seconds.
    private static let pollInterval = Duration.milliseconds(400)

    /// Returns when no other lease holds the node, and this agent may take it.
    func waitForVacancy(for own: NodeRecord, _ keeper: LeaseKeeper) async throws -> Vacancy {
        var rival: (lease: LeaseID?, renewals: RenewalCount)?
        var told: String?
        while true {
            let keys = [Keys.alive(node), Keys.node(node), Keys.refusal(node), Keys.adoption(node)]
            let read = try await client.commit(Transaction().then(keys.map { .get(.key($0)) }))
            let (alive, record) = (read.get(0)?.first, read.get(1)?.first)
            let (refusal, adoption) = (read.get(2)?.first, read.get(3)?.first)
            let other = record.flatMap { try? NodeRecord(json: $0.value) }?.agentAddress
            if let alive, alive.lease != keeper.lease {
                if rival.map({ $0.lease != alive.lease }) ?? true {
                    rival = (alive.lease, RenewalCount())
                    contest(alive, at: other, own)
                }
                if claims.claim.standing != .duplicate, let lease = alive.lease {
                    if let status = try await client.timeToLive(of: lease) {
                        rival?.renewals.observe(remaining: status.remaining, term: status.raftTerm)
                    }
                    guard rival?.renewals.isHolderAlive == true else {
                        try await wait(after: read.header.revision, keeper, atMost: Self.pollInterval)
                        continue
                    }
                    save(.duplicate)
                }
            } else if alive != nil || adoption != nil || !needsAdoption(own) {
                let obsolete = [refusal?.lease == keeper.lease ? refusal : nil, adoption].compactMap { $0 }
                return Vacancy(alive: alive, record: record, cleanUp: obsolete.map { .delete(.key($0.key)) })
            }
            if claims.claim.standing == .duplicate {
                let reason = reason(own, other: other, isOtherRegistered: alive != nil)
                if told != reason { logger.error("the node is not registered: \(reason)") }
                // Write the `refusal` key if it is missing: the other agent deletes it whenever it registers. Update it only
                // if it is ours, so that two duplicates do not overwrite each other.
                if refusal == nil || (refusal?.lease == keeper.lease && told != reason) {
                    let note = NodeRefusal(
                        ownCluster: try data.readCluster()?.id, reason: reason, address: own.agentAddress, since: .now)
                    try await client.put(Keys.refusal(node), note.json, lease: keeper.lease)
                }
                told = reason
            }
            try await wait(after: read.header.revision, keeper, atMost: nil)
        }
    }

    /// Records that another agent has taken this one's lease, or holds the node under its own.
    func saveContest() { save(claims.claim.standing == .duplicate ? .duplicate : .contested) }

    /// Records that this agent is the node.
    func registered(_ own: NodeRecord) { claims.update { $0 = NodeClaim(node: node, address: own.address) } }

    private func contest(_ alive: KeyValue, at other: String?, _ own: NodeRecord) {
        if other == own.agentAddress, claims.claim.standing == .sole {
            // This agent listens at that address, so the lease is most likely from this machine's last boot. Nothing is
            // saved, and the instances can start from the files if the store goes away now.
            tell(.contested)
        } else {
            saveContest()
        }
        logger.warning(
            """
            another agent is registered as this node, at \(other ?? "an unknown address"); no instance starts here until its \
            lease ends, as it soon does after a reboot. If that is another machine, name each by its own --name
            """,
            metadata: ["presence": "\(alive.valueText)", "lease": "\(alive.lease.map { "\($0)" } ?? "none")"])
    }

    private func save(_ standing: Standing) {
        claims.update { claim in
            claim.standing = standing
            claim.node = node
        }
        tell(standing)
    }

    private func needsAdoption(_ own: NodeRecord) -> Bool {
        let hasData = !data.tokens().isEmpty || !VolumeStore(data: data).findAll().isEmpty
        return claims.claim.needsAdoption(as: node, at: own.address, hasData: hasData)
    }

    private func reason(_ own: NodeRecord, other: String?, isOtherRegistered: Bool) -> String {
        let other = "the agent at \(other ?? "another address")"
        let state = isOtherRegistered ? "which is registered as this node" : "which was registered as this node"
        let takeOver =
            needsAdoption(own)
            ? "to let it replace that agent, stop that one and run \"megam nodes adopt \(node)\""
            : "it takes the node over when that agent has stopped"
        return "it is a duplicate of \(other), \(state), so it runs no instance; "
            + "to make it a node of its own, give it another --name; \(takeOver)"
    }

    /// Returns when a key of the node has changed, or after `limit`. Throws if the lease is lost meanwhile.
    private func wait(after revision: Int64, _ keeper: LeaseKeeper, atMost limit: Duration?) async throws {
        let keys = [Keys.alive(node), Keys.refusal(node), Keys.adoption(node)]
        try await keeper.waitForChange(of: keys, after: revision, by: client, atMost: limit)
    }
}
