import Certificates
import EtcdClient
import Foundation
import Trust

/// Admits machines and renews their certificates.
extension TrustAuthority {
    private static let maxHosts = 64
    /// A renewal waits this long for a quorum, and then goes on by what this member has stored.
    private static let quorumWait = Duration.seconds(2)

    func join(_ call: JoinCall) async throws -> Signed<Admission> {
        let request = call.application
        let application = try verified(request)
        if let founding = trust.membership.founding, let keyring = trust.keyring, request.isProved(by: founding.secret),
            founding.founders[application.key.id] == application.name
        {
            // No store exists yet. The founder's first renewal writes its record.
            let machine = Machine(role: .voter, name: application.name, id: application.key.id)
            let record = newRecord(of: machine, application, labels: [:])
            return try admission(of: record, request, keyring, trust.stage, secret: founding.secret)
        }
        return try await untilCommitted { try await admit(application, request) }
    }

    private func admit(_ application: Application, _ request: Signed<Application>) async throws -> Signed<Admission>? {
        // A cluster that is being founded has no quorum to wait for.
        _ = try await current(isSerializable: true)
        let keys = try await current()
        let ticketKey = TrustKeys.tickets + (application.ticket ?? "")
        guard let storedTicket = try await store.get(.key(ticketKey)).first,
            var ticket = try? storedTicket.trustRecord(TicketRecord.self), let secret = ticket.secret(by: keys.keyring),
            request.isProved(by: secret)
        else { throw TrustRefusal.unknownURL }
        if let end = ticket.terms.expires, end <= now() { throw TrustRefusal.expiredURL(at: end) }
        guard ticket.usedBy == nil || ticket.usedBy == application.key.id else { throw TrustRefusal.usedURL }
        if let name = ticket.terms.machine, name != application.name { throw TrustRefusal.otherMachinesURL(name: name) }
        guard try await !isRevoked(application.key.id, isSerializable: false) else { throw TrustRefusal.revoked }

        let machine = Machine(role: ticket.terms.role, name: application.name, id: application.key.id)
        let recordKey = TrustKeys.machines + machine.name
        let stored = try await store.get(.key(recordKey)).first
        // The name would bring the other machine's assignments and secrets with it.
        if let holder = try stored?.trustRecord(MachineRecord.self), holder.machine != machine {
            throw TrustRefusal.nameTaken(name: machine.name)
        }
        var record = newRecord(of: machine, application, labels: ticket.terms.labels)
        record.hosts = try await hosts(for: application, as: machine.role)
        record.version = keys.keyring.version
        var writes = [try Transaction.Operation.put(recordKey, record: record)]
        if ticket.terms.isForOneUse {
            ticket.usedBy = machine.id
            writes.append(try .put(ticketKey, record: ticket))
        }
        let conditions: [Transaction.Compare] = [
            .modRevision(.key(ticketKey), .equal, storedTicket.modRevision),
            .modRevision(.key(recordKey), .equal, stored?.modRevision ?? 0), .isAbsent(TrustKeys.revoked + machine.id),
        ]
        guard try await store.commit(.if(keys.isUnchanged + conditions).then(writes)).succeeded else { return nil }
        return try admission(of: record, request, keys.keyring, keys.state.stage, secret: secret)
    }

    func renew(_ call: RenewCall) async throws -> Signed<Admission> {
        let request = call.application
        let application = try verified(request)
        // This read makes the member catch up, so the reads below see every revocation that a quorum has.
        let isQuorate = (try? await store.get(.key(TrustKeys.state), timeout: Self.quorumWait)) != nil
        let keys = try await current(isSerializable: true)
        var options = GetOptions()
        options.isSerializable = true
        let recordKey = TrustKeys.machines + application.name
        let stored = try await store.get(.key(recordKey), options: options).first
        // A revocation deletes the record, so it is looked for after the record.
        guard try await !isRevoked(application.key.id, isSerializable: true) else {
            throw TrustRefusal.revokedWithProof(try RevocationProof(of: application.key, by: keys.keyring))
        }

        let known = try stored?.trustRecord(MachineRecord.self)
        var record = try known ?? recordFromCertificate(of: application, keys.keyring)
        guard record.publicKey == application.key else { throw TrustRefusal.nameTaken(name: application.name) }
        record.hosts = try await hosts(for: application, as: record.machine.role)
        record.version = max(record.version, min(application.version ?? 0, keys.keyring.version))
        if record != known, isQuorate {
            let change = try Transaction.if(
                .modRevision(.key(recordKey), .equal, stored?.modRevision ?? 0),
                .isAbsent(TrustKeys.revoked + record.machine.id)
            ).then(.put(recordKey, record: record))
            guard try await store.commit(change).succeeded else { throw TrustRefusal.notReady }
        }
        return try admission(of: record, request, keys.keyring, keys.state.stage, secret: nil)
    }

    /// A founder has no record at first, and a restore loses those of the machines that came after its snapshot.
    private func recordFromCertificate(of application: Application, _ keyring: Keyring) throws -> MachineRecord {
        guard let certificate = application.certificate, certificate.publicKey == application.key,
            case .machine(let machine) = certificate.identity, machine.name == application.name,
            machine.id == application.key.id,
            keyring.trusted.contains(where: { certificate.isSigned(by: $0.publicKey) })
        else { throw TrustRefusal.unknownMachine }
        if let proof = application.labelsProof, let recorded = proof.claim, recorded.key == application.key,
            keyring.trusted.contains(where: { proof.isSigned(by: $0.publicKey) })
        {
            return newRecord(of: machine, application, labels: recorded.labels)
        }
        // A worker that could shed its labels would get the instances, and the secrets, that they keep away from it.
        guard machine.role == .voter else { throw TrustRefusal.unknownMachine }
        return newRecord(of: machine, application, labels: [:])
    }

    private func newRecord(of machine: Machine, _ application: Application, labels: [String: String]) -> MachineRecord {
        MachineRecord(
            machine: machine, publicKey: application.key, hosts: application.hosts, labels: labels, admitted: now(),
            version: 0)
    }

    /// A stock etcd client knows a voter only by its host. So a worker gets no voter's address, and no host name.
    private func hosts(for application: Application, as role: Machine.Role) async throws -> [String] {
        let asked = CertifiedHost.list(application.hosts)
        guard role == .worker else { return asked.map(\.text) }
        let urls = try await store.members(isLinearizable: false).flatMap { $0.clientURLs + $0.peerURLs }
        let named = urls.compactMap { try? EtcdEndpoint($0).host } + trust.membership.certificate.hosts
        let taken = Set(CertifiedHost.list(named))
        return asked.filter { $0.isLoopback || ($0.isAddress && !taken.contains($0)) }.map(\.text)
    }

    private func verified(_ request: Signed<Application>) throws -> Application {
        guard let application = request.claim, application.key.isOrdinary, request.isSigned(by: application.key) else {
            throw TrustRefusal.badRequest(reason: "the request is not signed by a key on P-256 that it names")
        }
        guard Machine.isValid(name: application.name) else {
            throw TrustRefusal.badRequest(
                reason: "--name: use up to 253 letters, digits, dots, underscores and hyphens")
        }
        guard application.hosts.count <= Self.maxHosts else {
            throw TrustRefusal.badRequest(
                reason: "a machine can have at most \(Self.maxHosts) addresses and host names")
        }
        return application
    }

    private func isRevoked(_ id: String, isSerializable: Bool) async throws -> Bool {
        if trust.revocations[id] != nil { return true }
        var options = GetOptions()
        options.isSerializable = isSerializable
        return try await store.get(.key(TrustKeys.revoked + id), options: options).first != nil
    }

    private func admission(
        of record: MachineRecord, _ request: Signed<Application>, _ keyring: Keyring, _ stage: Stage, secret: SecretKey?
    ) throws -> Signed<Admission> {
        let admission = try Admission(of: record, answering: request.digest, by: keyring, stage: stage, at: now())
        return try Signed(admission, by: keyring.authority.key, secret: secret)
    }
}
