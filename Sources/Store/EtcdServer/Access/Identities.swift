import Certificates
import Replica
import TLS
import Trust

/// Finds the identity behind a request to a member of a secure cluster. Each event loop has one of its own.
///
/// A certificate or a token is parsed and verified once. After that it costs a table lookup.
final class Identities {
    /// A verified identity.
    final class Holder {
        let identity: Identity
        /// The caller that this identity acts as, unless it is revoked.
        fileprivate let caller: Caller
        fileprivate var isRevoked = false
        /// The ``Identities/epoch`` at which `isRevoked` was found.
        fileprivate var checkedAt = -1

        fileprivate init(_ identity: Identity) {
            self.identity = identity
            caller = Caller(identity)
        }

        /// The machine, if this is a gulpd itself.
        fileprivate var gulpd: Machine? { if case .machine(let machine) = identity { machine } else { nil } }
    }

    /// The author of a request.
    enum Author {
        case holder(Holder, Caller)
        /// It has no identity, or one that does not count.
        case other(Caller)
        /// It has shown no identity. A token of etcd's or a common name may stand for a user.
        case unknown
    }

    /// The connection of a request.
    enum Connection {
        case ownProcess
        /// - Parameter isLent: whether a request without a token acts as the certificate's holder.
        case client(TLSIdentity?, isLent: Bool)
    }

    /// Whether callers without an identity or a login are refused.
    private(set) var isClosed: Bool

    private let trust: MachineTrust
    private let ownMachine: Holder
    private var generation: Int
    private var roster = Roster()
    /// Grows when revocations may have changed.
    private var epoch = 0
    /// The verified certificates, by the address of their object. An entry retains that object, so that no other certificate
    /// can be allocated at the same address.
    private var certificates: [ObjectIdentifier: (certificate: TLSIdentity, holder: Holder)] = [:]
    /// The verified tokens, by the hash of their text.
    private var tokens: [Int: (text: [UInt8], holder: Holder)] = [:]
    private var tokenBytes = 0

    /// Past these limits a table starts over.
    private static let mostCertificates = 16_384
    private static let mostTokenBytes = 4 << 20
    private static let bearer = Array("Bearer ".utf8)
    private static let delegation = Array(Identity.delegationPrefix.utf8)
    private static let runToken = Array(RunToken.prefix.utf8)

    init(_ trust: MachineTrust) {
        self.trust = trust
        ownMachine = Holder(.machine(trust.machine))
        generation = trust.generation
        isClosed = trust.stage >= .closed
    }

    /// Takes over the machine's stage and revocations. Returns whether they may have changed.
    func refresh() -> Bool {
        let newest = trust.generation
        guard newest != generation else { return false }
        generation = newest
        isClosed = trust.stage >= .closed
        epoch += 1
        return true
    }

    func adopt(_ roster: Roster) {
        self.roster = roster
        epoch += 1
    }

    /// Returns a token without the scheme that HTTP clients put before it.
    static func bare(_ token: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        token.starts(with: bearer) ? UnsafeRawBufferPointer(rebasing: token[bearer.count...]) : token
    }

    /// - Parameter token: a bare token, or nil if the request has none.
    func author(on connection: Connection, token: UnsafeRawBufferPointer?) -> Author {
        let carrier: Holder?
        switch connection {
        case .ownProcess:
            // A revoked member must still be able to stop its runs and to leave.
            if token == nil { return .holder(ownMachine, .member) }
            carrier = ownMachine
        case .client(let certificate, let isLent):
            carrier = certificate.flatMap(holder)
            if let carrier, isRevoked(carrier) { return .other(.nobody) }
            if token == nil, let carrier { return isLent ? .holder(carrier, carrier.caller) : .other(.anonymous) }
        }
        guard let token else { return .unknown }
        let gulpd = carrier?.gulpd
        if token.starts(with: Self.delegation) { return author(delegatedBy: gulpd, token) }
        if token.starts(with: Self.runToken) { return author(ofRunToken: token, carriedBy: gulpd) }
        // A closed cluster refuses a login token that arrives through a worker's proxy, because that worker could copy the
        // token and act as its user.
        return isClosed && gulpd?.role == .worker ? .other(.unverified) : .unknown
    }

    private func author(delegatedBy proxy: Machine?, _ token: UnsafeRawBufferPointer) -> Author {
        guard let proxy else { return .other(.unverified) }
        let uri = token.dropFirst(Self.delegation.count)
        if uri.isEmpty { return .other(.anonymous) }
        let holder = known(token) ?? Identity(uri: String(decoding: uri, as: UTF8.self)).map { remember($0, token) }
        return holder.map { author($0, carriedBy: proxy) } ?? .other(.unverified)
    }

    private func author(ofRunToken text: UnsafeRawBufferPointer, carriedBy gulpd: Machine?) -> Author {
        if let holder = known(text) { return author(holder, carriedBy: gulpd) }
        guard let token = RunToken(text: String(decoding: text, as: UTF8.self)), let machine = token.identity.machine,
            let key = key(of: machine), token.isSigned(by: key)
        else { return .other(.unverified) }
        return author(remember(token.identity, text), carriedBy: gulpd)
    }

    private func author(_ holder: Holder, carriedBy gulpd: Machine?) -> Author {
        if let gulpd, gulpd.role == .worker, holder.identity.machine != gulpd { return .other(.unverified) }
        return isRevoked(holder) ? .other(.nobody) : .holder(holder, holder.caller)
    }

    /// Returns the public key that verifies a machine's tokens. The machine's record must match in the role too, because the
    /// signer of a token can write any role into it.
    private func key(of machine: Machine) -> PublicKey? {
        if machine == trust.machine { return trust.key.publicKey }
        guard let bytes = roster.record(ofMachine: AuthName(machine.name), keyID: AuthName(machine.id)),
            let record = try? TrustJSON.value(MachineRecord.self, from: bytes), record.machine == machine
        else { return nil }
        return record.publicKey
    }

    /// The machine's own list counts too, because a restored store may have lost a revocation.
    private func isRevoked(_ holder: Holder) -> Bool {
        if holder.checkedAt != epoch {
            holder.checkedAt = epoch
            holder.isRevoked =
                trust.isRevoked(holder.identity) || roster.isRevoked(AuthName(holder.identity.revocationID))
        }
        return holder.isRevoked
    }

    // MARK: The tables

    private func holder(of certificate: TLSIdentity) -> Holder? {
        if let known = certificates[ObjectIdentifier(certificate)] { return known.holder }
        guard let identity = certificate.holder else { return nil }
        if certificates.count >= Self.mostCertificates { certificates.removeAll() }
        let holder = Holder(identity)
        certificates[ObjectIdentifier(certificate)] = (certificate, holder)
        return holder
    }

    private func known(_ token: UnsafeRawBufferPointer) -> Holder? {
        guard let entry = tokens[Self.hash(token)], entry.text.elementsEqual(token) else { return nil }
        return entry.holder
    }

    private func remember(_ identity: Identity, _ token: UnsafeRawBufferPointer) -> Holder {
        if tokenBytes >= Self.mostTokenBytes {
            tokens.removeAll()
            tokenBytes = 0
        }
        let holder = Holder(identity)
        tokens[Self.hash(token)] = (Array(token), holder)
        // An entry takes about a kibibyte beside its text.
        tokenBytes += token.count + 1024
        return holder
    }

    private static func hash(_ token: UnsafeRawBufferPointer) -> Int {
        var hasher = Hasher()
        hasher.combine(bytes: token)
        return hasher.finalize()
    }
}

extension Caller {
    /// The holder of a revoked identity. It has no rights.
    static let nobody = Caller.confined(prefix: [])

    init(_ identity: Identity) {
        func principal(_ role: Principal.Role, _ name: String, instance: String = "", assignment: Int64 = 0) -> Caller {
            .principal(
                Principal(
                    role, name: AuthName(name), keyID: AuthName(identity.revocationID), instance: AuthName(instance),
                    assignment: assignment))
        }
        self =
            switch identity {
            case .machine(let machine): machine.role == .voter ? .member : principal(.worker, machine.name)
            case .program(.admin, _): .member
            case .program(.engine, let machine): principal(.engine, machine.name)
            case .program(.gateway, let machine): principal(.gateway, machine.name)
            case .program(.analytics, let machine): principal(.analytics, machine.name)
            case .component(let instance, let assignment, let machine):
                principal(
                    machine.role == .voter ? .componentOnVoter : .componentOnWorker, machine.name, instance: instance,
                    assignment: assignment)
            case .person(let name, _): principal(.person, name)
            }
    }

    var principal: Principal? { if case .principal(let principal) = self { principal } else { nil } }
}
