import NIOCore

/// Keeps the gateway from connecting to its own port, under whatever name an endpoint has led there.
///
/// The check comes before the connection is made, because the gateway would pass that connection on as well.
final class LoopGuard: ChannelOutboundHandler {
    typealias OutboundIn = NIOAny

    struct Loop: Error, CustomStringConvertible {
        let description = "it is the gateway's own --listen-addr; name the members"
    }

    private let listener: SocketAddress

    init(listener: SocketAddress) { self.listener = listener }

    func connect(context: ChannelHandlerContext, to address: SocketAddress, promise: EventLoopPromise<Void>?) {
        let isLoop = Self.leads(address, to: listener) {
            ((try? System.enumerateDevices()) ?? []).compactMap(\.address)
        }
        if isLoop { promise?.fail(Loop()) } else { context.connect(to: address, promise: promise) }
    }

    /// Whether a connection to `address` would arrive at `listener`.
    static func leads(_ address: SocketAddress, to listener: SocketAddress, ownAddresses: () -> [SocketAddress]) -> Bool
    {
        guard address.port == listener.port else { return false }
        // Linux takes an unspecified destination for the loopback address.
        let target = ["0.0.0.0": "127.0.0.1", "::": "::1"][host(of: address)] ?? host(of: address)
        let bound = host(of: listener)
        guard bound == "::" || bound == "0.0.0.0" && !target.contains(":") else { return target == bound }
        return target.hasPrefix("127.") || target == "::1" || ownAddresses().contains { host(of: $0) == target }
    }

    /// Returns the address as text, and one of IPv4 in its own form also if IPv6 has mapped it.
    private static func host(of address: SocketAddress) -> String {
        let text = address.ipAddress ?? ""
        return text.contains(".") ? String(text.trimmingPrefix("::ffff:")) : text
    }
}
