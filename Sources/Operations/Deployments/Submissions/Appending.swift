import EtcdClient
import LaunchModel
import Operations
import Refusals

/// The content of a new deployment.
package enum DeploymentContent: Sendable {
    case order(DeploymentOrder)
    /// Its source could not be read, so it has failed already. Neither the reason nor the lines may have a secret.
    case failure(Deployment.Reason, log: [String])
}

/// Numbers and writes new deployments, and ends those that they replace.
extension LaunchStore {
    /// So many of the longest lines fit into one piece of a log.
    private static let mostLinesOfFailure = 12

    /// Gives a deployment the next number, and writes it. If a stored one of its assembly has its token, it returns that.
    ///
    /// - Parameters:
    ///   - compares: if these or ``conditions`` fail, it writes nothing and throws the cause `changed`.
    ///   - operations: they are executed in the same transaction.
    package func appendDeployment(
        _ new: Deployment, _ content: DeploymentContent, if compares: [Transaction.Compare] = [],
        then operations: [Transaction.Operation] = []
    ) async throws -> Deployment {
        let all = KeyRange.prefix(Keys.deployments(in: new.organisation))
        let guards: [Transaction.Compare] = conditions + compares
        var mayBeOutdated = false
        while true {
            let found = try await client.get(all)
            let stored = Deployment.all(among: found.kvs)
            if let known = stored.first(where: { $0.assembly == new.assembly && $0.token == new.token }) {
                return known
            }
            // Check the compares only after the search for the token. Our own write may have succeeded without an answer,
            // and made them fail.
            if mayBeOutdated { try await requireHolding(guards, for: new.assembly) }
            if case .order = content { try DeploymentLimits.requireRoom(for: new.assembly, among: stored) }
            // The keys count, so that a record which cannot be read is not overwritten.
            let ids = found.kvs.compactMap { DeploymentID(key: $0.keyText) }.filter { $0.assembly == new.assembly }
            var deployment = new
            deployment.number = min(ids.map(\.number).max() ?? 0, Int.max - 1) + 1
            deployment.time = .now
            let own: [Transaction.Operation] = Self.operations(storing: &deployment, content)
            let isNewest = Transaction.Compare.createRevision(all, .less, found.header.revision + 1)
            let write = Transaction.if([isNewest] + guards).then(own + operations)
            do {
                if try await client.change(write, mayRepeat: true).succeeded { return deployment }
            } catch let error as OperationError where error.kind == .tooLarge {
                throw OperationError(
                    .tooLarge, "the store refuses a deployment of this size; use megam launch or megam update",
                    cause: RefusalCause(.tooLarge, .deployment))
            }
            mayBeOutdated = !guards.isEmpty
        }
    }

    /// Cancels the open deployments that match and have written no revision. One that writes it meanwhile goes on.
    ///
    /// - Parameter reason: completes "cancelled by", such as `a later push`.
    package func supersedeDeployments(
        of name: String, in organisation: String, by reason: String, where matches: (Deployment) -> Bool
    ) async throws {
        while true {
            var writes: [Transaction] = []
            for key in try await client.get(.prefix(Keys.deployments(of: name, in: organisation))).kvs {
                guard let stored = Deployment.stored(key) else { continue }
                var deployment = stored.value
                guard !deployment.hasEnded, deployment.revision == nil, deployment.cancellation == nil,
                    matches(deployment)
                else { continue }
                deployment.cancellation = Deployment.Cancellation(time: .now, by: reason)
                if deployment.state == .queued {
                    deployment.end(as: .cancelled, deployment.cancellationReason("nothing was changed"), at: .now)
                    deployment.logBytes = 0
                }
                writes.append(deployment.replacing(stored).and(conditions))
            }
            if writes.isEmpty { return }
            if !conditions.isEmpty { try await requireHolding(conditions, for: name) }
            for write in writes { _ = try await client.change(write, mayRepeat: true) }
        }
    }

    func requireHolding(_ compares: [Transaction.Compare], for name: String) async throws {
        if try await client.change(Transaction.if(compares), mayRepeat: true).succeeded { return }
        throw OperationError(
            .refused, "\(name) was changed meanwhile; try again", cause: RefusalCause(.changed, .deployment))
    }

    /// Ends the record of a failure, and returns the writes.
    private static func operations(storing deployment: inout Deployment, _ content: DeploymentContent)
        -> [Transaction.Operation]
    {
        let (id, now) = (deployment.id, deployment.time)
        switch content {
        case .order(let order): return [.put(id.key, deployment.json), .put(id.orderKey, order.json)]
        case .failure(let reason, let log):
            let texts: [String] = Array(log.prefix(mostLinesOfFailure)) + ["failed: \(reason.text)"]
            let lines: [DeploymentLogPiece.Line] = texts.map { text in
                DeploymentLogPiece.Line(time: now, step: .read, text: text.cut(toBytes: DeploymentLimits.logLineBytes))
            }
            let piece: [UInt8] = DeploymentLogPiece(offset: 0, lines: lines).json
            deployment.begin(.read, at: now)
            deployment.end(as: .failed, reason, at: now)
            deployment.logBytes = piece.count
            deployment = deployment.fitted
            return [.put(id.key, deployment.json), .put(id.logKey(piece: 0), piece)]
        }
    }
}
