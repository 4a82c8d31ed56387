import Glibc
import Logging
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Raft
import TLS

/// Receives the events of a member's transport. Calls come from event loops and must return soon, except
/// `beginSnapshot`, which comes from a thread of its own.
public protocol PeerTransportDelegate: Sendable {
    /// Delivers the messages of one read of `member`'s stream, in the order of each of its two lanes. The messages are
    /// well formed but not trusted further: their contents are the sender's word.
    /// - Parameter load: to be kept until the messages are taken: too much that waits stops the reading from `member`.
    func received(_ messages: [PeerMessage], from member: MemberID, load: Backlog.Load)
    /// Messages to `member` now reach it.
    func peerConnected(_ member: MemberID)
    /// Messages to `member` were lost, or are going to be. Called again with every failed attempt to reach it.
    func peerUnreachable(_ member: MemberID)
    /// Where `member` was connected to a moment ago, nobody listens any more: its process has ended.
    func peerGone(_ member: MemberID)
    /// A peer says that this member was removed from the cluster. Called again with every attempt to reach that peer.
    func removedFromCluster()
    /// How long a message to `member` and its acknowledgement take, as the system measures it. Told every few seconds.
    func measuredRoundTrip(to member: MemberID, nanoseconds: Int64)
    /// Answers a query about the cluster; nil while the cluster is not known, and the asker goes elsewhere.
    func answer(query: ClusterQuery) -> ClusterReport?
    /// A snapshot begins to arrive. `message` is the Raft message it belongs to, to be stepped once the snapshot is
    /// kept. nil refuses it.
    func beginSnapshot(_ message: Message, from member: MemberID) -> (any SnapshotSink)?
}

extension PeerTransportDelegate {
    public func removedFromCluster() {}
    public func measuredRoundTrip(to member: MemberID, nanoseconds: Int64) {}
}

/// A question who the cluster is.
public struct ClusterQuery: Sendable, Equatable {
    /// The asking member, or `.none`.
    public var from: MemberID
    /// Set if the asker says that it has moved.
    public var move: MoveNotice?
}

/// When messages are written to their connections. It only makes a difference on the event loop of the connection: from other threads they
/// are always written as soon as the loop gets to it.
public enum Departure: Sendable {
    /// Before `send` returns.
    case atOnce
    /// At the end of the loop's tick.
    case soon
    /// With the next message, or after a quarter of a millisecond.
    case whenConvenient
}

/// The messages of a member to its peers, and theirs to it, over TCP or local sockets. See `PeerProtocol`'s file for
/// what is promised.
///
/// Every method may be called from any thread. The delegate is kept for the transport's life.
public final class PeerTransport: Sendable {
    /// This member's identity. Peers are held to it in every handshake.
    public struct Identity: Sendable, Hashable {
        public var clusterID: UInt64
        public var memberID: MemberID
        public init(clusterID: UInt64, memberID: MemberID) {
            self.clusterID = clusterID
            self.memberID = memberID
        }
    }

    /// Bounds and times. The defaults suit a cluster in one data centre.
    public struct Options: Sendable {
        /// The largest payload of a frame that is sent or accepted. It must exceed the largest Raft message.
        public var maxFrameBytes = 64 << 20
        /// The most bytes that may be queued for a member; further messages are dropped.
        public var maxQueuedBytes = 64 << 20
        /// The memory that messages of a member may take while they wait for the delegate's side, before no more is read.
        public var maxWaitingBytes = 64 << 20
        /// The most bytes that are handed to a connection at once. Heartbeats wait for no more than this and the
        /// socket's buffer.
        public var writeSliceBytes = 256 << 10
        /// The most bytes of a snapshot that may wait for its sink before reading pauses.
        public var maxSnapshotBufferBytes = 4 << 20
        /// How long a connection may take to be made, and its handshake after it.
        public var connectTimeout = TimeAmount.seconds(3)
        /// How long sent bytes may stay unacknowledged before the connection is given up.
        public var unacknowledgedTimeout = TimeAmount.seconds(5)
        /// Connections kept at once, dialled ones included; more are closed as they come. A member has a few with each peer.
        public var maxConnections = 256
        /// How long a snapshot may make no progress.
        public var snapshotStallTimeout = TimeAmount.seconds(60)
        /// The wait before a connection is tried again: from the first, doubled each time, up to the second, with
        /// jitter.
        public var backoff = TimeAmount.milliseconds(20)...TimeAmount.seconds(1)
        /// Whether other sockets may listen on the same ports (SO_REUSEPORT).
        public var reusesPorts = false
        /// Accepts the connections on https and unixs addresses.
        public var tlsServer: TLSServer?
        /// Dials https and unixs addresses; nil trusts the system's authorities and shows no certificate.
        public var tlsClient: TLSClient?
        /// Dials with TLS also where a member's URL does not ask for it.
        public var dialsOnlyTLS = false
        /// Accepts only TLS, also on an address that does not ask for it.
        public var acceptsOnlyTLS = false
        /// Also accepts plain connections where it accepts TLS, while a cluster goes over to TLS.
        package var acceptsPlainToo = false
        /// Lets a test add handlers to a dialled connection, below everything else.
        var prepareDialled: (@Sendable (Channel) throws -> Void)?
        public init() {}
    }

    let identity: Identity
    let group: any EventLoopGroup
    let logger: Logger
    let delegate: any PeerTransportDelegate
    public let options: Options
    /// Where snapshots are read, written and waited for.
    let snapshotThreads = NIOThreadPool(numberOfThreads: 4)
    let registry = ConnectionRegistry()
    private let peers = NIOLockedValueBox<[MemberID: OutboundPeer]>([:])
    private let removedBox = NIOLockedValueBox<Set<MemberID>>([])
    private let lowestVersionBox = NIOLockedValueBox(PeerProtocol.lowestVersion)

    /// - Parameter group: runs the connections; it must outlive the transport.
    public init(
        identity: Identity, group: any EventLoopGroup, logger: Logger, delegate: any PeerTransportDelegate,
        options: Options = Options()
    ) {
        self.identity = identity
        self.group = group
        self.logger = logger
        self.delegate = delegate
        self.options = options
        snapshotThreads.start()
    }

    /// Starts to accept peers at `addresses`, all or none.
    ///
    /// - Returns: where it listens, in the order of `addresses`; of use when a port was 0.
    /// - Throws: `PeerListenError`.
    @discardableResult
    public func start(listen addresses: [PeerAddress]) async throws -> [SocketAddress] {
        var bound: [Channel] = []
        for address in addresses {
            do {
                let channel = try await listen(address)
                guard registry.insert(channel) else { throw ChannelError.ioOnClosedChannel }
                bound.append(channel)
            } catch {
                for channel in bound { try? await channel.close() }
                throw PeerListenError(address: address, reason: describeNetworkError(error))
            }
            logger.info("listening for peers", metadata: ["address": "\(address)"])
        }
        return bound.compactMap(\.localAddress)
    }

    private func listen(_ address: PeerAddress) async throws -> Channel {
        let tls = address.isSecure || options.acceptsOnlyTLS ? options.tlsServer : nil
        guard tls != nil || !address.isSecure else { throw WireError("no certificate is given") }
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 256)
            .childChannelOption(
                .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 2048, initial: 65536, maximum: 1 << 20)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let isSecure = tls != nil && !self.options.acceptsPlainToo
                    let insert = isSecure ? self.registry.insertStranger : self.registry.insert
                    guard insert(channel, self.options.maxConnections) else { throw ChannelError.ioOnClosedChannel }
                    if isSecure { try tls?.secure(channel) } else { try tls?.secureIfAsked(channel) }
                    try channel.pipeline.syncOperations.addHandler(InboundHandler(self, isSecure: isSecure))
                }
            }
        switch address {
        case .network(let host, let port, _):
            return
                try await bootstrap
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.socketOption(.init(rawValue: SO_REUSEPORT)), value: options.reusesPorts ? 1 : 0)
                .childChannelOptions(of: PeerSocket.options(unacknowledged: options.unacknowledgedTimeout))
                // Bind `localhost` as 127.0.0.1, because a resolver may give ::1 on one machine and 127.0.0.1 on another.
                .bind(host: host == "localhost" ? "127.0.0.1" : host, port: port).get()
        case .socket(let path, _):
            return try await bootstrap.bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
        }
    }

    /// Says who the other members are and where. Former members are disconnected, new ones are dialled, and this member
    /// itself is skipped.
    public func setPeers(_ addresses: [MemberID: [PeerAddress]]) {
        guard !registry.isClosed else { return }
        let removed = peers.withLockedValue { peers in
            var removed: [OutboundPeer] = []
            for (member, peer) in peers where addresses[member]?.isEmpty != false {
                removed.append(peer)
                peers[member] = nil
            }
            for (member, addresses) in addresses where member != identity.memberID && !addresses.isEmpty {
                if let peer = peers[member] {
                    peer.setAddresses(addresses)
                } else {
                    let peer = OutboundPeer(member, addresses: addresses, loop: group.next(), transport: self)
                    peers[member] = peer
                    peer.start()
                }
            }
            return removed
        }
        for peer in removed { peer.stop() }
    }

    /// Gives up a connection to a former address of the member, and dials its present ones.
    public func leaveFormerAddress(of member: MemberID) { peer(member)?.dialNow() }

    /// Sends messages, in order, without waiting. Messages to a member that is unknown, unreachable or too slow are
    /// dropped.
    public func send(_ messages: [(MemberID, PeerMessage)], _ departure: Departure = .soon) {
        let peers = self.peers.withLockedValue { $0 }
        // Collect the peers to wake, so that each event loop is woken only once for all messages.
        var woken: [OutboundPeer] = []
        for (member, message) in messages {
            guard let peer = peers[member] else { continue }
            let isLate = departure == .whenConvenient && peer.loop.inEventLoop
            guard peer.enqueue(message, isLate: isLate) else { continue }
            if isLate { peer.loop.scheduleTask(in: .microseconds(250)) { peer.wake() } } else { woken.append(peer) }
        }
        if departure == .atOnce {
            // Wake all peers of this loop, so that earlier messages that wait for the end of the tick are written now too.
            for peer in peers.values where peer.loop.inEventLoop { peer.wake() }
            woken.removeAll { $0.loop.inEventLoop }
        }
        while let loop = woken.first?.loop {
            let here = woken.filter { $0.loop === loop }
            woken.removeAll { $0.loop === loop }
            loop.execute { for peer in here { peer.wake() } }
        }
    }

    /// Refuses new connections with members whose newest protocol version is below `version`, because they could not read
    /// what is sent. The limit never falls.
    public func refuseVersions(below version: UInt16) { lowestVersionBox.withLockedValue { $0 = max($0, version) } }

    var lowestVersion: UInt16 { lowestVersionBox.withLockedValue { $0 } }

    /// Refuses these members from now on. Their streams are closed, so that they dial again and learn the reason.
    public func refuseRemoved(_ members: [MemberID]) {
        removedBox.withLockedValue { $0.formUnion(members) }
        for member in members { registry.stream(of: member)?.close(promise: nil) }
    }

    var removedMembers: Set<MemberID> { removedBox.withLockedValue { $0 } }

    func hello(to member: MemberID, _ kind: ConnectionKind) -> Hello {
        var hello = Hello(clusterID: identity.clusterID, from: identity.memberID, to: member, kind: kind)
        hello.lowestVersion = lowestVersion
        return hello
    }

    func peer(_ member: MemberID) -> OutboundPeer? { peers.withLockedValue { $0[member] } }

    /// The counters of every peer that is dialled.
    public func statistics() -> [MemberID: PeerStatistics] {
        peers.withLockedValue { $0 }.mapValues { peer in
            var statistics = peer.statistics
            statistics.receivedBytes = registry.receivedBytes(from: peer.member)
            return statistics
        }
    }

    /// Closes everything and returns when nothing is called any more. Queued messages that were not yet written are
    /// lost.
    public func shutdown() async {
        let connections = registry.close()
        let stopped = peers.withLockedValue { peers in
            defer { peers = [:] }
            return Array(peers.values)
        }
        for peer in stopped { peer.stop() }
        for channel in connections { channel.close(promise: nil) }
        for channel in connections { try? await channel.closeFuture.get() }
        for peer in stopped { await peer.settled() }
        try? await snapshotThreads.shutdownGracefully()
    }
}

/// The counters for one peer, since it became known.
public struct PeerStatistics: Sendable, Equatable {
    public var isConnected = false
    /// How often a working connection has ended.
    public var disconnections: UInt64 = 0
    /// Whether the connection leads to an address that the peer no longer has.
    public var isAtFormerAddress = false
    public var sentMessages: UInt64 = 0
    public var sentBytes: UInt64 = 0
    public var receivedBytes: UInt64 = 0
    /// Messages that were not sent, because the peer was out of reach or its queue full.
    public var droppedMessages: UInt64 = 0
}

/// Why a member cannot listen for its peers.
public struct PeerListenError: Error, Sendable, CustomStringConvertible {
    public let address: PeerAddress
    public let reason: String

    public init(address: PeerAddress, reason: String) {
        self.address = address
        self.reason = reason
    }

    public var description: String {
        "cannot listen for peers on \(address): \(reason); give --listen-peer-urls an address that this machine has and that no other program uses"
    }
}
