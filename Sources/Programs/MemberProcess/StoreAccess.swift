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
        do {
            return try EtcdAccess(
                flags: flags, spelling: { "--store-\($0.rawValue)" },
                environment: runsMember ? [:] : SystemText.environment)
        } catch { throw ConfigurationError(error.message) }
    }
}
