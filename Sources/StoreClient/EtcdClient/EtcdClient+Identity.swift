import Certificates
import TLS

/// Lets a program use its credentials for the store also at the other ports of a secure cluster.
extension EtcdClient {
    package var tlsSettings: EtcdTLS? { options.tls }

    /// The identity in this client's certificate; nil in an open cluster, and for a user with a password.
    package var ownIdentity: Identity? { options.tls == nil ? nil : try? pool.dialler.tlsClient().ownIdentity }

    /// Whether a verified server of the store has shown the certificate of a secure cluster.
    package var hasMetSecureCluster: Bool { pool.dialler.hasMetSecureCluster }
}
