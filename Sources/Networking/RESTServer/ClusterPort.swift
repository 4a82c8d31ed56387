import Certificates
import REST
import TLS

/// The TLS of a port within a secure cluster, and the rule for its callers.
package struct ClusterPort: Sendable {
    let tls: TLSServerSettings
    let admits: @Sendable (Identity?, _ path: String) -> Bool

    /// - Parameter admits: gets the identity in the caller's certificate, before any route sees the request.
    package init(tls: TLSServerSettings, admits: @escaping @Sendable (Identity?, _ path: String) -> Bool) {
        self.tls = tls
        self.admits = admits
    }

    static var refusal: Reply {
        Reply(Problem.forbidden("the cluster is secure; show a certificate from `gulpctl credentials new`"))
    }
}
