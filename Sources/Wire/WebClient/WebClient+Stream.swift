import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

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
        try await stream(head, body, patience, bodyMayIdle, connect: { try await connect(to: peer) }, receive: receive)
    }

    /// Streams the answer of a URL in the same way, with TLS for `https`. It uses no proxy and follows no redirect.
    ///
    /// - Parameter onConnection: called before the first byte is sent. An earlier failure has not reached the server.
    /// - Throws: also `TLSError`.
    public func stream(
        _ method: HTTPMethod, _ url: WebURL, headers: HTTPHeaders, body: [UInt8], patience: TimeAmount,
        onConnection: () -> Void, receive: (Piece) async throws -> Void
    ) async throws {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: url.target, headers: headers)
        head.headers.add(name: "Host", value: url.authority)
        if method != .GET { head.headers.add(name: "Content-Length", value: "\(body.count)") }
        let tls = url.isSecure ? try tls() : nil
        let rejection = NIOLockedValueBox<TLSError?>(nil)
        func connectToURL() async throws -> Connection {
            let connection = try await connect(to: .tcp(host: url.host, port: url.port)) { channel in
                try tls?.secure(channel, host: url.host) { error in rejection.withLockedValue { $0 = error } }
            }
            onConnection()
            return connection
        }
        do { try await stream(head, body, patience, false, connect: connectToURL, receive: receive) } catch {
            // A write that meets the closed connection knows less than the handshake.
            throw rejection.withLockedValue { $0 } ?? error
        }
    }

    private func stream(
        _ head: HTTPRequestHead, _ body: [UInt8], _ patience: TimeAmount, _ bodyMayIdle: Bool,
        connect: () async throws -> Connection, receive: (Piece) async throws -> Void
    ) async throws {
        let hasTimedOut = NIOLockedValueBox(false)
        var result = Result<Void, any Error>.failure(Failure.unreachable("the connection was closed"))
        do {
            let connection = try await connect()
            func startTimer() -> Scheduled<Void> {
                connection.channel.eventLoop.scheduleTask(in: patience) {
                    hasTimedOut.withLockedValue { $0 = true }
                    connection.channel.close(promise: nil)
                }
            }
            var timer = startTimer()
            defer { timer.cancel() }
            try await connection.executeThenClose { parts, request in
                // A server may refuse a long body before its end. Its answer then says more than the failed write.
                do {
                    try await request.write(.head(head))
                    for start in stride(from: 0, to: body.count, by: 1 << 16) {
                        try await request.write(.body(.byteBuffer(.init(bytes: body[start...].prefix(1 << 16)))))
                        timer.cancel()
                        timer = startTimer()
                    }
                    try await request.write(.end(nil))
                } catch {}
                for try await part in parts {
                    timer.cancel()
                    do {
                        switch part {
                        case .head(let head): try await receive(.head(status: Int(head.status.code), head.headers))
                        case .body(let bytes): try await receive(.body(bytes))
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

    private func connect(to peer: Peer, secure: @escaping @Sendable (any Channel) throws -> Void = { _ in })
        async throws -> Connection
    {
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(connectTimeout)
        let channel =
            switch peer {
            case .unix(let path): bootstrap.connect(unixDomainSocketPath: path)
            case .tcp(let host, let port): bootstrap.connect(host: host, port: port)
            }
        return try await channel.flatMapThrowing { channel in
            guard channel.isActive else { throw Failure.unreachable("the connection was closed") }
            try secure(channel)
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            return try Connection(wrappingChannelSynchronously: channel)
        }.get()
    }
}
