import HostPort
import REST

/// The rules of a port that only a cluster's ingress nodes may call. They show a certificate, so their headers are trusted.
package struct IngressPort: Sendable {
    let authorityFile: String
    private let nameForLinks: @Sendable () -> String?
    /// Returns the IP addresses of the servers that have a gateway, so that a client can turn to another.
    package var gatewayAddresses: @Sendable () -> [String] = { [] }

    /// - Parameter nameForLinks: returns the host that other people should use; nil for the one in the request.
    package init(authorityFile: String, nameForLinks: @escaping @Sendable () -> String?) {
        self.authorityFile = authorityFile
        self.nameForLinks = nameForLinks
    }

    /// Adds the header that `GatewayRoster` reads.
    func amend(_ headers: inout [String: String], of reply: Reply, to head: CallHead) {
        guard head.headers["authorization"] != nil, reply.status < 400 else { return }
        let addresses = gatewayAddresses()
        if !addresses.isEmpty { headers["megam-gateways"] = addresses.joined(separator: " ") }
    }

    /// Describes the call as the ingress node received it.
    func amend(_ head: inout CallHead, host: String) {
        let ingress = [IPNetwork(head.peer)].compactMap(\.self)
        head.peer = ForwardedFor.client(peer: head.peer, header: head.headers["x-forwarded-for"], proxies: ingress)
        head.baseURL = "https://\(host)"
        let port = HostAndPort(host).map { ":\($0.port)" } ?? ""
        head.linkURL = nameForLinks().map { "https://\($0)\(port)" }
        // Browsers send a cookie to every port of a host, so also to TCP routes, and any sibling name can set one.
        head.allowsCookies = false
    }
}
