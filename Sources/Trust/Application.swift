import Certificates
import Digests
import Foundation

// A machine without a valid certificate cannot verify a server, and its clock may be wrong. So `Join` and `Renew` do not rely
// on TLS: the machine signs the request, the authority signs the answer, and the keyring is sealed for the machine's key.

/// A value with its author's signature, and with a proof that the author knows a join URL's secret.
package struct Signed<Value: Codable & Sendable>: Sendable, Codable {
    private let payload: Data
    private let signature: Data
    private let proof: Data?

    /// Keeps the signature or proof of one kind of value from passing for another kind's.
    private static var purpose: String {
        if Value.self == RecordedLabels.self { return "labels" }
        return Value.self == Application.self ? "application" : "admission"
    }

    package init(_ value: Value, by key: PrivateKey, secret: SecretKey?) throws {
        let bytes = try TrustJSON.bytes(of: value)
        payload = Data(bytes)
        signature = Data(try key.signature(of: bytes, for: Self.purpose))
        proof = secret.map { Data($0.proof(of: bytes, for: Self.purpose)) }
    }

    /// The value, before anything is verified.
    package var claim: Value? { try? TrustJSON.value(from: Array(payload)) }
    package var digest: Data { Data(Digest.sha256(Array(payload))) }

    package func isSigned(by key: PublicKey) -> Bool {
        key.accepts(Array(signature), of: Array(payload), for: Self.purpose)
    }

    package func isProved(by secret: SecretKey) -> Bool {
        proof.map { secret.accepts(Array($0), of: Array(payload), for: Self.purpose) } ?? false
    }
}

/// A machine's request for a certificate.
package struct Application: Sendable, Codable {
    package let name: String
    package let key: PublicKey
    package let hosts: [String]
    /// To join: the id of the URL's secret.
    package let ticket: String?
    /// To renew: the last certificate, which may have expired, and the keyring's version that came with it.
    package let certificate: Certificate?
    package let version: Int?
    /// Keeps an old answer from passing for this request's.
    let nonce: String
    /// To renew: the labels that came with the last certificate.
    package var labelsProof: Signed<RecordedLabels>?
}

/// The labels that the authority has recorded for a key. The machine keeps them signed, because a restore may lose its record.
package struct RecordedLabels: Sendable, Codable {
    package let key: PublicKey
    package let labels: [String: String]
}

package struct JoinCall: TrustCall {
    package typealias Answer = Signed<Admission>
    package static var method: TrustMethod { .join }
    package let application: Signed<Application>
}

package struct RenewCall: TrustCall {
    package typealias Answer = Signed<Admission>
    package static var method: TrustMethod { .renew }
    package let application: Signed<Application>
}

/// The authority's answer to an ``Application``.
package struct Admission: Sendable, Codable {
    /// The digest of the application.
    let request: Data
    package let certificate: Certificate
    /// The trusted authorities. The first has signed the certificate and this answer.
    package let trusted: [Certificate]
    let successions: [Succession]
    package let labels: [String: String]
    package let labelsProof: Signed<RecordedLabels>
    package let version: Int
    package let stage: Stage
    /// For a voter: the keyring.
    let keyring: Envelope?
    /// The voter's clock.
    package let time: Date

    package init(
        of record: MachineRecord, answering request: Data, by keyring: Keyring, stage: Stage, at now: Date
    ) throws {
        self.request = request
        certificate = try keyring.authority.issue(
            for: record.publicKey, identity: .machine(record.machine), hosts: CertifiedHost.list(record.hosts),
            lifetime: Lifetimes.machine, at: now)
        trusted = keyring.trusted
        successions = keyring.successions
        labels = record.labels
        labelsProof = try Signed(
            RecordedLabels(key: record.publicKey, labels: record.labels), by: keyring.authority.key, secret: nil)
        version = keyring.version
        self.stage = stage
        self.keyring = record.machine.role == .voter ? try record.publicKey.seal(TrustJSON.bytes(of: keyring)) : nil
        time = now
    }
}

extension Signed<Admission> {
    /// Returns the admission if it answers this application, and comes from the right cluster.
    ///
    /// - Parameters:
    ///   - anchors: fingerprints of the cluster's authorities, now or earlier; nil if only the secret is known.
    ///   - secret: the join URL's; nil for a renewal.
    func verified(answering request: Signed<Application>, anchors: Set<String>?, secret: SecretKey?) throws -> Admission
    {
        guard let admission = claim, admission.request == request.digest,
            let signer = admission.trusted.first?.publicKey,
            isSigned(by: signer), admission.certificate.isSigned(by: signer),
            admission.certificate.publicKey == request.claim?.key, anchors != nil || secret != nil,
            secret.map(isProved) ?? true,
            anchors.map({ Succession.successors(of: $0, by: admission.successions).contains(signer.id) }) ?? true
        else { throw TrustRefusal.wrongCluster }
        return admission
    }
}
