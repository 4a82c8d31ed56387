import HostPort

extension HostAndPort {
    /// Reads the value of one of gulpd's flags: `HOST:PORT` or `[HOST]:PORT`.
    /// - Parameter isPortOptional: whether `HOST` alone is accepted, with port 0. A written 0 is then refused.
    init?(flag text: String, isPortOptional: Bool = false) {
        let parts = Parts(text)
        guard !parts.host.isEmpty, parts.isBracketed || !parts.host.contains(":"),
            parts.host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:%".contains($0)) })
        else { return nil }
        if isPortOptional, parts.portText == nil {
            self.init(host: parts.host, port: 0)
            return
        }
        guard let port = parts.port, port > 0 || !isPortOptional else { return nil }
        self.init(host: parts.host, port: port)
    }

    /// Whether the host stands for all of a machine's addresses.
    var isUnspecified: Bool { ["0.0.0.0", "::", "0", "::0"].contains(host) }

    /// Whether the host is `localhost` or its address. The other loopback addresses do not count, because people choose
    /// them on purpose to run several hosts on one machine.
    var isLocalhost: Bool { ["127.0.0.1", "localhost", "::1"].contains(host) }
}
