import Certificates
import EtcdAPI
import EtcdClient
import Foundation
import Retry
import Waiting

/// The methods of the service `gulp.Trust` on a member's client port. Their messages are JSON in a `BytesValue`.
package enum TrustMethod: String, Sendable, CaseIterable {
    case join = "Join"
    case renew = "Renew"
    case componentCertificate = "ComponentCertificate"
    case personCertificate = "PersonCertificate"
    case webCertificate = "WebCertificate"
    case tickets = "Tickets"
    case revoke = "Revoke"
    case changeKeys = "ChangeKeys"
    case exportKeys = "ExportKeys"
    /// Its request is ``ScopeKeysCall``.
    case scopeKeys = "ScopeKeys"
    case isRoot = "IsRoot"
    case machineTicket = "MachineTicket"

    package var path: String { "/gulp.Trust/" + rawValue }

    /// Whether callers need no identity, because the request itself carries the proof.
    package var isOpen: Bool { self == .join || self == .renew }

    /// Whether a second call after a lost answer does no harm.
    var isRepeatable: Bool { self != .tickets && self != .changeKeys }
}

/// A request to the service, which names its method and the type of its answer.
package protocol TrustCall: Codable, Sendable {
    associatedtype Answer: Codable, Sendable
    static var method: TrustMethod { get }
}

/// The message that answers a call.
package enum TrustOutcome<Answer: Codable & Sendable>: Codable, Sendable {
    case answer(Answer)
    case refusal(TrustRefusal)
}

extension EtcdClient {
    /// Asks a voter. It needs no leader unless the call writes.
    ///
    /// A new cluster serves clients before its authority is ready, so the call waits for that within its time. Open calls do not:
    /// a voter also refuses them to shed load, and their callers turn to another voter.
    ///
    /// - Throws: ``TrustRefusal`` or ``EtcdError``.
    package func ask<Call: TrustCall>(_ call: Call, timeout: Duration? = nil) async throws -> Call.Answer {
        let deadline = ContinuousClock.now + (timeout ?? requestTimeout)
        // The last attempt needs time too, or a timeout would hide the reason.
        let lastStart = deadline - min(.milliseconds(500), (deadline - .now) / 4)
        return try await BackOff(first: .milliseconds(50), longest: .milliseconds(500)).retry(until: lastStart) {
            try await askOnce(call, timeout: deadline - .now)
        } while: { error, _ in
            (error as? TrustRefusal)?.isTransient == true && !Call.method.isOpen
        }
    }

    private func askOnce<Call: TrustCall>(_ call: Call, timeout: Duration) async throws -> Call.Answer {
        let method = EtcdMethod<Google_Protobuf_BytesValue, Google_Protobuf_BytesValue>(
            path: Call.method.path, isRepeatable: Call.method.isRepeatable)
        let request = Google_Protobuf_BytesValue(Data(try TrustJSON.bytes(of: call)))
        let response: Google_Protobuf_BytesValue
        do {
            response = try await self.call(method, request, timeout: timeout, needsLeader: false)
        } catch let error as EtcdError where error.code == .unimplemented {
            throw TrustRefusal.notSecure
        }
        switch try? TrustJSON.value(TrustOutcome<Call.Answer>.self, from: Array(response.value)) {
        case .answer(let answer): return answer
        case .refusal(let refusal): throw refusal
        case nil: throw EtcdError(.internal, "the answer to \(Call.method.path) cannot be read")
        }
    }
}

/// A certificate, and the authorities that its holder is to trust.
package struct Issued: Sendable, Codable {
    package let certificate: Certificate
    package let trusted: [Certificate]

    package init(certificate: Certificate, trusted: [Certificate]) {
        self.certificate = certificate
        self.trusted = trusted
    }
}

/// A machine asks for the certificate of an instance that is assigned to it.
package struct ComponentCertificateCall: TrustCall {
    package typealias Answer = Issued
    package static var method: TrustMethod { .componentCertificate }

    package let instance: String
    /// The assignment's `create_revision`.
    package let assignment: Int64
    package let key: PublicKey

    package init(instance: String, assignment: Int64, key: PublicKey) {
        self.instance = instance
        self.assignment = assignment
        self.key = key
    }
}

/// Root asks for the certificate of a user of etcd's tables.
package struct PersonCertificateCall: TrustCall {
    package typealias Answer = Issued
    package static var method: TrustMethod { .personCertificate }

    package let name: String
    package let key: PublicKey
    package let lifetimeSeconds: TimeInterval

    package init(name: String, key: PublicKey, lifetimeSeconds: TimeInterval = Lifetimes.person) {
        self.name = name
        self.key = key
        self.lifetimeSeconds = lifetimeSeconds
    }
}

/// The gateway or root asks for the certificate of a web server, which has no rights in the cluster.
package struct WebCertificateCall: TrustCall {
    package typealias Answer = Issued
    package static var method: TrustMethod { .webCertificate }

    package let hosts: [String]
    package let key: PublicKey

    package init(hosts: [String], key: PublicKey) {
        self.hosts = hosts
        self.key = key
    }
}

/// Root lists or changes the join URLs. The answer has all of them for `list`, and else the one that was made or changed.
package enum TicketCall: TrustCall {
    package struct Ticket: Sendable, Codable {
        package let id: String
        /// A ``JoinURL`` with its secret.
        package let url: String
        package let terms: TicketTerms
        package let created: Date
        package let isUsed: Bool

        package init(_ record: TicketRecord, url: JoinURL) {
            id = record.id
            self.url = url.text
            terms = record.terms
            created = record.created
            isUsed = record.usedBy != nil
        }
    }

    package typealias Answer = [Ticket]
    package static var method: TrustMethod { .tickets }

    /// The oldest is first.
    case list
    case create(TicketTerms)
    /// Replaces the secret, and keeps the role and the labels. The old URL admits nobody from then on.
    case rotate(id: String, expires: Date?)
    /// Lets the URL end at that time, or never.
    case expire(id: String, at: Date?)
    case delete(id: String)
}

/// Root or the engine manages the join URL of one machine. It admits only that name, and only once.
///
/// The call reaches no other URL, so the engine never learns the secrets of those that people have made.
package enum MachineTicketCall: TrustCall {
    /// The ticket, or nothing after a deletion.
    package typealias Answer = [TicketCall.Ticket]
    package static var method: TrustMethod { .machineTicket }
    package static let longestLifetime: TimeInterval = 7 * 86_400

    /// A second call returns the same secret, and begins the lifetime again unless the machine has joined.
    case issue(name: String, role: Machine.Role, labels: [String: String], lifetimeSeconds: TimeInterval)
    case delete(name: String)
}

/// Root, the engine or the gateway revokes a key. The answer is empty if there was nothing to revoke.
package enum RevokeCall: TrustCall {
    package typealias Answer = [Revocation]
    package static var method: TrustMethod { .revoke }

    case machine(name: String)
    /// All certificates of this user, or the one with this id. Only root may ask.
    case person(nameOrID: String)
}

/// Root changes the keyring. Machines follow within seconds, and confirm it in ``MachineRecord/version``.
///
/// The three steps of a rotation cause no downtime if every running machine has confirmed one before the next.
package enum ChangeKeysCall: TrustCall {
    package typealias Answer = TrustState
    package static var method: TrustMethod { .changeKeys }

    /// Nil makes a new authority.
    case announceAuthority(own: Authority?)
    case switchAuthority
    case dropFormerAuthority
    case rotateSealingKey
}

/// Root asks for all sealing keys, to keep them apart from the backups. The current one is last.
package struct ExportKeysCall: TrustCall {
    package typealias Answer = [SecretKey]
    package static var method: TrustMethod { .exportKeys }

    package init() {}
}
