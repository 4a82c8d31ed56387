import Certificates
import Foundation
import Trust

/// The key, the token and the certificate of one assignment. All of its runs share them, so a restart needs no store.
struct InstanceIdentity: Codable, Sendable {
    /// The assignment's token.
    let assignment: Int64
    /// The id of the machine. One that has joined again has another, and the old credentials are revoked.
    let machine: String
    /// It stays through renewals, so a program never reads a key and a certificate that do not match.
    let key: PrivateKey
    let token: String
    /// nil until a voter has answered.
    var certificate: Certificate?

    init(instance: String, assignment: Int64, trust: MachineTrust) throws {
        self.assignment = assignment
        machine = trust.machine.id
        key = try PrivateKey()
        token = try RunToken(instance: instance, assignment: assignment, on: trust.machine, key: trust.key).text
    }

    /// Whether the store accepts the certificate now.
    func isUsable(trusted: [Certificate], at now: Date) -> Bool {
        guard let certificate, certificate.validity.contains(now) else { return false }
        return trusted.contains { certificate.isSigned(by: $0.publicKey) }
    }

    /// Whether it is time for another certificate. The first of the trusted authorities is the one that signs.
    func isDue(trusted: [Certificate], at now: Date) -> Bool {
        guard let certificate, let signer = trusted.first else { return true }
        return certificate.isDue(at: now) || !certificate.isSigned(by: signer.publicKey)
    }
}
