// # AdmissionReader: tells the scheduler which machines a secure cluster has admitted
//
// It reads the keys under `/gulp/trust/` into the plain value `Admissions`, so that the planner needs to know neither the
// store's client nor certificates.
import Certificates
import EtcdClient
import Logging
import Scheduler
import Trust

extension EtcdClient {
    /// Reads whether the cluster is secure, and what its machines were admitted as.
    ///
    /// A user of the store may lack the right to these keys. The result then says less, and the engine stays the judge.
    ///
    /// - Parameter withRoles: false saves reading every machine, for a caller that judges no node's records.
    package func admissions(withRoles: Bool = true) async throws -> Admissions {
        try await readAdmissions(withRoles: withRoles).admissions
    }

    /// Hands over the admissions, and then each change of them, until the task is cancelled.
    ///
    /// - Throws: ``EtcdError`` if the store refuses the machines of a secure cluster.
    package func followAdmissions(logger: Logger?, _ receive: @Sendable (Admissions.Change) async -> Void) async throws
    {
        var isReading = false
        try await StoreFollower(self, of: "the cluster's machines", logger: logger).run { read in
            isReading = true
            let (admissions, revision) = try await readAdmissions(withRoles: true)
            guard admissions.since == nil || admissions.roles != nil else {
                throw EtcdError(.permissionDenied, "this user may not read \(TrustKeys.machines)")
            }
            isReading = false
            await receive(.all(admissions))
            guard let revision else {
                // No watch is allowed, but the right may be granted later.
                try await Task.sleep(for: .seconds(60))
                throw StoreFollower.Signal.readAgain
            }
            read.resume(after: revision)
            return [.key(TrustKeys.state)] + (admissions.since == nil ? [] : [.prefix(TrustKeys.machines)])
        } events: { events in
            for event in events {
                if event.kv.keyText == TrustKeys.state { throw StoreFollower.Signal.readAgain }
                await receive(.role(of: event.kv.machineName, event.role))
            }
        } failure: { error in
            // After a refused watch, the next read shows what holds.
            if isReading, (error as? EtcdError)?.isOutage != true { throw error }
        }
    }

    /// The revision is that of the first read; nil if that was not permitted.
    private func readAdmissions(withRoles: Bool) async throws -> (admissions: Admissions, revision: Int64?) {
        guard let read = try await getIfPermitted(.key(TrustKeys.state)) else { return (Admissions(), nil) }
        guard let stored = read.first else { return (Admissions(), read.header.revision) }
        // A state that cannot be read must not open the cluster.
        let stage = (try? stored.trustRecord(TrustState.self))?.stage ?? .secure
        var admissions = Admissions(since: stored.createRevision, isEnforced: stage >= .encrypted)
        if withRoles, let machines = try await getIfPermitted(.prefix(TrustKeys.machines)) {
            admissions.roles = machines.kvs.reduce(into: [:]) { $0[$1.machineName] = $1.role }
        }
        return (admissions, read.header.revision)
    }

    private func getIfPermitted(_ range: KeyRange) async throws -> GetResponse? {
        do { return try await get(range) } catch let error as EtcdError where error.loginReason == .permissionDenied {
            return nil
        }
    }
}

/// The part of a `MachineRecord` that says what the machine is. Parsing its key would cost far more than the rest.
private struct MachineSummary: Decodable {
    let machine: Machine
    let labels: [String: String]
}

extension KeyValue {
    fileprivate var machineName: String {
        String(decoding: key.dropFirst(TrustKeys.machines.utf8.count), as: UTF8.self)
    }

    /// The role in a machine's record; nil if the record is unreadable or another machine's.
    fileprivate var role: Admissions.Role? {
        guard let record = try? trustRecord(MachineSummary.self), record.machine.name == machineName else { return nil }
        return record.machine.role == .voter ? .voter : .worker(labels: record.labels)
    }
}

extension WatchEvent {
    fileprivate var role: Admissions.Role? { kind == .put ? kv.role : nil }
}
