import EtcdAPI
import EtcdClient
import GRPC
import GulpdFlags
import MemberIdentity
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import TLS

/// A connection to one of `--discovery-endpoints`, with TLS and a login. After a failure the next call takes the next
/// endpoint and logs in again.
final class StoreConnection {
    private let endpoints: [MemberURL]
    private let settings: DiscoverySettings
    private var turn = 0
    private var client: RPCClient?
    private var metadata: RPCClient.Metadata = []

    init(_ endpoints: [MemberURL], _ settings: DiscoverySettings) {
        precondition(!endpoints.isEmpty, "the settings of v3 discovery have an endpoint")
        self.endpoints = endpoints
        self.settings = settings
    }

    deinit { disconnect() }

    private var endpoint: MemberURL { endpoints[turn % endpoints.count] }

    func call<Response: SwiftProtobuf.Message>(_ method: String, _ request: some SwiftProtobuf.Message) async throws
        -> Response
    {
        do {
            return try await send(method, request, to: try await connected())
        } catch let error as RPCError {
            let reason = "\(endpoint): \(quoted(error.message))"
            disconnect()
            try Task.checkCancellation()
            switch error.code {
            case .invalidArgument, .permissionDenied:
                throw DiscoveryError("\(reason); check --discovery-user, --discovery-password and the user's rights")
            case .unimplemented: throw DiscoveryError.badService(reason)
            default: throw ServiceAway(reason: reason)
            }
        }
    }

    /// Returns when the watch has an event or has ended for any reason, and after half a minute at the latest.
    func awaitEvent(_ request: Etcdserverpb_WatchRequest) async throws {
        guard let stream = client?.stream(path: "/etcdserverpb.Watch/Watch", metadata: metadata, timeout: .seconds(30))
        else { return }
        defer { stream.cancel() }
        stream.send(ByteBuffer(bytes: try request.serializedBytes() as [UInt8]))
        do {
            for try await message in stream.messages {
                let response = try Etcdserverpb_WatchResponse(serializedBytes: Array(message.readableBytesView))
                if response.canceled || !response.events.isEmpty { return }
            }
        } catch {
            // The next call reports a store that is unreachable.
            try Task.checkCancellation()
        }
    }

    private func disconnect() {
        if let client = client.take() { Task { await client.close() } }
        turn += 1
    }

    private func connected() async throws -> RPCClient {
        if let client { return client }
        let client = try await dial()
        self.client = client
        metadata = [("hasleader", "true")]
        guard !settings.user.isEmpty else { return client }
        var login = Etcdserverpb_AuthenticateRequest()
        login.name = settings.user
        login.password = settings.password
        do {
            let response: Etcdserverpb_AuthenticateResponse = try await send("Auth/Authenticate", login, to: client)
            metadata.append(("token", response.token))
        } catch let error as RPCError where error.loginReason == .authenticationNotEnabled {
            // etcd's clients go on without a login, too.
        }
        return client
    }

    private func dial() async throws -> RPCClient {
        var options = RPCClientOptions()
        options.maxReceiveBytes = 4 << 20
        // Servers disconnect a client that pings too often; gRPC's own clients keep to 10 s.
        options.keepaliveInterval = max(.nanoseconds(settings.keepaliveTimeNanoseconds), .seconds(10))
        options.keepaliveTimeout = .nanoseconds(settings.keepaliveTimeoutNanoseconds)
        // The RPC client reports only that the connection was lost.
        let rejection = NIOLockedValueBox<TLSError?>(nil)
        if endpoint.scheme.isSecure {
            let (tls, host) = (try settings.makeTLSClient(), endpoint.host)
            options.scheme = "https"
            options.prepareTransport = { channel in
                try tls.secure(channel, host: host, offersHTTP2: true) { error in
                    rejection.withLockedValue { $0 = error }
                }
            }
        }
        do {
            return try await RPCClient.connect(
                group: MultiThreadedEventLoopGroup.singleton, host: endpoint.host, port: endpoint.port,
                timeout: .nanoseconds(settings.dialTimeoutNanoseconds), options: options)
        } catch {
            throw rejection.withLockedValue { $0 } ?? error
        }
    }

    private func send<Response: SwiftProtobuf.Message>(
        _ method: String, _ request: some SwiftProtobuf.Message, to client: RPCClient
    ) async throws -> Response {
        let answer = try await client.unary(
            path: "/etcdserverpb.\(method)", message: try request.serializedBytes() as [UInt8], metadata: metadata,
            timeout: .nanoseconds(settings.requestTimeoutNanoseconds))
        guard let response = try? Response(serializedBytes: answer) else {
            throw DiscoveryError.badService("the answer of \(endpoint) to \(method) cannot be read")
        }
        return response
    }
}
