import Certificates
import EtcdClient
import Foundation

/// The ways in which a machine gets its certificate.
extension MachineTrust {
    /// Makes this machine a voter with this keyring, and issues its certificate locally. This is for the first founder, and
    /// for a machine that restores a backup.
    package static func found(
        in directory: TrustDirectory, name: String, hosts: [String], keyring: Keyring, founding: Founding?,
        stage: Stage = .secure, at now: Date = Date()
    ) throws -> MachineTrust {
        let key = try directory.key().publicKey
        let machine = Machine(role: .voter, name: name, id: key.id)
        let certificate = try keyring.authority.issue(
            for: key, identity: .machine(machine), hosts: CertifiedHost.list(hosts), lifetime: Lifetimes.machine,
            at: now)
        let membership = Membership(
            machine: machine, certificate: certificate, trusted: keyring.trusted, labels: [:], version: keyring.version,
            stage: stage, keyring: keyring, founding: founding)
        return try MachineTrust(directory, membership)
    }

    /// Asks the cluster to admit this machine.
    ///
    /// - Parameter store: a client that need neither verify its server nor show a certificate.
    /// - Returns: also the voter's time.
    package static func join(
        in directory: TrustDirectory, name: String, hosts: [String], by url: JoinURL, at store: EtcdClient
    ) async throws -> (trust: MachineTrust, time: Date) {
        let key = try directory.key()
        let application = Application(
            name: name, key: key.publicKey, hosts: hosts, ticket: url.secret.id, certificate: nil, version: nil,
            nonce: SecretKey.random().id)
        let request = try Signed(application, by: key, secret: url.secret)
        let anchors: Set<String>? = if case .pin(let pin) = url.anchor { [pin] } else { nil }
        let admission = try await store.ask(JoinCall(application: request))
            .verified(answering: request, anchors: anchors, secret: url.secret)
        return (try MachineTrust(directory, Membership(admission, key: key)), admission.time)
    }

    /// Renews the certificate by proving the machine's key, and brings the machine's record up to date. It also takes over
    /// the cluster's authorities and stage, and on a voter the keyring.
    ///
    /// - Parameter store: a client that need neither verify its server nor show a certificate.
    /// - Returns: the voter's time.
    @discardableResult
    package func renew(hosts: [String], at store: EtcdClient) async throws -> Date {
        let before = membership.version
        let time = try await renewOnce(hosts: hosts, at: store)
        // The second request confirms that the new authorities are in this machine's files.
        return membership.version == before ? time : try await renewOnce(hosts: hosts, at: store)
    }

    private func renewOnce(hosts: [String], at store: EtcdClient) async throws -> Date {
        let held = membership
        let application = Application(
            name: machine.name, key: key.publicKey, hosts: hosts, ticket: nil, certificate: held.certificate,
            version: held.version, nonce: SecretKey.random().id, labelsProof: held.labelsProof)
        let request = try Signed(application, by: key, secret: nil)
        let admission: Admission
        do {
            admission = try await store.ask(RenewCall(application: request))
                .verified(answering: request, anchors: Set(held.trusted.map(\.publicKey.id)), secret: nil)
        } catch TrustRefusal.revokedWithProof(let proof) {
            guard proof.revokes(key.publicKey, for: held.trusted) else { throw TrustRefusal.wrongCluster }
            try add([Revocation(id: machine.id, name: machine.name, role: machine.role, time: Date())])
            throw TrustRefusal.revoked
        }
        var renewed = try Membership(admission, key: key)
        guard renewed.machine == machine else { throw TrustRefusal.wrongCluster }
        try change { membership in
            // A voter that is behind must not bring a dropped authority back.
            guard renewed.version >= membership.version else { throw TrustRefusal.notReady }
            renewed.stage = max(renewed.stage, membership.stage)
            renewed.founding = membership.founding
            membership = renewed
        }
        return admission.time
    }

    /// Lets a voter sign its own next certificate, which needs no other machine. Does nothing on a worker.
    package func renewLocally(hosts: [String], at now: Date = Date()) throws {
        guard !isRevoked(.machine(machine)) else { throw TrustRefusal.revoked }
        guard machine.role == .voter else { return }
        try change { try $0.reissue(hosts: hosts, at: now) }
    }

    /// Takes over a newer keyring from the store. Returns false if it is newer, but does not open for this machine.
    @discardableResult
    package func adopt(_ sealed: SealedKeyring, at now: Date = Date()) throws -> Bool {
        guard let held = keyring else { return false }
        guard sealed.version > held.version else { return true }
        guard let newer = held.sealingKey(id: sealed.keyID).flatMap(sealed.open(with:)) ?? sealed.open(asVoter: key)
        else { return false }
        try change { membership in
            guard newer.version > membership.version else { return }
            membership.keyring = newer
            try membership.reissue(hosts: membership.certificate.hosts, at: now)
        }
        return true
    }

    /// Issues a certificate to a program on this voter, or to a web server if `program` is nil.
    package func issue(to program: Identity.Program?, key: PublicKey, hosts: [String], at now: Date = Date()) throws
        -> Issued
    {
        guard let keyring else { throw TrustRefusal.notPermitted }
        let certificate = try keyring.authority.issue(
            for: key, identity: program.map { .program($0, on: machine) }, hosts: CertifiedHost.list(hosts),
            lifetime: Lifetimes.machine, at: now)
        return Issued(certificate: certificate, trusted: keyring.trusted)
    }
}

extension MachineTrust.Membership {
    fileprivate init(_ admission: Admission, key: PrivateKey) throws {
        guard case .machine(let machine) = admission.certificate.identity else { throw TrustRefusal.wrongCluster }
        let keyring = try admission.keyring.flatMap(key.open).map { try TrustJSON.value(Keyring.self, from: $0) }
        guard (keyring != nil) == (machine.role == .voter) else { throw TrustRefusal.wrongCluster }
        self.init(
            machine: machine, certificate: admission.certificate, trusted: admission.trusted, labels: admission.labels,
            labelsProof: admission.labelsProof, version: admission.version, stage: admission.stage, keyring: keyring,
            founding: nil)
    }

    fileprivate mutating func reissue(hosts: [String], at now: Date) throws {
        guard let keyring else { return }
        certificate = try keyring.authority.issue(
            for: certificate.publicKey, identity: .machine(machine), hosts: CertifiedHost.list(hosts),
            lifetime: Lifetimes.machine,
            at: now)
        trusted = keyring.trusted
        version = keyring.version
    }
}
