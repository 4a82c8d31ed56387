import GRPC
import Glibc
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Testing

@Suite struct SocketOptionTests {
    /// `SO_DEBUG` has the number of `TCP_NODELAY` at another level. Linux lets only administrators of the network set it, so that
    /// whoever else asks for it loses the connection.
    @Test func bothSidesSendAtOnceAndNeedNoRightsForIt() async throws {
        let channels = NIOLockedValueBox<[any Channel]>([])
        let keep: @Sendable (any Channel) -> Void = { channel in channels.withLockedValue { $0.append(channel) } }
        var serverOptions = RPCServerOptions()
        serverOptions.prepareTransport = keep
        var clientOptions = RPCClientOptions()
        clientOptions.prepareTransport = keep
        try await withServer(serverOptions) { server in
            let client = try await server.client(clientOptions)
            #expect(try await client.unary(path: TestMethod.unary.path, message: [1]) == [1])
            let both = channels.withLockedValue { $0 }
            #expect(both.count == 2)
            for channel in both {
                #expect(try await channel.getOption(.tcpOption(.tcp_nodelay)).get() != 0)
                #expect(try await channel.getOption(.socketOption(.init(rawValue: SO_DEBUG))).get() == 0)
            }
            await client.close()
        }
    }
}
