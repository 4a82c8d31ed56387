import Foundation

/// The value of a flag `--listen`: `HOST:PORT` or `[IPV6]:PORT`. Port 0 asks for a free port.
public struct ListenAddress: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: Int

    /// Returns nil for a text of another form.
    public init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[colon...].dropFirst()) else { return nil }
        let host = text[..<colon]
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        self.host = String(isBracketed ? host.dropFirst().dropLast() : host)
        self.port = Int(port)
        guard !self.host.isEmpty, isBracketed == host.contains(":"), !host.contains("/") else { return nil }
    }

    /// Tells whether only this machine can reach the address.
    public var isLoopback: Bool {
        host == "localhost" || ["127.0.0.0/8", "::1"].contains { Network($0)?.contains(host) == true }
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
