import Glibc

/// A TCP socket that listens, or a UDP socket without a peer, as the tables in /proc/net list it.
package struct Listener: Hashable, Sendable {
    /// 4 bytes for IPv4, and 16 for IPv6. All are zero if the socket listens on every address.
    package let address: [UInt8]
    package let port: Int
    package let inode: UInt64
    /// The user that has opened the socket.
    package let user: UInt32

    private static let listeningState = "0A"
    private static let unconnectedState = "07"
    private static let mappedPrefix: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF]

    /// Parses a line of the kernel's table; nil if it is not about a listening socket.
    package init?(line: String, isUDP: Bool = false) {
        let fields = line.split(whereSeparator: \.isWhitespace)
        let state: String = isUDP ? Self.unconnectedState : Self.listeningState
        guard fields.count > 9, fields[3] == state, let inode = UInt64(fields[9]),
            let user = UInt32(fields[7])
        else { return nil }
        let local = fields[1].split(separator: ":")
        guard local.count == 2, let port = UInt16(local[1], radix: 16), [8, 32].contains(local[0].count) else {
            return nil
        }
        var bytes: [UInt8] = []
        var digits = local[0]
        while !digits.isEmpty {
            // The kernel prints each four bytes as a number in the machine's byte order.
            guard let word = UInt32(digits.prefix(8), radix: 16) else { return nil }
            withUnsafeBytes(of: word) { bytes += $0 }
            digits = digits.dropFirst(8)
        }
        address = Self.unmapped(bytes)
        self.port = Int(port)
        self.inode = inode
        self.user = user
    }

    /// Lists the TCP listeners on a port, or with nil on all. It blocks for a moment.
    ///
    /// - Parameter pid: a process whose network namespace is meant; nil for the caller's.
    /// - Returns: nil if the kernel's tables cannot be read.
    package static func all(on port: Int?, seenBy pid: pid_t? = nil) -> [Listener]? {
        let folder = "/proc/\(pid.map { String($0) } ?? "self")/net"
        guard let four = read("\(folder)/tcp", port: port) else { return nil }
        return (four + (read("\(folder)/tcp6", port: port) ?? [])).filter { port == nil || $0.port == port }
    }

    /// Lists the UDP sockets that take datagrams from anybody. It blocks for a moment.
    package static func allOfUDP() -> [Listener] {
        ["udp", "udp6"].flatMap { read("/proc/self/net/\($0)", port: nil, isUDP: true) ?? [] }
    }

    /// Returns the listeners of one port among which the kernel chooses for a connection to an address.
    package static func accepting(_ address: [UInt8], among listeners: [Listener]) -> [Listener] {
        let address = unmapped(address)
        // The exact address wins over a wildcard. The wildcard of IPv6 takes IPv4 too, unless IPv4 has its own.
        for bound in [address, address.map { _ in 0 }, [UInt8](repeating: 0, count: 16)] {
            let found = listeners.filter { $0.address == bound }
            if !found.isEmpty { return found }
        }
        return []
    }

    /// Returns the listeners of one port that a call to the node's address may reach.
    ///
    /// - Parameter address: nil if a name or NAT hides at which of the machine's addresses such a call arrives.
    package static func reached(at address: [UInt8]?, among listeners: [Listener]) -> [Listener] {
        address.map { accepting($0, among: listeners) } ?? listeners.filter { !$0.isOnLoopback }
    }

    package var isOnLoopback: Bool {
        address.count == 4 ? address.first == 127 : address == [UInt8](repeating: 0, count: 15) + [1]
    }

    private static func unmapped(_ address: [UInt8]) -> [UInt8] {
        address.starts(with: mappedPrefix) ? Array(address.dropFirst(mappedPrefix.count)) : address
    }

    private static func read(_ path: String, port: Int?, isUDP: Bool = false) -> [Listener]? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        let line = UnsafeMutablePointer<CChar>.allocate(capacity: 512)
        defer { line.deallocate() }
        _ = fgets(line, 512, file)
        // Each probe reads the table, so only the lines that may be about its port are parsed.
        let sign = (port.map { String($0, radix: 16, uppercase: true) } ?? "") + " "
        var listeners: [Listener] = []
        // In TCP's table the listeners come first, and then the connections, of which there may be very many.
        while fgets(line, 512, file) != nil, isUDP || strstr(line, " \(listeningState) ") != nil {
            if strstr(line, sign) != nil, let listener = Listener(line: String(cString: line), isUDP: isUDP) {
                listeners.append(listener)
            }
        }
        return listeners
    }
}
