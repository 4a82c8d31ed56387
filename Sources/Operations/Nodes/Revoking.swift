import EtcdClient
import LaunchModel
import Trust
import Voters

/// Ends a machine's identity in a secure cluster. Only a person's order does so, because it cannot be taken back.
extension LaunchStore {
    /// Whether the cluster's authority has a record of the machine. False in an open cluster.
    func isAdmitted(_ node: String) async throws -> Bool {
        do {
            return try await client.get(.key(TrustKeys.machines + node)).first != nil
        } catch let error as EtcdError where error.reason == .permissionDenied {
            // A user of an open cluster needs no right to that key. The empty name revokes nothing, but a secure
            // cluster refuses the call, so that the machine does not keep its identity unnoticed.
            try await revoke("")
            return false
        }
    }

    /// Does nothing in an open cluster, or if the machine is revoked already.
    package func revoke(_ node: String) async throws {
        // This comes first, because the caller may run on that machine.
        try await advertise(nil, of: node)
        do {
            _ = try await client.ask(RevokeCall.machine(name: node))
        } catch TrustRefusal.notSecure {
            return
        } catch let refusal as TrustRefusal {
            throw OperationError(refusal.isTransient ? .unreachable : .refused, "cannot revoke the machine: \(refusal)")
        }
    }

    /// Revokes an admitted machine whose gulpd has ended, and deletes its membership and its node's records if it has any.
    func forgetAdmitted(_ node: String) async throws {
        guard try await !isRunning(node) else {
            throw OperationError(
                .refused,
                "the gulpd of \(node) runs, and forgetting would revoke it; end it first, or run megam nodes retire \(node)",
                cause: .init(.inUse, .node, node))
        }
        try await vacateVoterSlot(of: node)
        try await revoke(node)
        let keys = [Keys.alive(node), Keys.node(node), Keys.drain(node)]
        _ = try await client.change(Transaction().then(keys.map { .delete(.key($0)) }), mayRepeat: true)
    }

    /// A revoked member can never vote again, so as a voter it would only count against the quorum.
    private func vacateVoterSlot(of node: String) async throws {
        let members = try await client.members()
        guard let member = members.first(where: { $0.name == node }) else { return }
        // Unless the number of voters is set, self-repair would not give the voter's place to the next machine.
        let records = RepairRecords(client)
        if !member.isLearner, case let contents = try await records.read(), contents.wantedVoters == nil {
            try await records.setWantedVoters(VoterStatus(contents, members: members).wanted)
        }
        do { try await RoleChanges(client).dismiss(member, among: members) } catch let failure as RoleChanges.Failure {
            throw OperationError(.refused, "\(failure); then repeat this", cause: .init(.inUse, .node, node))
        }
    }

    /// A gulpd whose agent was switched off may still be a member or a proxy of the store.
    private func isRunning(_ node: String) async throws -> Bool {
        if try await client.get(.key(Keys.alive(node))).first != nil { return true }
        for member in try await client.members() where member.name == node {
            if await client.status(of: member) != nil { return true }
        }
        return try await RepairRecords(client).read().standbys.contains { $0.name == node }
    }
}
