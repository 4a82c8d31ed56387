import AgentCore
import Glibc
import HostPort
import LaunchModel
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

/// Checks a port of this node by TCP or HTTP.
///
/// It does not use `WebClient`, because it must see who listens after it has connected and before it sends a request.
final class NetworkProbe: Sendable {
    private let check: HealthCheck
    private let port: Int
    private let listeners: ListenerCheck
    /// The component may listen on the node's address or on loopback. The host that last accepted comes first.
    private let hosts: Mutex<[String]>

    init(_ check: HealthCheck, address: String, port: Int, listeners: ListenerCheck) {
        self.check = check
        self.port = port
        self.listeners = listeners
        var candidates: [String] = []
        for case let host? in [check.host.flatMap(Self.ownAddress), address, "127.0.0.1", "::1"] {
            if !candidates.contains(host) { candidates.append(host) }
        }
        hosts = Mutex(candidates)
    }

    /// Returns a check's host if it is an IP address of this machine. A file must not make the agent probe other ones.
    private static func ownAddress(_ host: String) -> String? {
        guard let address = try? SocketAddress(ipAddress: host.filter { !"[]".contains($0) }, port: 0) else {
            return nil
        }
        let isLoopback = address.ipAddress?.hasPrefix("127.") == true
        let isOwn = isLoopback || (try? System.enumerateDevices())?.contains { $0.address == address } == true
        return isOwn ? address.ipAddress : nil
    }

    /// Returns nil if the check passes, and otherwise the failure in words.
    func failure() async -> String? {
        let timeout = TimeAmount.milliseconds(check.timeoutMilliseconds)
        // Each host gets the whole timeout: behind NAT, the node's own address may swallow packets.
        // Nothing is read before the request is sent, or a server that speaks first would go unheard.
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(timeout)
            .channelOption(.autoRead, value: false)
        let candidates = hosts.withLock { $0 }
        var refusal: String?
        var stranger: String?
        for host in candidates {
            let authority = HostAndPort(host: host, port: port).description
            do {
                let address = try? SocketAddress(ipAddress: host, port: port)
                switch await listeners.holder(at: address) {
                case .own: break
                case .nobody: throw IOError(errnoCode: ECONNREFUSED, reason: "connect")
                case .stranger:
                    stranger = PortHolder.complaint(about: port)
                    continue
                }
                let connected = address.map { bootstrap.connect(to: $0) } ?? bootstrap.connect(host: host, port: port)
                let channel = try await connected.get()
                // The headers may hold a password, so another program gets no request.
                if let objection = await objection(to: address ?? channel.remoteAddress, wasNamed: address == nil) {
                    channel.close(promise: nil)
                    stranger = objection
                    continue
                }
                let failure = try await channel.eventLoop.flatSubmit { self.ask(channel, authority, timeout) }.get()
                if host != candidates.first { hosts.withLock { $0 = [host] + candidates.filter { $0 != host } } }
                return failure
            } catch {
                refusal = refusal ?? "cannot connect to \(authority): \(words(for: error))"
            }
        }
        return stranger ?? refusal
    }

    /// - Parameter wasNamed: only the connection has shown where the node's host name leads, which may be loopback.
    private func objection(to peer: SocketAddress?, wasNamed: Bool) async -> String? {
        guard let peer else { return nil }
        if wasNamed, await listeners.holder(at: peer) == .stranger { return PortHolder.complaint(about: port) }
        return await listeners.objection(to: peer)
    }

    /// Runs on the channel's event loop, and closes the channel.
    private func ask(_ channel: any Channel, _ authority: String, _ timeout: TimeAmount) -> EventLoopFuture<String?> {
        let result = channel.eventLoop.makePromise(of: String?.self)
        result.futureResult.whenComplete { _ in channel.close(promise: nil) }
        guard check.kind == .http else {
            result.succeed(nil)
            return result.futureResult
        }
        let path = check.path ?? "/"
        let reader = AnswerReader(result)
        let timer = channel.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
            reader.finish("had no answer within \(self.check.timeoutMilliseconds) ms")
        }
        do {
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(reader)
            var headers: HTTPHeaders = [
                "Host": check.host ?? authority, "User-Agent": "gulp-health", "Accept": "*/*", "Connection": "close",
            ]
            for (name, value) in (check.headers ?? [:]).sorted(by: { $0.key < $1.key }) {
                headers.replaceOrAdd(name: name, value: value)
            }
            let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: path, headers: headers)
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
            try channel.syncOptions?.setOption(.autoRead, value: true)
            if !channel.isActive { reader.finish() }
        } catch { reader.finish("failed: \(words(for: error))") }
        return result.futureResult.map { failure in
            timer.cancel()
            return failure.map { "GET \(path) \($0)" }
        }
    }
}

/// Reads an HTTP answer. The status decides, but the body is read too: servers log an error if a client leaves early.
private final class AnswerReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private static let mostBytesKept = 4 << 10
    private static let mostBytesRead = 256 << 10

    private var result: EventLoopPromise<String?>?
    private var status: UInt?
    private var body: [UInt8] = []
    private var bytesRead = 0

    init(_ result: EventLoopPromise<String?>) { self.result = result }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): status = head.status.code
        case .body(let bytes):
            body += bytes.readableBytesView.prefix(Self.mostBytesKept - body.count)
            bytesRead += bytes.readableBytes
            if bytesRead > Self.mostBytesRead { finish() }
        case .end: finish()
        }
    }

    func channelInactive(context: ChannelHandlerContext) { finish() }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { finish("failed: \(words(for: error))") }

    /// Gives the verdict, once. `silence` is the failure if no status has come.
    func finish(_ silence: String = "had no answer: the connection was closed") {
        guard let result = result.take() else { return }
        guard let status else { return result.succeed(silence) }
        let said = body.isEmpty ? "" : ": " + String(decoding: body, as: UTF8.self)
        result.succeed((200..<400).contains(status) ? nil : "answered \(status)\(said)")
    }
}

private func words(for error: any Error) -> String {
    switch error {
    case let error as IOError: String(cString: strerror(error.errnoCode))
    case let error as NIOConnectionError: error.connectionErrors.first.map { words(for: $0.error) } ?? "unknown host"
    case ChannelError.connectTimeout: "no answer in time"
    case is HTTPParserError: "the answer is not HTTP"
    default: "\(error)"
    }
}
