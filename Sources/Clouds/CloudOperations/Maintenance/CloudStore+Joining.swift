import CloudModel
import LaunchModel
import MachineBoot
import Operations
import Trust

extension CloudStore {
    /// Returns a line of shell that installs gulpd on a person's own server, and joins it as a worker.
    ///
    /// The line has a join URL for one use, so it is a secret until then.
    ///
    /// - Parameter address: the others reach the server there; nil lets the server choose.
    package func joinLine(for name: String, at address: String?, asVoter: Bool, by boot: MachineBoot) async throws -> (
        line: String, expiresAt: Timestamp
    ) {
        try requireName(name, of: "node")
        if let address, !isWord(address, with: ".:-") || address.hasPrefix("-") {
            throw OperationError.field("address", "write one of the server's IP addresses, such as 10.0.0.4")
        }
        if try await store.nodes().nodes.contains(where: { $0.record.name == name }) {
            throw OperationError(
                .refused, "the cluster has a node \(name) already; choose another name",
                cause: .init(.nameTaken, .node, name))
        }
        guard try await storesCredentials() else {
            throw OperationError(
                .refused,
                "an open cluster has no join URLs; install the package gulpd on the server, and run gulp-join there with a member's address"
            )
        }
        if asVoter, try await client.get(.prefix(KeyKind.gateway.key())).kvs.isEmpty {
            throw OperationError(
                .refused,
                "a voter's gateway joins those behind the cluster's ingress, and this cluster has none; add a worker, or install the voter by hand"
            )
        }
        // The URL is made later, so it lasts at least as long as this says.
        let expiresAt = Timestamp(milliseconds: Timestamp.now.milliseconds + StoreTask.briefSeconds * 1_000)
        do {
            let line = try await boot.joinLine(for: name, at: address, asVoter: asVoter, by: client) { [self] in
                try await self.joinURL(by: asVoter ? .briefVoterURL : .briefWorkerURL)
            }
            return (line, expiresAt)
        } catch let error as CloudError {
            let advice = error.advice.map { "; " + $0 } ?? ""
            throw OperationError(.refused, "the gateway's machine cannot offer the packages: \(error.detail)\(advice)")
        }
    }

    private func joinURL(by task: StoreTask) async throws -> JoinURL {
        let words = try await run(task).output.split(whereSeparator: \.isWhitespace)
        for word in words {
            if let url = try? JoinURL(String(word)) { return url }
        }
        throw OperationError(.refused, "the voter's gulpctl has printed no join URL; read gulpd's log on the voters")
    }
}
