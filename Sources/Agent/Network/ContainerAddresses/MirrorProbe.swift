import Glibc
import LaunchModel
import LocalNode

/// Sends a datagram to the mirrors of other nodes. Each forwards it back, so one that arrives here shows that containers'
/// packets pass that machine's firewall. A ping would not, since ufw lets those through. It needs no gulpd there.
enum MirrorProbe {
    private static let patience = Duration.seconds(1)

    /// Returns the subnets from which the datagram has come back. It blocks.
    static func answering(among subnets: Set<ContainerSubnet>) throws(AgentError) -> Set<ContainerSubnet> {
        guard !subnets.isEmpty else { return [] }
        let probe = socket(AF_INET, CInt(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        defer { close(probe) }
        // A mirror leaves the ports alone, so the datagram goes to the number that it comes from.
        var own = sockaddr_in()
        own.sin_family = sa_family_t(AF_INET)
        guard probe >= 0, use(&own, { bind(probe, $0, $1) == 0 && getsockname(probe, $0, &$1) == 0 }) else {
            throw AgentError(cannot: "open a socket for", "probes")
        }
        let token = (0..<16).map { _ in UInt8.random(in: .min ... .max) }
        var answered: Set<ContainerSubnet> = []
        func receive() {
            var (bytes, sender) = ([UInt8](repeating: 0, count: token.count), sockaddr_in())
            while use(&sender, { recvfrom(probe, &bytes, token.count, 0, $0, &$1) >= 0 }) {
                let source = IPAddress(bits: UInt32(bigEndian: sender.sin_addr.s_addr))
                let subnet = ContainerSubnet(around: source)
                if bytes == token, source == subnet.mirror, subnets.contains(subnet) { answered.insert(subnet) }
            }
        }
        for subnet in subnets {
            var mirror = own
            mirror.sin_addr.s_addr = subnet.mirror.bits.bigEndian
            // Ignore a failed send: the subnet then does not answer, and counts as unreachable.
            _ = use(&mirror) { sendto(probe, token, token.count, 0, $0, $1) > 0 }
            // The socket's buffer would not hold the answers of a large fleet.
            receive()
        }
        let deadline = ContinuousClock.now + patience
        while answered.count < subnets.count, .now < deadline {
            var waiting = pollfd(fd: probe, events: Int16(POLLIN), revents: 0)
            if poll(&waiting, 1, 100) > 0 { receive() }
        }
        return answered
    }

    /// Passes an address and its size to a call of the socket API.
    private static func use(
        _ address: inout sockaddr_in, _ call: (UnsafeMutablePointer<sockaddr>?, inout socklen_t) -> Bool
    ) -> Bool {
        withUnsafeMutableBytes(of: &address) { bytes in
            var size = socklen_t(bytes.count)
            return call(bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), &size)
        }
    }
}
