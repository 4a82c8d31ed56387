import Certificates
import EtcdClient
import IngressModel
import LaunchModel
import Refusals

extension RouteStore {
    private static let mostOwnCertificates = 200

    package func certificates() async throws -> [CertificateSummary] {
        let state = try await store.inventory([.prefix(HostKeys.names), .prefix(HostKeys.own)]).hosts
        let served = state.hosts.filter { $1.served != nil }.sorted { $0.key < $1.key }
        var rows = served.map { CertificateSummary($0.key, $0.value) }
        let used = Set(served.map { "\($1.organisation) \($1.served?.name ?? "")" })
        for (organisation, own) in state.own.sorted(by: { $0.key < $1.key }) {
            for (name, facts) in own.sorted(by: { $0.key < $1.key }) where !used.contains("\(organisation) \(name)") {
                rows.append(CertificateSummary(organisation: organisation, certificate: facts))
            }
        }
        return rows.filter { maySee($0.organisation) }
    }

    package func addCertificate(_ upload: CertificateUpload) async throws -> CertificateSummary {
        let organisation = upload.organisation ?? Ownership.standard
        if organisation != PageGateway.owner { try Self.requireName(organisation, "organisation") }
        var checked = try CheckedUpload(upload, at: .now)
        let prefix = KeyRange.prefix(HostKeys.own("", of: organisation))
        let own = try await store.inventory([prefix]).hosts.own[organisation] ?? [:]
        guard own[checked.name] != nil || own.count < Self.mostOwnCertificates else {
            throw OperationError(
                .refused, "\(organisation) has \(own.count) certificates already; megam certificates rm removes one",
                cause: RefusalCause(.limitReached, .certificate, limit: Self.mostOwnCertificates))
        }
        let lost = (own[checked.name]?.hosts ?? []).filter { host in
            !CertificateFacts.names(covering: host).contains(where: checked.facts.hosts.contains)
        }
        // Two certificates may get the same name by default, and one must not delete the other unasked.
        guard lost.isEmpty || upload.name != nil else {
            throw OperationError(
                .refused,
                "the certificate \(checked.name) also covers \(lost.prefix(5).joined(separator: ", ")); "
                    + "give --name \(checked.name) to replace it, or another name to keep both",
                cause: RefusalCause(.nameTaken, .certificate, checked.name))
        }
        if organisation != PageGateway.owner { checked.warnings += try await workerWarnings(about: [checked.facts]) }
        let both = Transaction().then(
            .put(HostKeys.own(checked.name, of: organisation), checked.facts.json),
            .put(HostKeys.ownKey(checked.name, of: organisation), checked.certificate.json))
        _ = try await store.client.change(both, mayRepeat: true)
        checked.warnings += await sealingWarnings(about: "this private key")
        return CertificateSummary(organisation: organisation, certificate: checked.facts, warnings: checked.warnings)
    }

    package func removeCertificate(_ name: String, organisation: String?) async throws -> CertificateSummary {
        let organisation = organisation ?? Ownership.standard
        if organisation != PageGateway.owner { try Self.requireName(organisation, "organisation") }
        let own =
            try await store.inventory([.prefix(HostKeys.own("", of: organisation))]).hosts.own[organisation] ?? [:]
        guard let facts = own[name] else {
            throw OperationError.missing(
                "\(organisation) has added no certificate", name.shortened, as: .certificate, among: own.keys.sorted(),
                otherwise: "megam certificates lists them as own:NAME")
        }
        let keys = [HostKeys.own(name, of: organisation), HostKeys.ownKey(name, of: organisation)]
        _ = try await store.client.change(Transaction().then(keys.map { .delete(.key($0)) }), mayRepeat: true)
        return CertificateSummary(organisation: organisation, certificate: facts)
    }

    package func renew(_ host: String) async throws -> CertificateSummary {
        let record = try await change(host) { record in
            let isOrdered = record.problem?.kind == .certificateFailed || record.problem?.kind == .certificatePending
            guard let served = record.served, served.source != .own || isOrdered else {
                let why =
                    record.served == nil
                    ? "no route of \(host) has TLS"
                    : "\(host) has your own certificate; megam certificates add replaces it"
                throw OperationError(.refused, why, cause: RefusalCause(.conflict, .host, host))
            }
            var next = record
            next.isRenewalWanted = true
            next.attempts?.pausedUntil = nil
            return [.put(HostKeys.name(host), next.json)]
        }
        return CertificateSummary(host, record)
    }

    package func authority() async throws -> RouteAuthority {
        guard let authority = try await store.inventory([.key(HostKeys.authority)]).hosts.authority else {
            throw OperationError(
                .notFound,
                "there is no authority for routes yet; the engine makes it for the first route that needs it",
                cause: RefusalCause(.notFound, .certificate))
        }
        return authority
    }

    package func rotateAuthority() async throws -> RouteAuthority {
        let old = try await authority()
        _ = try await store.client.change(
            Transaction().then(.delete(.key(HostKeys.authority)), .delete(.key(HostKeys.authorityKey))))
        return old
    }

    static func requireName(_ name: String, _ field: String) throws(OperationError) {
        guard let complaint = Names.complaint(about: name) else { return }
        throw OperationError(.invalid, "\(field): \(complaint)", cause: RefusalCause(.invalid, .field, field))
    }
}

/// An upload whose key, names and dates are in order.
struct CheckedUpload {
    let name: String
    let facts: CertificateFacts
    let certificate: IngressCertificate
    var warnings: [String] = []

    init(_ upload: CertificateUpload, at now: Timestamp) throws(OperationError) {
        func refusal(_ text: String) -> OperationError {
            OperationError(.invalid, text, cause: RefusalCause(.invalid, .field, "pem"))
        }
        let credentials: ServerCredentials
        do { credentials = try ServerCredentials(pem: upload.pem) } catch { throw refusal(error.description) }
        var facts = CertificateFacts(.own, of: credentials.leaf)
        facts.hosts = facts.hosts.filter { host in
            RouteSpecification.complaint(aboutHost: host.hasPrefix("*.") ? String(host.dropFirst(2)) : host) == nil
        }
        guard let first = facts.hosts.first else { throw refusal("the certificate has no name that a route can have") }
        guard facts.notAfter > now else { throw refusal("the certificate expired at \(facts.notAfter); get a new one") }
        guard facts.notBefore <= now.adding(seconds: 300) else {
            throw refusal("the certificate is valid only from \(facts.notBefore); add it then, or check the clock")
        }
        let derived = first.replacing("*", with: "wildcard").replacing(".", with: "-").prefix(63)
        name = upload.name ?? String(derived.dropLast(derived.reversed().prefix { $0 == "-" }.count))
        try RouteStore.requireName(name, "name")
        facts.name = name
        self.facts = facts
        certificate = IngressCertificate(chain: credentials.chain, key: credentials.key.pem)
        if credentials.lacksIssuer {
            warnings.append("the certificate of its issuer is missing; if that is no root, add the full chain instead")
        }
        if credentials.strangers > 0 {
            warnings.append("certificates that are no part of its chain were left out: \(credentials.strangers)")
        }
        if facts.renewsAt <= now { warnings.append("it expires soon, at \(facts.notAfter)") }
        let issuers = credentials.intermediates.map { CertificateFacts(.own, of: $0).notAfter }
        if let end = issuers.min(), end < facts.notAfter {
            warnings.append("the certificate of an issuer is valid only until \(end)")
        }
    }
}

extension CertificateSummary {
    fileprivate init(_ host: String, _ record: HostRecord) {
        self.init(host: host, organisation: record.organisation, certificate: record.served)
        renewsAt = record.served?.source == .own ? nil : record.served?.renewsAt
        problem = record.problem
        message = record.problem?.sentence
    }
}
