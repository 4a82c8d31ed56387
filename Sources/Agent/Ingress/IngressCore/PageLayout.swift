import HostPort
import IngressModel
import LaunchRecords

/// The part of a layout that serves the web UI. Only an ingress node that is a voter has one.
///
/// The web UI is a backend in the same maps as the routes, so it costs their requests nothing.
package struct PageLayout: Record {
    struct Gateway: Record {
        /// `IP:PORT`.
        var address: String
        var authority: String
        /// The certificate and the key that the ingress node shows to it.
        var pem: String
    }

    /// The ranges that may reach it; nil for all.
    var allowFrom: [String]?
    var gateways: [Gateway]
    /// The certificate and the key for clients that name no host, as those do that dial an IP address.
    var certificate: String

    static let backend = "page"
    static let certificatePath = "\(Layout.folder)/page.pem"

    /// Returns nil until the store says who may reach the web UI.
    init?(_ wishes: DesiredIngress, _ findings: Findings) {
        guard let publicAddress = wishes.hosts.entrance, !wishes.hosts.gateways.isEmpty,
            let certificate = findings.pageCertificate
        else { return nil }
        self.certificate = certificate
        // A range that cannot be read admits nobody.
        allowFrom = publicAddress.allowFrom?.filter(IPNetwork.isPlainRange)
        gateways = wishes.gatewayKeys.sorted { $0.key < $1.key }.compactMap { address, keys in
            guard let parsed = HostAndPort(address), Self.isAddress(parsed.host), parsed.port > 0 else { return nil }
            return Gateway(address: parsed.description, authority: keys.authority, pem: keys.certificate.pem)
        }
    }

    static func isAddress(_ text: String) -> Bool { IPNetwork.isPlainRange(text) && IPNetwork.isAddress(text) }

    /// The texts by their names in ``Layout/folder``.
    var files: [String: String] {
        var files = ["page.pem": certificate]
        files["page.allow"] = allowFrom?.map { $0 + "\n" }.joined()
        for (index, gateway) in gateways.enumerated() {
            files["gateway\(index).ca"] = gateway.authority
            files["gateway\(index).pem"] = gateway.pem
        }
        return files
    }

    /// The backend itself checks the client's address, so no choice of SNI, `Host` or URL gets past the check.
    var configuration: String {
        var text = "backend \(Self.backend)\n  option http-no-delay\n"
        if allowFrom != nil {
            text += "  http-request return status 403 content-type application/problem+json lf-string '\(Self.refusal)'"
            text += " unless { src -f \(Layout.folder)/page.allow } || \(Self.webhook)\n"
        }
        // A gateway sees only the ingress node, and one connection of HTTP/2 carries many requests.
        text += """
              stick-table type ipv6 size 64k expire 1m store conn_cur
              http-request track-sc2 src,ipmask(32,64)
              http-request deny deny_status 429 if { sc2_conn_cur gt 4096 }

            """
        // Use health checks only with several gateways. With one there is no alternative, and a check would only delay its
        // use after an outage.
        let hasChoice = gateways.count > 1
        if hasChoice { text += Self.choice }
        for (index, gateway) in gateways.enumerated() {
            let file = "\(Layout.folder)/gateway\(index)"
            let server = "\(gateway.address) ssl verify required ca-file \(file).ca crt \(file).pem"
            text += "  server g\(index) \(server)\(hasChoice ? " check inter 2s rise 1 fall 2" : "")\n"
            // List each gateway again as an unchecked backup server. While the store is down all gateways fail their checks,
            // but they can still answer some calls.
            if hasChoice { text += "  server b\(index) \(server) backup\n" }
        }
        return text
    }

    /// A forge calls from addresses that nobody can list. The gateway checks its signature instead.
    private static let webhook = "{ method POST } { path_reg ^/v2/hooks/[a-z0-9-]+/[a-z0-9-]+$ }"

    /// A client stays at one gateway, which keeps the pieces of its uploads and counts its wrong passwords.
    private static let choice = """
          balance source
          hash-type consistent
          option allbackups
          option httpchk
          http-check send meth GET uri /v2/health?strict=true ver HTTP/1.1 hdr Host gateway

        """

    /// It has the form of the gateway's refusals, so that `megam` shows it.
    private static let refusal = """
        {"status": 403, "title": "Forbidden", "type": "about:blank", "cause": {"code": "forbidden"}, \
        "detail": "%[src] may not reach the page; an admin adds it to the setting allow-from of the cloud"}
        """
}
