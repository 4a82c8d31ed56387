import Deployments
import EtcdClient
import LaunchModel
import Operations

/// Reads and writes one deployment's record and log. Every write compares the leadership.
struct DeploymentJournal: Sendable {
    /// The store is not as the run has assumed, and nothing was written. The run starts over from what is stored.
    struct Outdated: Error {}

    let id: DeploymentID
    /// The store's revision that created the record. After a deletion, another deployment may get the same number.
    let created: Int64
    let leading: Leading

    /// Changes the record, and returns it. A person may write a cancellation at any time, so it is read anew first.
    @discardableResult
    func update(_ change: (inout Deployment) -> Void) async throws -> Deployment {
        while true {
            let stored = try await readOpenRecord()
            var deployment = stored.value
            change(&deployment)
            if deployment.fitted == stored.value { return deployment }
            let write = deployment.replacing(stored).and([leading.condition])
            if try await leading.client.commit(write).succeeded { return deployment }
        }
    }

    /// Returns the part of a revision's transaction that writes the record. So a deployment makes at most one revision,
    /// and none after a cancellation.
    func rider(for request: Request, id requestID: String) async throws -> LaunchStore.AttachedWrites {
        let stored = try await readOpenRecord()
        var deployment = stored.value
        guard deployment.cancellation == nil, deployment.revision == nil else { throw Outdated() }
        // The writer may have ordered a rehearsal and lost the store's answer. No revision is written until that has passed.
        if let rehearsal = deployment.rehearsal, rehearsal.result?.hasPassed != true { throw Outdated() }
        deployment.revision = request.revision
        deployment.changed = true
        deployment.request = requestID
        deployment.begin(.rollout, at: request.time)
        let isUnchanged = Transaction.Compare.modRevision(.key(id.key), .equal, stored.modRevision)
        return LaunchStore.AttachedWrites(
            compares: [leading.condition, isUnchanged], operations: deployment.operations(replacing: stored))
    }

    /// Stores a trial with the revision that it rehearses, and notes it in the record. So a deployment has at most one.
    func beginRehearsal(of held: HeldRevision, keepsFailed: Bool, warnings: [String]) async throws {
        let stored = try await readOpenRecord()
        var deployment = stored.value
        guard deployment.cancellation == nil, deployment.revision == nil, deployment.rehearsal == nil else {
            throw Outdated()
        }
        var trial = Trial(
            TrialID.random(), .rehearsal, of: id.assembly, in: id.organisation, launch: held.launch, time: .now,
            by: deployment.by)
        trial.verified = deployment.verified
        trial.revision = held.basis
        trial.deployment = id.number
        trial.keepsFailed = keepsFailed ? true : nil
        var rehearsal = Deployment.Rehearsal(trial: trial.id)
        rehearsal.revision = held.basis
        deployment.rehearsal = rehearsal
        deployment.warnings = warnings.isEmpty ? nil : warnings
        deployment.begin(.copy, at: trial.time)
        let compares: [Transaction.Compare] = [leading.condition, .isAbsent(trial.id.key)]
        let operations: [Transaction.Operation] = [
            .put(trial.id.key, trial.json), .put(trial.id.revisionKey(of: id.assembly), held.specification.json),
        ]
        let write = deployment.replacing(stored).and(compares).then(operations)
        guard try await leading.client.commit(write).succeeded else { throw Outdated() }
    }

    /// Returns the revision that a trial rehearses; nil if it is gone or cannot be read.
    func readRehearsed(in trial: TrialID) async throws -> AssemblySpecification? {
        guard let stored = try await leading.client.get(.key(trial.revisionKey(of: id.assembly))).first else {
            return nil
        }
        return try? AssemblySpecification(json: stored.value)
    }

    /// Orders the end of a trial, unless it has ended.
    func cancel(_ trial: TrialID) async throws {
        guard let stored = try await leading.client.get(.key(trial.key)).first,
            let cancellation = Trial.cancellation(of: stored)
        else { return }
        guard try await leading.client.commit(cancellation.and([leading.condition])).succeeded else { throw Outdated() }
    }

    /// Returns the order; nil if it is gone or cannot be read.
    func readOrder() async throws -> DeploymentOrder? {
        guard let stored = try await leading.client.get(.key(id.orderKey)).first else { return nil }
        return try? DeploymentOrder(json: stored.value)
    }

    /// Returns the stored log, and the store's revision of the read.
    func readLog() async throws -> (log: DeploymentLog, position: Int64) {
        let found = try await leading.client.get(.prefix(id.logPrefix))
        let pieces = found.kvs.compactMap { try? DeploymentLogPiece(json: $0.value) }
        return (DeploymentLog(stored: pieces), found.header.revision)
    }

    /// Stores changes of the log, and returns the store's revision.
    ///
    /// - Parameter position: the revision up to which the writer knows the log.
    func store(_ write: DeploymentLog.Write, after position: Int64) async throws -> Int64 {
        var transaction = Transaction.if(leading.condition, .createRevision(.key(id.key), .equal, created))
        if let dropped = write.dropped {
            let (first, end) = (id.logKey(piece: dropped.lowerBound), id.logKey(piece: dropped.upperBound))
            transaction = transaction.then(.delete(.range(first, upTo: end)))
        }
        for piece in write.pieces {
            let key = id.logKey(piece: piece.offset)
            let isKnown = Transaction.Compare.modRevision(.key(key), .less, position + 1)
            transaction = transaction.and([isKnown]).then(.put(key, piece.json))
        }
        let result = try await leading.client.commit(transaction)
        guard result.succeeded else { throw Outdated() }
        return result.header.revision
    }

    private func readOpenRecord() async throws -> Stored<Deployment> {
        let read = Transaction.if(leading.condition).then(.get(.key(id.key)))
        let result = try await leading.client.commit(read, mayRepeat: true)
        guard result.succeeded, let key = result.get(0)?.first, key.createRevision == created,
            let stored = Deployment.stored(key), !stored.value.hasEnded
        else { throw Outdated() }
        return stored
    }
}
