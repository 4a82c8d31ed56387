import HostPort
import LaunchRecords

/// The load balancers in front of an ingress node, which are trusted to report a client's address and whether it used TLS.
struct TrustedProxies: Record {
    var ranges: [String]
    var speakProxyProtocol: Bool

    static let fileName = "proxies.list"
    /// The condition that the source is one of them.
    static let isSource = "{ src -f \(file) }"
    /// The condition that the request came from one of them, also after its source was replaced.
    static let haveSent = "{ var(txn.proxied) -m found }"

    private static let file = "\(Layout.folder)/\(fileName)"
    /// HAProxy has no loops, so a longer chain ends at a proxy's address.
    private static let mostInChain = 4

    /// Returns nil if there are none.
    init?(_ settings: IngressChallenge?) {
        ranges = (settings?.trustedProxies ?? []).filter(IPNetwork.isPlainRange)
        speakProxyProtocol = settings?.proxyProtocol == true
        if ranges.isEmpty { return nil }
    }

    /// Returns the rules that set `txn.scheme`, and the source to the last entry of `X-Forwarded-For` that is no proxy.
    static func requestRules(scheme: String) -> [String] {
        let claimed = "req.hdr(x-forwarded-proto,-1)"
        var rules = [
            "http-request set-var(txn.proxied) bool(1) if \(isSource)",
            "http-request set-var(txn.scheme) str(\(scheme))",
            "http-request set-var(txn.scheme) \(claimed),lower if \(haveSent) { \(claimed) -i http https }",
        ]
        // Each proxy vouches for the entry before its own. The client may have written all earlier ones.
        var condition = haveSent
        for position in 1...mostInChain {
            let entry = "req.hdr_ip(x-forwarded-for,-\(position))"
            rules.append("http-request set-src \(entry) if \(condition)")
            condition += " { \(entry) -f \(file) }"
        }
        return rules
    }
}
