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

    /// Revokes an admitted machine whose gulpd has ended, and deletes its node's records if it has any.
    func forgetAdmitted(_ node: String) async throws {
        guard try await !isRunning(node) else {
            throw OperationError(
                .refused,
                "the gulpd of \(node) runs, and forgetting would revoke it; end it first, or run megam nodes retire \(node)",
                cause: .init(.inUse, .node, node))
        }
        try await revoke(node)
        let keys = [Keys.alive(node), Keys.node(node), Keys.drain(node)]
        _ = try await client.change(Transaction().then(keys.map { .delete(.key($0)) }), mayRepeat: true)
    }

    /// A gulpd whose agent was switched off may still be a member or a proxy of the store.
    private func isRunning(_ node: String) async throws -> Bool {
        if try await client.get(.key(Keys.alive(node))).first != nil { return true }
        let urls = try await client.members().filter { $0.name == node }.flatMap(\.clientURLs)
        for endpoint in urls.compactMap({ try? EtcdEndpoint($0) }) {
            if (try? await client.status(of: endpoint, timeout: .seconds(2))) != nil { return true }
        }
        return try await RepairRecords(client).read().standbys.contains { $0.name == node }
    }
}
