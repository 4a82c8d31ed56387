import CloudModel
import Foundation
import GRPC
import HostPort
import NIOCore
import NIOPosix
import Synchronization
import Waiting

/// Serves the packages of a folder by plain HTTP, and no other file. They are no secret, and their reader has their digests.
final class PackageServer: RPCLoopService, Sendable {
    static let standardPort = 2391
    /// A machine that is turned away asks again.
    private static let mostConnections = 128
    private static let mostConnectionsOfAddress = 8
    private static let partBytes = 256 << 10
    /// A client must take a part in this time, or its connection ends.
    private static let stepTime = TimeAmount.seconds(20)
    /// The disk may block, so the server has a thread of its own. It starts with the first server.
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    private let folder: String
    /// By the client's address.
    private let connections = Mutex<[String: Int]>([:])

    private init(folder: String) { self.folder = folder }

    /// Returns this machine's address on the route to the cluster. The kernel's table answers, and no packet is sent.
    static func ownAddress(towards hosts: [String]) async throws(CloudError) -> String {
        for host in hosts.filter({ !HostAndPort.isLoopback($0) }) + hosts {
            guard let socket = try? await DatagramBootstrap(group: group).connect(host: host, port: standardPort).get()
            else { continue }
            defer { socket.close(promise: nil) }
            if let address = socket.localAddress?.ipAddress { return address }
        }
        throw CloudError(
            .setting, "--advertise-client-urls", detail: "this engine has no route to \(hosts.joined(separator: ", "))",
            advice: "let the members advertise addresses that other machines reach")
    }

    /// Serves until the process ends, and returns the port. That is a free one if the standard port is taken.
    ///
    /// In that case it also opens the standard port as soon as that is free, because machines may have been sent to the
    /// process that held it, which served the same folder.
    static func listen(at host: String, serving folder: PackageFolder) async throws -> Int {
        let service = PackageServer(folder: folder.path)
        var options = RPCServerOptions()
        options.maxConnections = mostConnections
        options.maxConcurrentStreams = 1
        options.maxHTTPBodyBytes = 1_024
        options.prepareTransport = { try service.admit($0) }
        let server = try await RPCServer(group: group, methods: [], options: options) { _ in service }
        if (try? await server.listen(host: host, port: standardPort)) != nil { return standardPort }
        let port = try await server.listen(host: host, port: 0).port ?? 0
        Task.detached {
            try await poll(every: .seconds(5), pausingFirst: true) {
                (try? await server.listen(host: host, port: standardPort)) != nil
            }
        }
        return port
    }

    private func admit(_ channel: any Channel) throws {
        let address = channel.remoteAddress?.ipAddress ?? ""
        try connections.withLock { counts in
            guard counts[address, default: 0] < Self.mostConnectionsOfAddress else {
                throw ChannelError.operationUnsupported
            }
            counts[address, default: 0] += 1
        }
        channel.closeFuture.whenComplete { _ in
            self.connections.withLock { $0[address] = $0[address].flatMap { $0 > 1 ? $0 - 1 : nil } }
        }
        try channel.pipeline.syncOperations.addHandler(LeastRate(bytes: Self.partBytes, in: Self.stepTime))
    }

    /// There are no gRPC methods, so no call comes.
    func handle(_ batch: [RPCEvent]) {}

    func handleHTTP(_ exchange: HTTPExchange) {
        guard exchange.method == "GET" else { return exchange.respond(status: 405, headers: [("allow", "GET")]) }
        guard let (file, size) = open(exchange.uri) else { return exchange.respond(status: 404) }
        exchange.startStreaming(status: 200)
        send(size, of: file, to: exchange)
    }

    /// Returns nil if the path names no package. The file closes with its last reference.
    private func open(_ uri: String) -> (file: FileHandle, size: Int)? {
        guard let name = uri.dropFirst().removingPercentEncoding, PackageFile(name: name) != nil,
            let file = FileHandle(forReadingAtPath: "\(folder)/\(name)")
        else { return nil }
        var status = stat()
        return fstat(file.fileDescriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
            ? (file, Int(status.st_size)) : nil
    }

    /// Only one part is in memory. After a failed read the answer gets no end, so that the client tries again.
    private func send(_ bytesLeft: Int, of file: FileHandle, to exchange: HTTPExchange) {
        guard bytesLeft > 0 else { return exchange.finish() }
        guard let part = try? file.read(upToCount: min(bytesLeft, Self.partBytes)), !part.isEmpty else { return }
        exchange.write(part.withUnsafeBytes { ByteBuffer(bytes: $0) })
        exchange.whenDrained { self.send(bytesLeft - part.count, of: file, to: exchange) }
    }
}

/// Closes a connection on which too few bytes are sent in time. Otherwise a client could hold one of the limited connections
/// by making small requests or by not reading.
private final class LeastRate: ChannelOutboundHandler {
    typealias OutboundIn = IOData

    private let bytes: Int
    private let time: TimeAmount
    private var written = 0
    private var deadline: Scheduled<Void>?

    init(bytes: Int, in time: TimeAmount) {
        self.bytes = bytes
        self.time = time
    }

    func handlerAdded(context: ChannelHandlerContext) { extendDeadline(of: context.channel) }
    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        written += Self.unwrapOutboundIn(data).readableBytes
        if written >= bytes { extendDeadline(of: context.channel) }
        context.write(data, promise: promise)
    }

    private func extendDeadline(of channel: any Channel) {
        written = 0
        deadline?.cancel()
        deadline = channel.eventLoop.scheduleTask(in: time) { channel.close(promise: nil) }
    }
}
