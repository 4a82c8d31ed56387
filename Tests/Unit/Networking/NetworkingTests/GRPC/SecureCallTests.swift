import Foundation
import GRPC
import NIOCore
import TLS
import Testing

/// Calls over TLS. One self-signed certificate is the authority and both sides' identity.
@Suite final class SecureCallTests {
    private let folder = NSTemporaryDirectory() + "grpc-tls-\(UUID().uuidString)"
    private let tls: TLSServer
    private var dialling = TLSClientSettings()

    init() throws {
        let keyPair = try SelfSignedCertificate.keyPair(in: folder, hosts: ["127.0.0.1", "store.sock"], years: 1)
        var listening = TLSServerSettings(keyPair: keyPair)
        listening.authoritiesFile = keyPair.certificateFile
        listening.handshakeTimeout = .minutes(2)
        tls = try TLSServer(listening, logger: nil)
        dialling.authoritiesFile = keyPair.certificateFile
        dialling.keyPair = keyPair
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func options() throws -> RPCClientOptions {
        var options = RPCClientOptions()
        options.tls = try TLSClient(dialling)
        return options
    }

    private func connect(_ server: TestServer, _ security: RPCSecurity, _ options: RPCClientOptions) async throws
        -> RPCClient
    {
        let address = try await server.server.listen(host: "127.0.0.1", port: 0, security: security)
        return try await RPCClient.connect(
            group: server.group, host: "127.0.0.1", port: address.port ?? 0, timeout: .minutes(2), options: options)
    }

    @Test(arguments: [true, false]) func aCallHasAnIdentityOnlyOverTLS(isSecure: Bool) async throws {
        try await withServer { server in
            let client = try await connect(server, .both(tls), isSecure ? options() : RPCClientOptions())
            // The certificate's common name is empty.
            #expect(
                try await client.unary(path: TestMethod.caller.path, message: [])
                    == (isSecure ? [] : Array("none".utf8)))
            await client.close()
        }
    }

    @Test func aLongStreamOverALocalSocketIsHeldBackByItsReader() async throws {
        try await withServer { server in
            let path = folder + "/store.sock"
            try await server.server.listen(socketPath: path, security: .tls(tls))
            let client = try await RPCClient.connect(
                group: server.group, socketPath: path, timeout: .minutes(2), options: options())
            let stream = client.stream(path: TestMethod.pour.path)
            stream.send(ByteBuffer(bytes: [20]))
            stream.finish()
            var count = 0
            for try await message in stream.messages where message == ByteBuffer(repeating: 7, count: 1 << 20) {
                count += 1
            }
            #expect(count == 20 && server.journal.count("buffered too much") == 0)
            await client.close()
        }
    }

    @Test(arguments: [TLSError.Reason.refusedByPeer, .wrongName, .unknownAuthority])
    func aFailedHandshakeHasItsReason(reason: TLSError.Reason) async throws {
        switch reason {
        case .refusedByPeer: dialling.keyPair = nil
        case .wrongName: dialling.serverName = "other.example"
        default: dialling.authoritiesFile = nil
        }
        try await withServer { server in
            let error = await #expect(throws: RPCError.self) {
                try await self.connect(server, .tls(self.tls), self.options())
            }
            #expect(error?.tlsFailure?.reason == reason && error?.origin == .neverSent)
        }
    }
}
