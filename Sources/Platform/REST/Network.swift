import Foundation

/// An IP address, or a range of them such as `10.0.0.0/8`.
public struct Network: Sendable {
    /// IPv4 is mapped into IPv6, as a socket that listens on both reports it.
    private let address: UInt128
    private let freeBits: Int

    /// Returns nil for a text of another form.
    public init?(_ text: String) {
        let host = String(text.prefix { $0 != "/" })
        let width: UInt8 = host.contains(":") ? 128 : 32
        guard let address = Self.number(host),
            let prefix = host == text ? width : UInt8(text.dropFirst(host.count + 1)), prefix <= width
        else { return nil }
        self.address = address
        freeBits = Int(width - prefix)
    }

    func contains(_ host: String) -> Bool { Self.number(host).map { ($0 ^ address) >> freeBits == 0 } ?? false }

    private static func number(_ host: String) -> UInt128? {
        var number = UInt128.zero
        return inet_pton(AF_INET6, host.contains(":") ? host : "::ffff:" + host, &number) == 1 ? number.bigEndian : nil
    }

    /// Finds the client's address. Each trusted proxy vouches for the entry that it appended to `X-Forwarded-For`; the
    /// client may have made up the entries before these.
    public static func client(peer: String, forwardedFor: String?, proxies: [Network]) -> String {
        var client = peer
        for entry in forwardedFor?.items(separatedBy: ",").reversed() ?? [] {
            guard proxies.contains(where: { $0.contains(client) }), let address = address(in: entry) else { break }
            client = address
        }
        return client
    }

    /// Reads `ADDRESS`, `IPV4:PORT`, `[IPV6]` or `[IPV6]:PORT`. The port is dropped, because each connection has
    /// another and the limit on wrong passwords counts by address.
    private static func address(in entry: String) -> String? {
        if number(entry) != nil { return entry }
        var host = entry[...]
        if !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") {
            guard UInt16(host[colon...].dropFirst()) != nil else { return nil }
            host = host[..<colon]
        }
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        return number(String(host)) == nil ? nil : String(host)
    }
}
