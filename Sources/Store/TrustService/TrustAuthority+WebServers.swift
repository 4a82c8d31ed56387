import Certificates
import Trust

/// Issues the gateway's certificate for HTTPS.
extension TrustAuthority {
    func issue(toWebServer call: WebCertificateCall) async throws -> Issued {
        guard (1...64).contains(call.hosts.count), call.hosts.allSatisfy({ CertifiedHost($0) != nil }),
            call.key.isOrdinary
        else {
            throw TrustRefusal.badRequest(
                reason: "a web server's certificate has 1 to 64 host names or IP addresses, and its key is on P-256")
        }
        // This takes over a keyring that is newer than this member's.
        _ = try await current(isSerializable: true)
        return try trust.issue(to: nil, key: call.key, hosts: call.hosts, at: now())
    }
}
