import NIOCore

extension Channel {
    /// The other side's certificate, if this connection has verified one.
    package var tlsIdentity: TLSIdentity? {
        get async {
            try? await eventLoop.submit { try self.pipeline.syncOperations.handler(type: TLSHandler.self).identity }
                .get()
        }
    }
}

extension SocketAddress {
    /// Whether only this machine can have sent from it.
    package var isOfThisMachine: Bool {
        guard let address = ipAddress else { return true }
        return address.hasPrefix("127.") || address.hasPrefix("::ffff:127.") || address == "::1"
    }
}
