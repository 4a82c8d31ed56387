import EtcdClient
import GulpdFlags
import MemberIdentity
import Proxy
import Trust

extension MemberConfiguration {
    /// Returns the TLS settings and the user of gulpd's own clients, from the `--store-` flags.
    ///
    /// Only an agent without a member also reads etcdctl's variables. Images of etcd set them for the people who enter the
    /// container, and a member must start whatever they say.
    package func clientAccess() throws(ConfigurationError) -> EtcdAccess {
        var access: EtcdAccess
        do {
            access = try EtcdAccess(
                flags: storeAccess.byFlag, spelling: { "--store-\($0.rawValue)" },
                environment: runsMember ? [:] : SystemText.environment)
        } catch { throw ConfigurationError(error.message) }
        if let trust, trust.stage >= .encrypted {
            access.tls = trust.clientTLS
            access.credentials = nil
        } else if runsMember, listenClientURLs.contains(where: \.scheme.isSecure) {
            access.tls = (access.tls ?? EtcdTLS()).completed(by: clientTLS, hasPassword: access.credentials != nil)
        }
        return access
    }

}
