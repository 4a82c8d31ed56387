import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

/// A small HTTP/1.1 client for rare requests: one connection for each, with TLS, a proxy, redirects and the login of a URL.
///
/// An answer has at most 4 MiB, and a request follows at most five redirects, never from `https` to `http`.
public struct WebClient: Sendable {
    /// A complete answer of any status.
    public struct Answer: Sendable {
        public var status: Int
        public var headers: HTTPHeaders
        public var body: [UInt8]
    }

    /// Why there is no answer.
    public enum Failure: Error {
        /// The connection was refused or lost. A later attempt may succeed.
        case unreachable(String)
        /// The connection stood, but the answer was not complete in time.
        case timedOut
        /// The other side broke the rules or the limits.
        case unacceptable(String)
    }

    private let proxy: WebURL?
    let connectTimeout: TimeAmount
    let tls: @Sendable () throws -> TLSClient

    /// - Parameter tls: called for each connection that needs TLS.
    public init(
        proxy: WebURL? = nil, connectTimeout: TimeAmount,
        tls: @escaping @Sendable () throws -> TLSClient = { try TLSClient() }
    ) {
        self.proxy = proxy
        self.connectTimeout = connectTimeout
        self.tls = tls
    }

    /// Sends a GET, or a PUT if there is an encoded `form`.
    /// - Throws: ``Failure``, `TLSError` or `CancellationError`.
    public func request(_ url: WebURL, putting form: String? = nil, timeout: TimeAmount) async throws -> Answer {
        var url = url
        for _ in 0...5 {
            let answer = try await requestOnce(url, form, timeout)
            guard [301, 302, 307, 308].contains(answer.status) else { return answer }
            guard let next = answer.headers.first(name: "location").flatMap(url.resolving),
                next.isSecure || !url.isSecure
            else { throw Failure.unacceptable("a redirect leads to no URL, or from https to http") }
            url = next
        }
        throw Failure.unacceptable("more than five redirects")
    }

    private func requestOnce(_ url: WebURL, _ form: String?, _ timeout: TimeAmount) async throws -> Answer {
        do {
            let first = proxy ?? url
            let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connectTimeout(connectTimeout).connect(host: first.host, port: first.port).get()
            defer { channel.close(promise: nil) }
            return try await withTaskCancellationHandler {
                try await converse(on: channel, url, form, deadline: .now() + timeout)
            } onCancel: {
                channel.close(promise: nil)
            }
        } catch {
            try Task.checkCancellation()
            throw Self.classify(error)
        }
    }

    private func converse(on channel: any Channel, _ url: WebURL, _ form: String?, deadline: NIODeadline) async throws
        -> Answer
    {
        var head = HTTPRequestHead(
            version: .http1_1, method: form == nil ? .GET : .PUT, uri: url.target,
            headers: ["Host": url.authority, "User-Agent": "gulp"])
        if let login = url.authorization { head.headers.add(name: "Authorization", value: login) }
        if let form {
            head.headers.add(name: "Content-Type", value: "application/x-www-form-urlencoded")
            head.headers.add(name: "Content-Length", value: "\(form.utf8.count)")
        }
        var hop = url
        if let proxy {
            let login = proxy.authorization.map { [("Proxy-Authorization", $0)] } ?? []
            if url.isSecure {
                let tunnel = HTTPRequestHead(
                    version: .http1_1, method: .CONNECT, uri: url.hostAndPort,
                    headers: HTTPHeaders([("Host", url.hostAndPort)] + login))
                let status = try await exchange(tunnel, nil, with: proxy, on: channel, deadline: deadline).status
                guard status / 100 == 2 else {
                    let text = "the proxy \(proxy) answers CONNECT with HTTP \(status)"
                    throw status >= 500 ? Failure.unreachable(text) : Failure.unacceptable(text)
                }
                for name in ["reader", "decoder", "encoder"] {
                    try await channel.pipeline.removeHandler(name: name).get()
                }
            } else {
                hop = proxy
                head.uri = url.description
                head.headers.add(contentsOf: login)
            }
        }
        return try await exchange(head, form, with: hop, on: channel, deadline: deadline)
    }

    private func exchange(
        _ head: HTTPRequestHead, _ body: String?, with hop: WebURL, on channel: any Channel, deadline: NIODeadline
    ) async throws -> Answer {
        let tls = hop.isSecure ? try tls() : nil
        let answer: EventLoopFuture<Answer> = try await channel.eventLoop.submit {
            try tls?.secure(channel, host: hop.host)
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(HTTPRequestEncoder(), name: "encoder")
            try pipeline.addHandler(ByteToMessageHandler(HTTPResponseDecoder()), name: "decoder")
            let promise = channel.eventLoop.makePromise(of: Answer.self)
            do { try pipeline.addHandler(AnswerReader(promise), name: "reader") } catch { promise.fail(error) }
            let timer = channel.eventLoop.scheduleTask(deadline: deadline) { promise.fail(Failure.timedOut) }
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            if let body {
                channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(string: body))), promise: nil)
            }
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
            return promise.futureResult.always { _ in timer.cancel() }
        }.get()
        return try await answer.get()
    }

    static func classify(_ error: any Error) -> any Error {
        switch error {
        case is Failure, is TLSError: error
        case HTTPParserError.invalidEOFState: Failure.unreachable("the connection was closed")
        case is HTTPParserError: Failure.unacceptable("the answer is not HTTP")
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { classify($0.error) }
                ?? Failure.unreachable("cannot resolve \(error.host)")
        case let error as IOError: Failure.unreachable(String(cString: strerror(error.errnoCode)))
        default: Failure.unreachable("\(error)")
        }
    }
}
