import Certificates
import Foundation
import Trust

/// The certificate for the web UI's IP addresses. A voter signs its own, so the key never leaves the machine and a renewal
/// needs no store.
struct PageCertificate {
    private let trust: MachineTrust?
    private var held: (addresses: [String], authority: Certificate, leaf: Certificate, pem: String)?

    init(_ trust: MachineTrust?) { self.trust = trust }

    /// Returns the certificate and its key, and renews them when needed. Returns nil on a worker, or without addresses.
    mutating func pem(for addresses: [String]) -> String? {
        guard !addresses.isEmpty, let trust, let authority = trust.keyring?.authority.certificate else { return nil }
        if let held, held.addresses == addresses, held.authority == authority, !held.leaf.isDue(at: Date()) {
            return held.pem
        }
        // Addresses that no certificate can carry must not hold up the routes.
        guard let key = try? PrivateKey(), let issued = try? trust.issue(to: nil, key: key.publicKey, hosts: addresses)
        else { return nil }
        held = (addresses, authority, issued.certificate, issued.certificate.pem + key.pem)
        return held?.pem
    }
}
