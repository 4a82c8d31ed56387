import Certificates
import EtcdClient
import GRPC
import NIOCore
import NIOPosix
import TLS

/// Reaches the agents and the analytics with the credentials that this client has for the store.
///
/// A client with an identity always dials TLS, so no server and no record can talk it into a plain connection. While a
/// cluster is being secured, programs take up their identity only when all of its ports accept TLS.
extension EtcdClient {
    /// Connects to the agent of a node. In a secure cluster the server must prove that it is this node.
    ///
    /// - Throws: `RPCError`.
    package func connect(
        toAgentOf node: String, at endpoint: EtcdEndpoint, mustBeVoter: Bool = false, timeout: TimeAmount,
        options: RPCClientOptions = RPCClientOptions()
    ) async throws -> RPCClient {
        var options = options
        options.tls = try await tlsClient(expecting: mustBeVoter ? .voter(node) : .node(node))
        return try await RPCClient.connect(
            group: MultiThreadedEventLoopGroup.singleton, host: endpoint.host, port: endpoint.port, timeout: timeout,
            options: options)
    }

    /// Returns the TLS for calls to these servers, or nil in an open cluster.
    package func tlsClient(expecting servers: IdentityRule.Holders) async throws(RPCError) -> TLSClient? {
        guard var tls = tlsSettings, ownIdentity != nil else {
            guard hasMetSecureCluster else { return nil }
            // A password or a token would give the server all rights of this user, and a worker may be that server.
            throw RPCError(
                .unauthenticated,
                "in a secure cluster this needs a certificate, not a password; `gulpctl credentials new NAME` makes one",
                origin: .neverSent)
        }
        if tls.revoked == nil { tls.revoked = await storedRevocations() }
        do { return try TLSClient(tls.settings(expecting: servers)) } catch {
            throw RPCError(.unavailable, "\(error)", origin: .neverSent)
        }
    }

    /// The settings for a port of this program, which asks for a certificate; nil if the program has no identity.
    package var ownPortSettings: TLSServerSettings? {
        guard ownIdentity != nil, let tls = tlsSettings, let certificate = tls.certificateFile, let key = tls.keyFile
        else { return nil }
        var settings = TLSServerSettings(keyPair: TLSKeyPair(certificateFile: certificate, keyFile: key))
        settings.authoritiesFile = tls.authoritiesFile
        settings.allowsAnonymousClients = true
        settings.identityRule = IdentityRule(.anybody, revoked: tls.revoked)
        return settings
    }

    /// Reads the revoked keys from the store, because a person's machine has no gulpd that follows them. Returns nil if the
    /// read fails.
    private func storedRevocations() async -> RevokedKeys? {
        var options = GetOptions()
        options.keysOnly = true
        options.isSerializable = true
        guard let read = try? await get(.prefix(TrustKeys.revoked), options: options, timeout: .seconds(2)) else {
            return nil
        }
        let ids = Set(read.kvs.map { String(decoding: $0.key.dropFirst(TrustKeys.revoked.utf8.count), as: UTF8.self) })
        return RevokedKeys { ids.contains($0.revocationID) }
    }
}
