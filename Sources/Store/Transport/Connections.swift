import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Raft
import TLS

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// The open connections of a transport, so that they can be closed, and what was received on them.
final class ConnectionRegistry: Sendable {
    private struct State {
        var isClosed = false
        var channels: [ObjectIdentifier: Channel] = [:]
        /// Accepted connections that are still in their TLS handshake, the oldest first.
        var strangers: [Channel] = []
        var streams: [MemberID: Channel] = [:]
        var inflows: [MemberID: Inflow] = [:]
    }
    private let state = NIOLockedValueBox(State())

    var isClosed: Bool { state.withLockedValue { $0.isClosed } }

    /// Members whose inflow outlives their streams. The limit is needed because a dialler may claim any id.
    private static let mostInflows = 1000

    /// Keeps `channel` until it closes.
    ///
    /// - Returns: false, and keeps nothing, when the transport has been shut down or has `limit` connections.
    func insert(_ channel: Channel, atMost limit: Int = .max) -> Bool {
        let key = ObjectIdentifier(channel)
        let inserted = state.withLockedValue { state in
            guard !state.isClosed, state.channels.count < limit else { return false }
            state.channels[key] = channel
            return true
        }
        if inserted {
            channel.closeFuture.whenComplete { _ in
                self.state.withLockedValue { state in
                    state.channels[key] = nil
                    state.strangers.removeAll { $0 === channel }
                    if let member = state.streams.first(where: { $0.value === channel })?.key {
                        state.streams[member] = nil
                    }
                }
            }
        }
        return inserted
    }

    /// Like ``insert(_:atMost:)``, for a connection whose TLS handshake is yet to come. At the limit it takes the place of
    /// the oldest such connection, so that stalled handshakes cannot lock the members out.
    func insertStranger(_ channel: Channel, atMost limit: Int) -> Bool {
        let oldest = state.withLockedValue { state -> Channel? in
            guard state.channels.count >= limit, !state.strangers.isEmpty else { return nil }
            return state.channels.removeValue(forKey: ObjectIdentifier(state.strangers.removeFirst()))
        }
        oldest?.close(promise: nil)
        guard insert(channel, atMost: limit) else { return false }
        state.withLockedValue { $0.strangers.append(channel) }
        return true
    }

    /// The connection has passed its TLS handshake.
    func recognise(_ channel: Channel) { state.withLockedValue { $0.strangers.removeAll { $0 === channel } } }

    /// Makes `channel` the stream of `member`.
    ///
    /// - Returns: the stream it replaces. The member has dialled again, so that one is dead even if it does not know.
    func replaceStream(of member: MemberID, with channel: Channel) -> Channel? {
        state.withLockedValue { $0.streams.updateValue(channel, forKey: member) }
    }

    /// Returns the inflow that all streams of `member` share. The member dials again when nothing was read for
    /// `unacknowledgedTimeout`, and must not gain buffer space by that.
    func inflow(from member: MemberID, limit: Int) -> Inflow {
        state.withLockedValue { state in
            if let inflow = state.inflows[member] { return inflow }
            let backlog = Backlog(limit: limit) { [weak self] in self?.stream(of: member)?.read() }
            let inflow = Inflow(from: member, backlog: backlog)
            if state.inflows.count < Self.mostInflows { state.inflows[member] = inflow }
            return inflow
        }
    }

    func stream(of member: MemberID) -> Channel? { state.withLockedValue { $0.streams[member] } }

    func receivedBytes(from member: MemberID) -> UInt64 {
        state.withLockedValue { $0.inflows[member] }?.receivedBytes ?? 0
    }

    /// Takes no more connections, and returns those that are open.
    func close() -> [Channel] {
        state.withLockedValue { state in
            state.isClosed = true
            return Array(state.channels.values)
        }
    }
}

/// How peer sockets are set, and dialled.
enum PeerSocket {
    struct Option: Sendable {
        var option: ChannelOptions.Types.SocketOption
        var value: SocketOptionValue
    }

    /// No delay for small messages, and an end to a connection whose other side is gone without a word: after
    /// `unacknowledged` when something was sent, after some 20 s otherwise.
    static func options(unacknowledged: TimeAmount) -> [Option] {
        var options = [
            Option(option: .init(level: .tcp, name: .tcp_nodelay), value: 1),
            Option(option: .init(level: .socket, name: .so_keepalive), value: 1),
        ]
        #if os(Linux)
            let milliseconds = SocketOptionValue(unacknowledged.nanoseconds / 1_000_000)
            for (name, value) in [
                (TCP_KEEPIDLE, 5), (TCP_KEEPINTVL, 5), (TCP_KEEPCNT, 3), (TCP_USER_TIMEOUT, milliseconds),
            ] {
                options.append(Option(option: .init(level: .tcp, name: .init(rawValue: name)), value: value))
            }
        #endif
        return options
    }

    /// For a member that has no TLS settings, and whose peer has an https URL. It trusts the system's authorities.
    private static let defaultTLS = Result { try TLSClient(TLSClientSettings()) }

    /// Dials `address`. The channel has no handler but that of TLS, whose handshake has begun.
    static func connect(
        _ address: PeerAddress, on loop: any EventLoop, options: PeerTransport.Options
    ) -> EventLoopFuture<Channel> {
        var bootstrap = ClientBootstrap(group: loop).connectTimeout(options.connectTimeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try options.prepareDialled?(channel) }
            }
        let connected: EventLoopFuture<Channel>
        let serverName: String
        switch address {
        case .network(let host, let port, _):
            for option in Self.options(unacknowledged: options.unacknowledgedTimeout) {
                bootstrap = bootstrap.channelOption(option.option, value: option.value)
            }
            connected = bootstrap.connect(host: host, port: port)
            serverName = host
        case .socket(let path, _):
            connected = bootstrap.connect(unixDomainSocketPath: path)
            serverName = TLSClient.host(ofSocket: path)
        }
        guard address.isSecure || options.dialsOnlyTLS else { return connected }
        return connected.flatMapThrowing { channel in
            do {
                try (options.tlsClient ?? defaultTLS.get()).secure(channel, host: serverName)
            } catch {
                channel.close(promise: nil)
                throw error
            }
            return channel
        }
    }
}

extension ServerBootstrap {
    func childChannelOptions(of options: [PeerSocket.Option]) -> ServerBootstrap {
        options.reduce(self) { $0.childChannelOption($1.option, value: $1.value) }
    }
}

/// An error in few words: NIO's own wrap the system's in several layers.
public func describeNetworkError(_ error: any Error) -> String {
    switch error {
    case let error as IOError: String(cString: strerror(error.errnoCode))
    case let error as NIOConnectionError:
        error.connectionErrors.first.map { describeNetworkError($0.error) }
            ?? (error.dnsAError ?? error.dnsAAAAError).map { "\($0)" } ?? "the name does not resolve"
    case ChannelError.connectTimeout(let after): "no answer within \(after.nanoseconds / 1_000_000) ms"
    default: "\(error)"
    }
}

/// Whether nobody listens where a connection was tried. (A host that is gone does not answer at all.)
func isRefusal(_ error: any Error) -> Bool {
    switch error {
    case let error as IOError: error.errnoCode == ECONNREFUSED
    case let error as NIOConnectionError:
        !error.connectionErrors.isEmpty && error.connectionErrors.allSatisfy { isRefusal($0.error) }
    default: false
    }
}
