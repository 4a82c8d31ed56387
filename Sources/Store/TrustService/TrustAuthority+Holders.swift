import Certificates
import EtcdClient
import Foundation
import Trust

/// Issues the certificates of components and people, and revokes keys.
extension TrustAuthority {
    func issue(toComponent call: ComponentCertificateCall, _ caller: TrustCaller) async throws -> Issued {
        // The agent beside this member calls from the member's own process.
        let machine = caller.identity?.machine ?? trust.machine
        let assignment = try await store.get(.key(TrustKeys.assignments(of: machine.name) + call.instance)).first
        guard assignment?.createRevision == call.assignment else {
            throw TrustRefusal.notAssigned(instance: call.instance)
        }
        let keyring = try await current(isSerializable: true).keyring
        let identity = Identity.component(instance: call.instance, assignment: call.assignment, on: machine)
        let certificate = try keyring.authority.issue(
            for: call.key, identity: identity, hosts: [], lifetime: Lifetimes.component, at: now())
        return Issued(certificate: certificate, trusted: keyring.trusted)
    }

    func issue(toPerson call: PersonCertificateCall) async throws -> Issued {
        guard (1...Lifetimes.longestOfPerson).contains(call.lifetimeSeconds), call.key.isOrdinary else {
            throw TrustRefusal.badRequest(
                reason: "a certificate lasts from a second to ten years, and its key is on P-256")
        }
        guard try await store.users().contains(where: { $0.utf8.elementsEqual(call.name.utf8) }) else {
            throw TrustRefusal.unknownUser(name: call.name)
        }
        let keyring = try await current().keyring
        // The certificate must outlast a rotation that has begun.
        let authority = keyring.nextAuthority ?? keyring.authority
        let certificate = try authority.issue(
            for: call.key, identity: .person(name: call.name, id: call.key.id), hosts: [],
            lifetime: call.lifetimeSeconds,
            at: now())
        let record = PersonRecord(
            name: call.name, id: call.key.id, expires: certificate.validity.upperBound,
            authority: authority.key.publicKey.id)
        try await store.put(TrustKeys.people + record.id, TrustJSON.bytes(of: record))
        return Issued(certificate: certificate, trusted: keyring.trusted)
    }

    func revoke(_ call: RevokeCall, _ caller: TrustCaller) async throws -> [Revocation] {
        let revocations: [Revocation]
        switch call {
        case .machine(let name):
            let records = try await store.trustRecords(MachineRecord.self, in: .key(TrustKeys.machines + name))
            if records.first?.machine.role == .voter { try await checkQuorum(without: name) }
            revocations = records.map { Revocation(id: $0.machine.id, name: name, role: $0.machine.role, time: now()) }
        case .person(let wanted):
            guard caller.isRoot else { throw TrustRefusal.notPermitted }
            revocations = try await store.trustRecords(PersonRecord.self, in: .prefix(TrustKeys.people))
                .filter { $0.name == wanted || $0.id == wanted }
                .map { Revocation(id: $0.id, name: $0.name, role: nil, time: now()) }
        }
        for revocation in revocations { try await write(revocation) }
        return revocations
    }

    /// Throws if revoking this voter would leave too few admitted voters for a quorum. The other members refuse a revoked
    /// member, and a revocation cannot be undone.
    private func checkQuorum(without name: String) async throws {
        let voters = try await store.members().filter { !$0.isLearner }.map(\.name)
        guard voters.contains(name) else { return }
        var admitted = 0
        for other in voters where other != name {
            admitted += try await store.get(.key(TrustKeys.machines + other)).kvs.count
        }
        guard admitted > voters.count / 2 else { throw TrustRefusal.lastVoter(name: name) }
    }

    /// Writes a revocation, and deletes the record of that key. A later machine of the same name keeps its record.
    func write(_ revocation: Revocation) async throws {
        let recordKey = revocation.role == nil ? TrustKeys.people + revocation.id : TrustKeys.machines + revocation.name
        try await untilCommitted { () -> Void? in
            let stored = try await store.get(.key(recordKey)).first
            let isOfKey =
                revocation.role == nil || (try? stored?.trustRecord(MachineRecord.self))?.machine.id == revocation.id
            let writes =
                try [.put(TrustKeys.revoked + revocation.id, record: revocation)]
                + (isOfKey ? [Transaction.Operation.delete(.key(recordKey))] : [])
            let change = Transaction.if(.modRevision(.key(recordKey), .equal, stored?.modRevision ?? 0)).then(writes)
            return try await store.commit(change, mayRepeat: true).succeeded ? () : nil
        }
    }
}
