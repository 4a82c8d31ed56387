import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1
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
    ///   - moreBody: returns the next piece after `body`, and no bytes at the end. The head must give the whole length.
    ///   - patience: the longest wait for the next piece.
    ///   - bodyMayIdle: whether the patience applies only to the head.
    /// - Throws: ``Failure``, `CancellationError` or the error of `receive`.
    public func stream(
        _ head: HTTPRequestHead, body: [UInt8] = [], moreBody: (() async throws -> [UInt8])? = nil, to peer: Peer,
        patience: TimeAmount, bodyMayIdle: Bool = false,
        receive: (Piece) throws -> Void
    ) async throws {
        let timeout = Timeout(patience, of: bodyMayIdle ? .head : .eachPiece)
        try await exchange(head, body, moreBody, timeout, connect: { try await connect(to: peer) }, receive: receive)
    }

    /// Streams the answer of a URL in the same way, with TLS for `https` and through the URL's proxy.
    ///
    /// - Parameter onConnection: called before the first byte is sent. An earlier failure has not reached the server.
    /// - Throws: also ``ProxyError`` and `TLSError`.
    public func stream(
        _ method: HTTPMethod, _ url: WebURL, headers: HTTPHeaders, body: [UInt8], patience: TimeAmount,
        onConnection: () -> Void, receive: (Piece) async throws -> Void
    ) async throws {
        try await exchange(
            method, url, headers, body, Timeout(patience, of: .eachPiece), onConnection: onConnection, receive: receive)
    }

    /// A time limit, and the part of an exchange that it applies to.
    struct Timeout {
        enum Scope { case head, eachPiece, wholeAnswer }

        let amount: TimeAmount
        let scope: Scope

        init(_ amount: TimeAmount, of scope: Scope) {
            self.amount = amount
            self.scope = scope
        }
    }

    func exchange(
        _ method: HTTPMethod, _ url: WebURL, _ headers: HTTPHeaders, _ body: [UInt8], _ timeout: Timeout,
        onConnection: () -> Void, receive: (Piece) async throws -> Void
    ) async throws {
        var head = HTTPRequestHead(version: .http1_1, method: method, uri: url.target, headers: headers)
        head.headers.add(name: "Host", value: url.authority)
        if method != .GET { head.headers.add(name: "Content-Length", value: "\(body.count)") }
        let proxy = try proxies.proxy(for: url)
        // A proxy reads a plain request and forwards it. For https it only opens a tunnel.
        let forwarder = url.isSecure ? nil : proxy
        if let forwarder {
            head.uri = url.description
            head.headers.add(contentsOf: forwarder.proxyHeaders)
        }
        let rejection = NIOLockedValueBox<TLSError?>(nil)
        func connectToURL() async throws -> Connection {
            let connection = try await connect(to: url, through: proxy, timeout: timeout.amount) { error in
                rejection.withLockedValue { $0 = error }
            }
            onConnection()
            return connection
        }
        do {
            try await exchange(head, body, nil, timeout, connect: connectToURL) { piece in
                if let forwarder, case .head(407, _) = piece { throw ProxyError(forwarder, refuses: url, status: 407) }
                try await receive(piece)
            }
        } catch {
            // Prefer the TLS handshake's error, which says why the connection was closed. The failed write does not.
            throw rejection.withLockedValue { $0 } ?? error
        }
    }

    private func exchange(
        _ head: HTTPRequestHead, _ body: [UInt8], _ moreBody: (() async throws -> [UInt8])?, _ timeout: Timeout,
        connect: () async throws -> Connection,
        receive: (Piece) async throws -> Void
    ) async throws {
        let hasTimedOut = NIOLockedValueBox(false)
        var result = Result<Void, any Error>.failure(Failure.unreachable("the connection was closed"))
        do {
            let connection = try await connect()
            func startTimer() -> Scheduled<Void> {
                connection.channel.eventLoop.scheduleTask(in: timeout.amount) {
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
                    var piece = body
                    repeat {
                        for start in stride(from: 0, to: piece.count, by: 1 << 16) {
                            try await request.write(.body(.byteBuffer(.init(bytes: piece[start...].prefix(1 << 16)))))
                            guard timeout.scope != .wholeAnswer else { continue }
                            timer.cancel()
                            timer = startTimer()
                        }
                        do { piece = try await moreBody?() ?? [] } catch {
                            result = .failure(error)
                            return
                        }
                    } while !piece.isEmpty
                    try await request.write(.end(nil))
                } catch {}
                for try await part in parts {
                    if timeout.scope != .wholeAnswer { timer.cancel() }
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
                    if timeout.scope == .eachPiece { timer = startTimer() }
                }
            }
        } catch { result = .failure(Self.classify(error)) }
        try Task.checkCancellation()
        // An answer without a length seems complete when the timer closes its connection.
        if hasTimedOut.withLockedValue({ $0 }) { throw Failure.timedOut }
        try result.get()
    }
}
