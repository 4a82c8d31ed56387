import ACME
import Certificates
import EtcdClient
import Foundation
import IngressModel
import IngressPlanning
import LaunchModel

/// Makes the keys that one plan needs, and the transaction that stores them with its records.
struct PlanWriter {
    private static let lifetime: TimeInterval = 90 * 86_400

    private let state: HostState
    /// The chains and keys that the store does not have yet, by their ids.
    private var issued: [String: IngressCertificate]
    private var authority: Authority?
    private var operations: [Transaction.Operation] = []
    /// Nil unless ACME is set up.
    private(set) var accountKey: PrivateKey?

    var thumbprint: String? { accountKey?.publicKey.thumbprint }

    init(_ state: HostState, issued: [String: IngressCertificate]) throws {
        self.state = state
        self.issued = issued
        guard state.settings != nil else { return }
        accountKey = storedKey(HostKeys.accountKey)
        guard accountKey == nil else { return }
        let key = try PrivateKey()
        accountKey = key
        operations.append(.put(HostKeys.accountKey, SecretText(key.pem).json))
    }

    private func storedKey(_ key: String) -> PrivateKey? {
        state.secrets[key].flatMap { try? PrivateKey(pem: SecretText(json: $0).text) }
    }

    /// Has the authority of routes issue a certificate. Returns nil for a name that no certificate can carry.
    mutating func sign(_ name: String) -> CertificateFacts? {
        guard let host = CertifiedHost(name) ?? CertifiedHost.wildcard(name), let key = try? PrivateKey(),
            let authority = try? presentAuthority(),
            let leaf = try? authority.issue(
                for: key.publicKey, identity: nil, hosts: [host], lifetime: Self.lifetime, at: Date())
        else { return nil }
        var facts = CertificateFacts(.authority, of: leaf)
        facts.origin = authority.key.publicKey.id
        issued[facts.id] = IngressCertificate(chain: leaf.pem, key: key.pem)
        return facts
    }

    /// Makes the authority when the first route needs it, and after a rotation.
    private mutating func presentAuthority() throws -> Authority {
        if let authority { return authority }
        let next: Authority
        if let record = state.authority, let key = storedKey(HostKeys.authorityKey),
            let certificate = try? Certificate(pem: record.certificate),
            let stored = try? Authority(certificate: certificate, key: key, at: certificate.validity.lowerBound)
        {
            next = stored
        } else {
            next = try Authority(named: "megam routes", at: Date())
            let record = RouteAuthority(id: next.key.publicKey.id, certificate: next.certificate.pem)
            operations.append(.put(HostKeys.authority, record.json))
            operations.append(.put(HostKeys.authorityKey, SecretText(next.key.pem).json))
        }
        authority = next
        return next
    }

    func transaction(for plan: CertificatePlan) -> Transaction {
        var operations = operations
        if let account = plan.account { operations.append(.put(HostKeys.account, account.json)) }
        if plan.dropsAccountKey { operations.append(.delete(.key(HostKeys.accountKey))) }
        for (host, record) in plan.hosts {
            let key = HostKeys.name(host)
            operations.append(record.map { .put(key, $0.json) } ?? .delete(.key(key)))
            for (source, facts) in [(CertificateFacts.Source.acme, record?.acme), (.authority, record?.authority)] {
                let secret = HostKeys.issuedKey(host, by: source)
                if let fresh = facts.flatMap({ issued[$0.id] }) { operations.append(.put(secret, fresh.json)) }
                if facts == nil, state.secrets[secret] != nil { operations.append(.delete(.key(secret))) }
            }
        }
        let read = [HostKeys.acme, HostKeys.account, HostKeys.authority] + plan.hosts.keys.map(HostKeys.name)
        return Transaction.if(read.map { .modRevision(.key($0), .equal, state.revision(of: $0)) }).then(operations)
    }
}
