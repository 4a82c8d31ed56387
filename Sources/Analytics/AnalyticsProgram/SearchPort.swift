import Analytics
import Certificates
import EtcdClient
import RESTServer
import Trust

private struct WrongIdentity: Error, CustomStringConvertible {
    let description =
        "in a secure cluster the analytics must serve with its own certificate; run it on a machine that has joined as a "
        + "voter, without --cert and --key"
}

extension RESTServer.Configuration {
    /// The port for searches. In a secure cluster it speaks TLS with the certificate that `store` shows.
    init(_ settings: Settings, credentialsOf store: EtcdClient) throws {
        self.init(listen: settings.listen)
        allowedHosts = settings.allowedHosts
        guard let tls = store.ownPortSettings else { return }
        guard case .program(.analytics, _) = store.ownIdentity else { throw WrongIdentity() }
        clusterPort = ClusterPort(tls: tls, admits: AnalyticsAccess.admits)
    }
}
