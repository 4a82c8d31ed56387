import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
import NIOPosix

extension WebClient {
    /// A server that speaks HTTP without TLS.
    public enum Peer: Hashable, Sendable {
        case unix(path: String)
        case tcp(host: String, port: Int)
    }

    /// The status of an answer, or a piece of its body.
    public enum Piece: Sendable {
        case head(status: Int, HTTPHeaders)
        case body(ByteBuffer)
    }

    /// Sends a request straight to `peer`, and passes on an answer of any length as it arrives. A slow `receive` slows
    /// the server down.
    ///
    /// - Parameters:
    ///   - patience: the longest wait for the next piece.
    ///   - bodyMayIdle: whether the patience applies only to the head.
    /// - Throws: ``Failure``, `CancellationError` or the error of `receive`.
    public func stream(
        _ head: HTTPRequestHead, body: [UInt8] = [], to peer: Peer, patience: TimeAmount, bodyMayIdle: Bool = false,
        receive: (Piece) throws -> Void
    ) async throws {
        let hasTimedOut = NIOLockedValueBox(false)
        var result = Result<Void, any Error>.failure(Failure.unreachable("the connection was closed"))
        do {
            let connection = try await connect(to: peer)
            func startTimer() -> Scheduled<Void> {
                connection.channel.eventLoop.scheduleTask(in: patience) {
                    hasTimedOut.withLockedValue { $0 = true }
                    connection.channel.close(promise: nil)
                }
            }
            var timer = startTimer()
            defer { timer.cancel() }
            try await connection.executeThenClose { parts, request in
                try await request.write(contentsOf: [.head(head), .body(.byteBuffer(.init(bytes: body))), .end(nil)])
                for try await part in parts {
                    timer.cancel()
                    do {
                        switch part {
                        case .head(let head): try receive(.head(status: Int(head.status.code), head.headers))
                        case .body(let bytes): try receive(.body(bytes))
                        case .end:
                            result = .success(())
                            return
                        }
                    } catch {
                        result = .failure(error)
                        return
                    }
                    if !bodyMayIdle { timer = startTimer() }
                }
            }
        } catch { result = .failure(Self.classify(error)) }
        try Task.checkCancellation()
        // An answer without a length seems complete when the timer closes its connection.
        if hasTimedOut.withLockedValue({ $0 }) { throw Failure.timedOut }
        try result.get()
    }

    private typealias Connection = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>

    private func connect(to peer: Peer) async throws -> Connection {
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(connectTimeout)
        let channel =
            switch peer {
            case .unix(let path): bootstrap.connect(unixDomainSocketPath: path)
            case .tcp(let host, let port): bootstrap.connect(host: host, port: port)
            }
        return try await channel.flatMapThrowing { channel in
            guard channel.isActive else { throw Failure.unreachable("the connection was closed") }
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            return try Connection(wrappingChannelSynchronously: channel)
        }.get()
    }
}
