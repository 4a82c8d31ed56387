import Certificates
import GRPC
import LaunchModel
import TLS
import Trust

/// Recognises the callers of the agent's ports in a secure cluster.
extension NodeContext {
    /// Returns the security of a port: plain in an open cluster, and else TLS with the machine's certificate.
    package func portSecurity(acceptsPlainBefore stage: Stage) throws -> RPCSecurity {
        guard let trust = configuration.trust else { return .plain }
        let server = try TLSServer(trust.clientPortSettings, logger: logger)
        return trust.stage < stage ? .both(server) : .tls(server)
    }

    /// Returns the caller's identity. A run token takes precedence over the certificate, and only this node's count.
    package func caller(certified holder: Identity?, token: String?) -> Identity? {
        guard let text = token?.trimmingPrefix("Bearer "), text.hasPrefix(RunToken.prefix) else { return holder }
        guard let key = configuration.trust?.key.publicKey, let token = RunToken(text: String(text)),
            token.isSigned(by: key)
        else { return nil }
        return token.identity
    }

    /// Returns the instance of a component's identity, for as long as a run of its assignment is on this node.
    package func runningInstance(of caller: Identity?) -> InstanceID? {
        guard case .component(let name, let assignment, let machine) = caller, machine == configuration.trust?.machine,
            let instance = InstanceID(name), openRuns[instance] == assignment
        else { return nil }
        return instance
    }
}
