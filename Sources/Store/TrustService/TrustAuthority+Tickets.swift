import Certificates
import EtcdClient
import Foundation
import HostPort
import Trust

/// Lists and changes the join URLs.
extension TrustAuthority {
    func tickets(_ call: TicketCall) async throws -> [TicketCall.Ticket] {
        let keys = try await current()
        let records: [TicketRecord]
        switch call {
        case .list:
            records = try await store.trustRecords(TicketRecord.self, in: .prefix(TrustKeys.tickets))
                .sorted { ($0.created, $0.terms.role.rawValue) < ($1.created, $1.terms.role.rawValue) }
        case .create(let terms):
            let record = TicketRecord(.random(), terms: terms, created: now(), keyring: keys.keyring)
            try await store.put(TrustKeys.tickets + record.id, TrustJSON.bytes(of: record))
            records = [record]
        case .rotate(let id, let expires):
            records = try await replaceTicket(id) { old in
                var terms = old.terms
                terms.expires = expires
                return [TicketRecord(.random(), terms: terms, created: now(), keyring: keys.keyring)]
            }
        case .expire(let id, let time):
            records = try await replaceTicket(id) { old in
                var record = old
                record.terms.expires = time
                return [record]
            }
        case .delete(let id): records = try await replaceTicket(id) { _ in [] }
        }
        let base = try await base(of: keys.state)
        return records.compactMap { record in
            guard let secret = record.secret(by: keys.keyring) else { return nil }
            let url = JoinURL(base: base, role: record.terms.role, secret: secret, anchor: .pin(keys.state.authority))
            return TicketCall.Ticket(record, url: url)
        }
    }

    /// The secret is derived from the machine's name. So a repeated call finds the ticket without a search, and a ticket
    /// that a restore has lost comes back with the secret that the machine has already.
    func machineTicket(_ call: MachineTicketCall) async throws -> [TicketCall.Ticket] {
        switch call {
        case .issue(let name, let role, let labels, let lifetime):
            guard (1...MachineTicketCall.longestLifetime).contains(lifetime) else {
                throw TrustRefusal.badRequest(reason: "a machine's join URL lasts from a second to a week")
            }
            var terms = TicketTerms(role: role, labels: labels, expires: now() + lifetime, isForOneUse: true)
            terms.machine = name
            return [try await untilCommitted { try await issueTicket(to: name, terms) }]
        case .delete(let name):
            for secret in try await current().keyring.ticketSecrets(of: name) {
                try await store.delete(.key(TrustKeys.tickets + secret.id))
            }
            return []
        }
    }

    private func issueTicket(to name: String, _ terms: TicketTerms) async throws -> TicketCall.Ticket? {
        let keys = try await current()
        var stored: KeyValue?
        for secret in keys.keyring.ticketSecrets(of: name) where stored == nil {
            stored = try await store.get(.key(TrustKeys.tickets + secret.id)).first
        }
        let fresh = keys.keyring.sealingKey.ticketSecret(of: name)
        var record =
            try stored?.trustRecord(TicketRecord.self)
            ?? TicketRecord(fresh, terms: terms, created: now(), keyring: keys.keyring)
        let key = TrustKeys.tickets + record.id
        guard let secret = record.secret(by: keys.keyring) else { throw TrustRefusal.unreadableRecord(key: key) }
        if record.usedBy == nil {
            record.terms = terms
            let isUnchanged = keys.isUnchanged + [.modRevision(.key(key), .equal, stored?.modRevision ?? 0)]
            guard try await store.commit(.if(isUnchanged).then(.put(key, record: record))).succeeded else { return nil }
        }
        // The machine is about to boot, so it needs no discovery service to find the present voters.
        let url = JoinURL(
            base: try await baseOfVoters(), role: record.terms.role, secret: secret, anchor: .pin(keys.state.authority))
        return TicketCall.Ticket(record, url: url)
    }

    private func replaceTicket(_ id: String, by change: (TicketRecord) -> [TicketRecord]) async throws -> [TicketRecord]
    {
        let key = TrustKeys.tickets + id
        return try await untilCommitted {
            guard let stored = try await store.get(.key(key)).first else {
                throw TrustRefusal.badRequest(
                    reason: "no join URL has the id \(id); `gulpctl join-url` lists them")
            }
            let records = change(try stored.trustRecord())
            var writes = try records.map { try Transaction.Operation.put(TrustKeys.tickets + $0.id, record: $0) }
            if !records.contains(where: { $0.id == id }) { writes.append(.delete(.key(key))) }
            let replacement = Transaction.if(.modRevision(.key(key), .equal, stored.modRevision)).then(writes)
            return try await store.commit(replacement).succeeded ? records : nil
        }
    }

    private func base(of state: TrustState) async throws -> JoinURL.Base {
        if let url = state.discoveryURL { return .discovery(url) }
        return try await baseOfVoters()
    }

    private func baseOfVoters() async throws -> JoinURL.Base {
        let endpoints = try await store.members().filter { !$0.isLearner }.flatMap(\.clientURLs)
            .compactMap { try? EtcdEndpoint($0) }.filter { $0.socketPath == nil }
        return .members(endpoints.map { HostAndPort(host: $0.host, port: $0.port).description })
    }
}

extension Keyring {
    /// The secrets that a machine's ticket may have, because the sealing key may have been rotated since it was made.
    fileprivate func ticketSecrets(of machine: String) -> [SecretKey] {
        sealingKeys.reversed().map { $0.ticketSecret(of: machine) }
    }
}

extension SecretKey {
    fileprivate func ticketSecret(of machine: String) -> SecretKey {
        derived(for: "tickets of machines").derived(for: "machine " + machine)
    }
}
