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
        let endpoints = try await store.members().filter { !$0.isLearner }.flatMap(\.clientURLs)
            .compactMap { try? EtcdEndpoint($0) }.filter { $0.socketPath == nil }
        return .members(endpoints.map { HostAndPort(host: $0.host, port: $0.port).description })
    }
}
