import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

/// # WebClient: the project's HTTP/1.1 client
///
/// It opens one connection for each request. A request for a URL uses TLS for `https`, and a proxy if the client's
/// ``ProxyRules`` name one. A request to a ``Peer`` always goes straight to that socket.
///
/// `request` reads an answer of at most 4 MiB, and follows at most five redirects, never from `https` to `http`.
/// `stream` passes on an answer of any length, and follows no redirect. `KeptConnections` is for many requests to one server.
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

    private static let largestBodyMebibytes = 4

    /// Says to which IP addresses no connection is opened. It sees them after a name has been resolved.
    package var isClosed: (@Sendable (_ address: String) -> Bool)?
    /// The mark by which the packet filter knows its connections. Setting one needs CAP_NET_ADMIN.
    package var packetMark: UInt32?
    let proxies: ProxyRules
    let connectTimeout: TimeAmount
    let tls: @Sendable () throws -> TLSClient

    /// - Parameters:
    ///   - proxies: none by default, because calls within a cluster must not depend on the environment.
    ///   - tls: called for each connection that needs TLS, also to a proxy.
    public init(
        proxies: ProxyRules = .direct, connectTimeout: TimeAmount,
        tls: @escaping @Sendable () throws -> TLSClient = { try TLSClient() }
    ) {
        self.proxies = proxies
        self.connectTimeout = connectTimeout
        self.tls = tls
    }

    /// Sends a GET, or a PUT if there is an encoded `form`.
    /// - Throws: ``Failure``, ``ProxyError``, `TLSError` or `CancellationError`.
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
        var headers: HTTPHeaders = ["User-Agent": "gulp"]
        if let login = url.authorization { headers.add(name: "Authorization", value: login) }
        if form != nil { headers.add(name: "Content-Type", value: "application/x-www-form-urlencoded") }
        var answer = Answer.empty
        try await exchange(
            form == nil ? .GET : .PUT, url, headers, Array((form ?? "").utf8), Timeout(timeout, of: .wholeAnswer),
            onConnection: {},
            receive: { try answer.append($0, limitMebibytes: Self.largestBodyMebibytes) })
        return answer
    }

    static func classify(_ error: any Error) -> any Error {
        switch error {
        case is Failure, is ProxyError, is TLSError: error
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
