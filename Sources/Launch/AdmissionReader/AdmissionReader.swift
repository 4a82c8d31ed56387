// # AdmissionReader: the authority's records, for the launch platform
//
// It reads the keys under `/gulp/trust/` into the plain value `Admissions`, so that the planner needs to know neither the
// store's client nor certificates.
import Certificates
import EtcdClient
import Planning
import Trust

extension EtcdClient {
    /// Reads whether the cluster is secure, and what its machines were admitted as.
    ///
    /// A user of the store may lack the right to these keys. The result then says less, and the engine stays the judge.
    package func admissions() async throws -> Admissions { try await readAdmissions().admissions }

    /// Hands over the admissions now and after each change, until the task is cancelled.
    ///
    /// - Throws: ``EtcdError`` if the store refuses the machines of a secure cluster, or does not answer a read.
    package func followAdmissions(_ receive: (Admissions) async -> Void) async throws {
        while true {
            let (admissions, revision) = try await readAdmissions()
            guard admissions.since == nil || admissions.roles != nil else {
                throw EtcdError(.permissionDenied, "this user may not read \(TrustKeys.machines)")
            }
            await receive(admissions)
            guard let revision else {
                // No watch is allowed, but the right may be granted later.
                try await Task.sleep(for: .seconds(60))
                continue
            }
            let ranges: [KeyRange] =
                [.key(TrustKeys.state)] + (admissions.since == nil ? [] : [.prefix(TrustKeys.machines)])
            try await withThrowingTaskGroup(of: Void.self) { group in
                for range in ranges { group.addTask { try await self.awaitChange(of: range, after: revision) } }
                defer { group.cancelAll() }
                try await group.next()
            }
            try Task.checkCancellation()
        }
    }

    /// Also returns when the watch is compacted or refused. The next read shows what holds then.
    private func awaitChange(of range: KeyRange, after revision: Int64) async throws {
        do {
            for try await case .events in watch(range, from: revision + 1) { return }
        } catch is EtcdError {
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// The revision is that of the first read; nil if that was not permitted.
    private func readAdmissions() async throws -> (admissions: Admissions, revision: Int64?) {
        guard let read = try await getIfPermitted(.key(TrustKeys.state)) else { return (Admissions(), nil) }
        guard let stored = read.first else { return (Admissions(), read.header.revision) }
        // A state that cannot be read must not open the cluster.
        let stage = (try? stored.trustRecord(TrustState.self))?.stage ?? .secure
        var admissions = Admissions(since: stored.createRevision, isEnforced: stage >= .encrypted)
        admissions.roles = try await getIfPermitted(.prefix(TrustKeys.machines)).map { machines in
            let records = machines.kvs.compactMap { try? $0.trustRecord(MachineRecord.self) }
            return records.reduce(into: [:]) { roles, record in
                roles[record.machine.name] = record.machine.role == .voter ? .voter : .worker(labels: record.labels)
            }
        }
        return (admissions, read.header.revision)
    }

    private func getIfPermitted(_ range: KeyRange) async throws -> GetResponse? {
        do { return try await get(range) } catch let error as EtcdError where error.loginReason == .permissionDenied {
            return nil
        }
    }
}
