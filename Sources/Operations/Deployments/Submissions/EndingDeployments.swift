import EtcdClient
import LaunchModel
import Operations
import Refusals

/// Ends and deletes deployments from outside the engine.
extension LaunchStore {
    /// Orders the end of a deployment. A queued one ends at once, and the engine ends a running one.
    public func orderCancellation(of id: DeploymentID) async throws -> Deployment {
        try await orderCancellation(of: id, rights: nil)
    }

    /// - Parameter rights: those of a limited key. It needs `update` for an update, whose end may be a rollback.
    package func orderCancellation(of id: DeploymentID, rights: DeploymentOrder.Rights?) async throws -> Deployment {
        try id.requireSound()
        while true {
            let key = try await client.get(.key(id.key)).first
            guard let stored = key.flatMap(Deployment.stored) else { throw id.notFound }
            var deployment = stored.value
            guard !deployment.hasEnded else {
                throw OperationError(
                    .refused,
                    "deployment \(id.number) of \(id.assembly) has ended already (\(deployment.state.rawValue))",
                    cause: RefusalCause(.conflict, .deployment, "\(id.number)"))
            }
            if !deployment.isLaunch { try rights?.requireVerb(launching: false, id.assembly) }
            if deployment.cancellation != nil { return deployment }
            deployment.cancellation = Deployment.Cancellation(time: .now, by: caller)
            deployment.cancellation?.verified = verified
            if deployment.state == .queued {
                deployment.end(as: .cancelled, deployment.cancellationReason("nothing was changed"), at: .now)
                deployment.logBytes = 0
            }
            if try await client.change(deployment.replacing(stored)).succeeded { return deployment }
        }
    }

    /// Cancels the deployments of a revoked key that have written no revision yet.
    package func cancelDeployments(ofKey credentialID: String) async throws {
        for deployment in try await storedDeployments(of: nil, in: nil) {
            guard !deployment.hasEnded, deployment.revision == nil,
                let stored = try await client.get(.key(deployment.id.orderKey)).first,
                let order = try? DeploymentOrder(json: stored.value), order.rights?.credentialID == credentialID
            else { continue }
            do { _ = try await orderCancellation(of: deployment.id) } catch let error as OperationError {
                // It may have ended meanwhile.
                guard error.cause.code == .conflict || error.cause.code == .notFound else { throw error }
            }
        }
    }

    /// Ends the open deployments of a restored store. Their files were on the lost machines.
    package func endDeploymentsAfterRestore() async throws {
        for key in try await client.get(.prefix(Keys.deployments)).kvs {
            guard let stored = Deployment.stored(key), !stored.value.hasEnded else { continue }
            var deployment = stored.value
            let reason = Deployment.Reason(.cancelled, "the cluster was restored from a backup; deploy again")
            deployment.end(as: .cancelled, reason, at: .now)
            let log = try await client.get(.prefix(deployment.id.logPrefix)).kvs
            deployment.logBytes = log.reduce(0) { $0 + $1.value.count }
            _ = try await client.change(deployment.replacing(stored), mayRepeat: true)
        }
        try await cancelTrials { $0.purpose == .rehearsal || $0.purpose == .preview }
    }

    /// Deletes an organisation's deployments, waiting settings and git sources, so that the next of its name gets none.
    ///
    /// It also cancels the organisation's trials.
    package func removeDeployments(of organisation: String) async throws {
        try await cancelTrials { $0.organisation == organisation }
        let kinds: [KeyKind] = [
            .deployment, .deploymentOrder, .deploymentLog, .waitingSettings, .gitSource, .gitLogin, .gitStatus,
            .gitNudge,
        ]
        let deletions = kinds.map { Transaction.Operation.delete(.prefix($0.key(organisation))) }
        _ = try await client.change(Transaction().then(deletions), mayRepeat: true)
    }

    /// Orders the end of the open trials that match. The engine may write one meanwhile, so it reads them until none is left.
    private func cancelTrials(where matches: (Trial) -> Bool) async throws {
        while true {
            var cancellations: [Transaction] = []
            for key in try await client.get(.prefix(Keys.trials)).kvs {
                guard let trial = try? Trial(json: key.value), matches(trial) else { continue }
                if let cancellation = Trial.cancellation(of: key) { cancellations.append(cancellation) }
            }
            if cancellations.isEmpty { return }
            for cancellation in cancellations { _ = try await client.change(cancellation, mayRepeat: true) }
        }
    }
}

extension Trial {
    /// Returns the transaction that cancels a stored trial; nil if that has ended, is cancelled, or cannot be read.
    package static func cancellation(of key: KeyValue) -> Transaction? {
        guard var trial = try? Trial(json: key.value), trial.result == nil, trial.isCancelled != true else {
            return nil
        }
        trial.isCancelled = true
        return Transaction.if(.modRevision(.key(key.keyText), .equal, key.modRevision))
            .then(.put(key.keyText, trial.json(keepingUnknownFieldsOf: key.value)))
    }
}

extension Deployment {
    /// Whether it has launched its assembly, or has met no launch so far.
    var isLaunch: Bool { revision == nil ? launch == nil : revision == 1 && changed != false }

    /// Returns the operations that store this record. They delete the order as soon as it is not needed, because it has secrets.
    package func operations(replacing stored: Stored<Deployment>) -> [Transaction.Operation] {
        var operations: [Transaction.Operation] = [.put(id.key, fitted.json(keepingUnknownFieldsOf: stored.bytes))]
        if hasEnded || revision != nil { operations.append(.delete(.key(id.orderKey))) }
        return operations
    }

    /// Returns the transaction that stores this record, unless the stored one has changed.
    package func replacing(_ stored: Stored<Deployment>) -> Transaction {
        Transaction.if(.modRevision(.key(id.key), .equal, stored.modRevision)).then(operations(replacing: stored))
    }
}
