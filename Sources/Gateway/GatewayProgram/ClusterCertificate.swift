import Certificates
import Controllers
import EtcdClient
import Foundation
import Logging
import Trust
import Waiting

/// The gateway's certificate for HTTPS from the cluster's authority, in a file that the server reads again when it changes.
struct ClusterCertificate: Sendable {
    private static let checkInterval = Duration.seconds(5)

    private let hosts: [String]
    private let store: EtcdClient
    private let logger: Logger
    let folder: KeyFolder

    init(hosts: [String], store: EtcdClient, logger: Logger) throws {
        self.hosts = hosts
        self.store = store
        self.logger = logger
        folder = try KeyFolder(for: "--cluster-certificate")
    }

    /// Asks until the store answers.
    func waitForFirst() async throws -> Issued {
        var hasWarned = false
        return try await pollForValue(every: .seconds(1)) {
            do {
                return try await renew()
            } catch let refusal as TrustRefusal where !refusal.isTransient {
                throw Failure(description: "--cluster-certificate: \(refusal)")
            } catch  where error is EtcdError || error is TrustRefusal {
                if !hasWarned {
                    logger.warning("waiting for a certificate for HTTPS", metadata: ["reason": "\(error)"])
                }
                hasWarned = true
            }
            return nil
        }
    }

    /// Renews the certificate when it is due or another authority signs, until the task is cancelled.
    func keepRenewing(_ first: Issued, on controllers: ControllerBoard) async {
        var held = first
        await controllers.loop(.gatewayCertificate).run(first: .after(Self.checkInterval)) {
            let signer = (try? await store.trustState(isSerializable: true))?.authority
            let hasOtherSigner = signer != nil && signer != held.trusted.first?.publicKey.id
            if hasOtherSigner || held.certificate.isDue(at: Date()) { held = try await renew() }
            return .after(Self.checkInterval)
        }
    }

    private func renew() async throws -> Issued {
        let key = try PrivateKey()
        let issued = try await store.ask(WebCertificateCall(hosts: hosts, key: key.publicKey))
        try folder.write(issued.certificate.pem + key.pem, to: folder.keyPairFile)
        return issued
    }
}
