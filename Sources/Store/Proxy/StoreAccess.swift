import EtcdClient
import GulpdFlags

// A proxy and gulpd's other own clients read the same flags, and fall back on the same files of the member.

extension StoreAccessSettings {
    /// The given values, as ``EtcdAccess`` takes them.
    package var byFlag: [EtcdAccess.Flag: String] {
        var flags: [EtcdAccess.Flag: String] = [:]
        for flag in EtcdAccess.Flag.allCases { flags[flag] = values[flag.rawValue] }
        return flags
    }
}

extension EtcdTLS {
    /// The members of a cluster share their authority, so a machine's files as a server also serve it as a client.
    /// - Parameter member: the machine's client side, which fills in what these settings leave out.
    package func completed(by member: TransportSecurity, hasPassword: Bool) -> EtcdTLS {
        var tls = self
        tls.authoritiesFile = authoritiesFile ?? member.authoritiesFile
        if certificateFile == nil, let own = member.clientKeyPair ?? member.keyPair {
            tls.certificateFile = own.certificateFile
            tls.keyFile = own.keyFile
        }
        // Nobody can verify the certificates of --auto-tls. A password goes to such a server only if a person says so.
        if member.isAutomatic, tls.authoritiesFile == nil, !hasPassword { tls.verifiesServer = false }
        return tls
    }
}
