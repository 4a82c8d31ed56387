import Glibc

/// A host and a port, written `HOST:PORT` or `[IPv6]:PORT`. A listener takes port 0 as a request for a free port.
public struct HostAndPort: Hashable, Sendable, CustomStringConvertible {
    /// A name or an IP address, without brackets.
    public var host: String
    public var port: Int

    public init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// Returns nil unless the text has a host and a port, and brackets exactly if the host is an IPv6 address.
    public init?(_ text: String) {
        let parts = Parts(text)
        guard let port = parts.port, !parts.host.isEmpty, !parts.host.contains("/"),
            parts.isBracketed == parts.host.contains(":")
        else { return nil }
        self.init(host: parts.host, port: port)
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    /// Whether only this machine can reach the address.
    public var isLoopback: Bool { Self.isLoopback(host) }

    /// Whether the host is `localhost` or a loopback address. A name that only begins with `127.` is not.
    public static func isLoopback(_ host: String) -> Bool {
        if host == "localhost" || IPNetwork.loopback.contains(where: { $0.contains(host) }) { return true }
        // The resolver also reads short forms, such as 127.1.
        var address = in_addr()
        return host.hasPrefix("127.") && !host.contains(where: \.isWhitespace) && inet_aton(host, &address) == 1
    }

    /// A text that is split at the colon before its port, and not yet checked.
    public struct Parts: Hashable, Sendable {
        /// The text before the port, without enclosing brackets. It may be empty.
        public let host: String
        public let isBracketed: Bool
        /// The text after the colon; nil if the text names no port.
        public let portText: String?

        public init(_ text: some StringProtocol) {
            let colon = text.hasSuffix("]") ? nil : text.lastIndex(of: ":")
            let written = text[..<(colon ?? text.endIndex)]
            isBracketed = written.hasPrefix("[") && written.hasSuffix("]")
            host = isBracketed ? String(written.dropFirst().dropLast()) : String(written)
            portText = colon.map { String(text[$0...].dropFirst()) }
        }

        /// The port; nil if it is missing or not a number up to 65535.
        public var port: Int? { portText.flatMap { UInt16($0) }.map { Int($0) } }
    }
}
