import Certificates
import EtcdClient
import TLS

/// The settings with which a gulpd listens and dials. Its connections end when the other side is revoked.
extension MachineTrust {
    package var revokedKeys: RevokedKeys { RevokedKeys { [self] in isRevoked($0) } }

    /// For a client of the store in this gulpd. Unlike ``TrustDirectory/clientTLS``, it also refuses revoked voters.
    package var clientTLS: EtcdTLS {
        var tls = directory.clientTLS
        tls.revoked = revokedKeys
        return tls
    }

    /// For a port of clients. It asks for a certificate, and also serves callers that show none.
    package var clientPortSettings: TLSServerSettings {
        var settings = serverSettings(admitting: .anybody)
        settings.allowsAnonymousClients = true
        return settings
    }

    /// For a port that requires a certificate of one of these holders.
    package func serverSettings(admitting holders: IdentityRule.Holders) -> TLSServerSettings {
        var settings = TLSServerSettings(keyPair: keyPair)
        settings.authoritiesFile = directory.authoritiesFile
        settings.identityRule = IdentityRule(holders, revoked: revokedKeys)
        return settings
    }

    package func clientSettings(expecting holders: IdentityRule.Holders) -> TLSClientSettings {
        var settings = TLSClientSettings()
        settings.keyPair = keyPair
        settings.authoritiesFile = directory.authoritiesFile
        settings.identityRule = IdentityRule(holders, revoked: revokedKeys)
        return settings
    }

    private var keyPair: TLSKeyPair {
        TLSKeyPair(certificateFile: directory.certificateFile, keyFile: directory.keyFile)
    }
}
