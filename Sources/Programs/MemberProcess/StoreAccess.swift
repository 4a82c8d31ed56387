import EtcdClient
import GulpdFlags
import MemberIdentity

extension MemberConfiguration {
    /// Returns the TLS settings and the user of gulpd's own clients, from the `--store-` flags.
    ///
    /// Only an agent without a member also reads etcdctl's variables. Images of etcd set them for the people who enter the
    /// container, and a member must start whatever they say.
    package func clientAccess() throws(ConfigurationError) -> EtcdAccess {
        var flags: [EtcdAccess.Flag: String] = [:]
        for flag in EtcdAccess.Flag.allCases { flags[flag] = storeAccess.values[flag.rawValue] }
        var access: EtcdAccess
        do {
            access = try EtcdAccess(
                flags: flags, spelling: { "--store-\($0.rawValue)" },
                environment: runsMember ? [:] : SystemText.environment)
        } catch { throw ConfigurationError(error.message) }
        if runsMember, listenClientURLs.contains(where: \.scheme.isSecure) { completeTLS(of: &access) }
        return access
    }

    /// The members of a cluster share their authority, so a machine's files as a server also serve it as a client.
    private func completeTLS(of access: inout EtcdAccess) {
        var tls = access.tls ?? EtcdTLS()
        tls.authoritiesFile = tls.authoritiesFile ?? clientTLS.authoritiesFile
        if tls.certificateFile == nil, let own = clientTLS.clientKeyPair ?? clientTLS.keyPair {
            tls.certificateFile = own.certificateFile
            tls.keyFile = own.keyFile
        }
        // Nobody can verify the certificates of --auto-tls. A password goes to such a server only if a person says so.
        if clientTLS.isAutomatic, tls.authoritiesFile == nil, access.credentials == nil { tls.verifiesServer = false }
        access.tls = tls
    }
}
