import Glibc
import LaunchModel
import NodeKit

/// Pings the mirrors of other nodes. Each sends the ping back through its chains for forwarded packets, so one that arrives
/// here shows that containers' packets pass that machine's firewall. It needs no gulpd there.
enum MirrorProbe {
    private static let patience = Duration.seconds(1)
    private static let echoRequest: UInt8 = 8

    /// Returns the subnets from which the ping has come back. It blocks.
    static func answering(among subnets: Set<ContainerSubnet>) throws(AgentError) -> Set<ContainerSubnet> {
        guard !subnets.isEmpty else { return [] }
        let raw = socket(
            AF_INET, CInt(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), CInt(IPPROTO_ICMP))
        guard raw >= 0 else { throw AgentError(cannot: "open a socket for", "pings") }
        defer { close(raw) }
        let token = (0..<16).map { _ in UInt8.random(in: .min ... .max) }
        let ping = message(with: token)
        var answered: Set<ContainerSubnet> = []
        func receive() {
            var packet = [UInt8](repeating: 0, count: 128)
            while case let count = recv(raw, &packet, packet.count, 0), count >= 0 {
                if let subnet = sender(of: packet.prefix(count), token: token), subnets.contains(subnet) {
                    answered.insert(subnet)
                }
            }
        }
        for subnet in subnets {
            var address = sockaddr_in()
            (address.sin_family, address.sin_addr.s_addr) = (sa_family_t(AF_INET), subnet.mirror.bits.bigEndian)
            // A ping that cannot be sent gets no answer, which says the same.
            _ = withUnsafeBytes(of: address) {
                sendto(
                    raw, ping, ping.count, 0, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self),
                    socklen_t($0.count))
            }
            // The socket's buffer would not hold the answers of a large fleet.
            receive()
        }
        let deadline = ContinuousClock.now + patience
        while answered.count < subnets.count, .now < deadline {
            var waiting = pollfd(fd: raw, events: Int16(POLLIN), revents: 0)
            if poll(&waiting, 1, 100) > 0 { receive() }
        }
        return answered
    }

    /// An echo request (RFC 792) with a token that is also its identifier, so that each round is a new connection.
    static func message(with token: [UInt8]) -> [UInt8] {
        var bytes = [echoRequest, 0, 0, 0] + token.prefix(4) + token
        var sum = bytes.enumerated().reduce(UInt32(0)) {
            $0 + UInt32($1.element) << ($1.offset.isMultiple(of: 2) ? 8 : 0)
        }
        while sum > 0xFFFF { sum = sum & 0xFFFF + sum >> 16 }
        bytes.replaceSubrange(2..<4, with: [UInt8(truncatingIfNeeded: ~sum >> 8), UInt8(truncatingIfNeeded: ~sum)])
        return bytes
    }

    /// Returns the subnet of the node that has sent an IPv4 packet with the token.
    static func sender(of packet: ArraySlice<UInt8>, token: [UInt8]) -> ContainerSubnet? {
        guard packet.count >= 28 + token.count, packet.suffix(token.count).elementsEqual(token) else { return nil }
        let source = IPAddress(bits: packet.dropFirst(12).prefix(4).reduce(0) { $0 << 8 | UInt32($1) })
        let subnet = ContainerSubnet(around: source)
        return source == subnet.link ? subnet : nil
    }
}
