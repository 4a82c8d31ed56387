import Foundation
import NIOCore
import NIOHTTP1
import Retry
import TLS
import Waiting
import WebClient

/// # GatewayClient: calls to the REST API of a megam-gateway
///
/// It knows the API's conventions (JSON, pages, problems, server-sent events) and none of its routes. A path is given as
/// its segments below `/v2`. Calls throw ``GatewayError`` or `CancellationError`.
///
/// A call is tried again until its timeout, so that a restart of the gateway goes unnoticed. A change is sent again only
/// if it has certainly not arrived. With a ``GatewayRoster`` it goes to the cluster's next gateway. Redirects are not followed,
/// because the credentials must go nowhere else.
/// Calls go through the proxy that the process's environment names (`ProxyRules`).
public struct GatewayClient: Sendable {
    public enum Method: String, Sendable {
        case get = "GET"
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    /// Parameters by name; nil values are left out.
    public typealias Query = [String: String?]

    /// A route that waits for news may be asked to wait this long. Streams send heartbeats as often.
    public static let longestWaitSeconds = 15
    /// The limit of an answer that is read whole.
    private static let mostAnswerBytes = 512 << 20

    public let address: GatewayAddress
    /// A session's token or a key.
    public var token: String?
    private let timeout: Duration
    private let web: WebClient
    private var roster: GatewayRoster?

    /// - Parameters:
    ///   - authorities: a PEM file with the certificates to trust; nil for those of the system.
    ///   - timeout: how long the gateway may be unreachable. A gateway that has accepted a call gets 20 seconds more to
    ///     answer.
    ///   - roster: counts only with `authorities`, and for HTTPS.
    public init(
        _ address: GatewayAddress, token: String?, authorities: String? = nil, timeout: Duration,
        roster: GatewayRoster? = nil
    ) {
        self.address = address
        if authorities != nil, address.description.lowercased().hasPrefix("https:") { self.roster = roster }
        self.token = token
        self.timeout = min(timeout, .seconds(86_400))
        let proxies = ProxyRules(environment: ProcessInfo.processInfo.environment)
        // Connecting to a machine that is switched off hangs until the timeout. If there are other gateways, allow only a
        // third of the time, so that the rest is left for them.
        let connecting: Duration = self.roster?.hasOthers == true ? self.timeout / 3 : self.timeout
        web = WebClient(proxies: proxies, connectTimeout: TimeAmount(connecting)) {
            try TLSClient(authorities: authorities)
        }
    }

    /// Makes a client that accepts any server, and so has no token. The caller must be able to check the answer itself.
    package init(unverified address: GatewayAddress, timeout: Duration) {
        self.address = address
        self.timeout = timeout
        let proxies = ProxyRules(environment: ProcessInfo.processInfo.environment)
        web = WebClient(proxies: proxies, connectTimeout: TimeAmount(timeout)) { try TLSClient(verifies: false) }
    }

    /// Reads a document.
    public func get<Answer: Decodable>(_ path: [String], query: Query = [:]) async throws -> Answer {
        try await send(.get, path, query: query)
    }

    /// Reads all pages of a list.
    public func list<Item: Decodable>(_ path: [String], query: Query = [:]) async throws -> [Item] {
        var query = query.merging(["limit": "1000"]) { given, _ in given }
        var items: [Item] = []
        while true {
            let page: Page<Item> = try await get(path, query: query)
            items += page.items
            guard let next = page.next, next != query["cursor"] else { return items }
            query["cursor"] = next
        }
    }

    /// A part of a list.
    public struct Page<Item: Decodable>: Decodable {
        public var items: [Item]
        public var next: String?
    }

    /// Sends a document, and reads the answer.
    ///
    /// - Parameter mayRepeat: whether it does no harm if the call arrives twice.
    public func send<Answer: Decodable>(
        _ method: Method, _ path: [String], query: Query = [:], body: (any Encodable)? = nil, mayRepeat: Bool = false
    ) async throws -> Answer {
        var request = try Request(method, path, query, body, mayRepeat: mayRepeat)
        if let id = try await upload(request.body) {
            request.query["upload"] = id
            request.body = []
        }
        return try decode(await answer(to: request))
    }

    /// Sends a document, and ignores the body of the answer.
    public func perform(
        _ method: Method, _ path: [String], query: Query = [:], body: (any Encodable)? = nil, mayRepeat: Bool = false
    )
        async throws
    {
        _ = try await answer(to: Request(method, path, query, body, mayRepeat: mayRepeat))
    }

    /// Passes on an answer of any length as it arrives. It throws if the answer breaks off.
    public func download(_ path: [String], query: Query = [:], receive: ([UInt8]) throws -> Void) async throws {
        try await stream(Request(.get, path, query, nil, mayRepeat: true), receive: receive)
    }

    /// Passes on the name and the data of each server-sent event, until the gateway ends the stream.
    ///
    /// - Parameters:
    ///   - body: makes the call a POST.
    ///   - mayRepeat: whether it does no harm if the call arrives twice.
    public func events(
        _ path: [String], query: Query = [:], body: (any Encodable)? = nil, mayRepeat: Bool = true,
        receive: (_ name: String, _ data: [UInt8]) async throws -> Void
    ) async throws {
        var parser = EventParser()
        try await stream(Request(body == nil ? .get : .post, path, query, body, mayRepeat: mayRepeat)) { bytes in
            for event in try parser.events(endingIn: bytes) where event.name != "heartbeat" {
                if event.name == "problem" { throw GatewayError(status: 500, body: event.data, from: address) }
                try await receive(event.name, event.data)
            }
        }
    }

    /// Reads JSON that the gateway has sent.
    public func decode<Value: Decodable>(_ json: [UInt8]) throws -> Value {
        do { return try JSONDecoder().decode(Value.self, from: Data(json)) } catch {
            throw GatewayError("the answer of \(address) cannot be read; is it a megam-gateway, and of this release?")
        }
    }

    private struct Request {
        let method: Method
        let path: [String]
        var query: Query
        var body: [UInt8]
        let mayRepeat: Bool

        init(_ method: Method, _ path: [String], _ query: Query, _ body: (any Encodable)?, mayRepeat: Bool) throws {
            (self.method, self.path, self.query, self.mayRepeat) = (method, path, query, mayRepeat || method == .get)
            let encoder = JSONEncoder()
            encoder.outputFormatting = .withoutEscapingSlashes
            self.body = try body.map { Array(try encoder.encode($0)) } ?? []
        }
    }

    private func answer(to request: Request) async throws -> [UInt8] {
        try await retrying {
            var answer: [UInt8] = []
            try await sendOnce(request) { bytes in
                answer += bytes
                if answer.count > Self.mostAnswerBytes {
                    throw GatewayError("the answer is over 512 MiB; ask for less")
                }
            }
            return answer
        }
    }

    private func stream(_ request: Request, receive: ([UInt8]) async throws -> Void) async throws {
        var hasBegun = false
        try await retrying(unless: hasBegun) {
            try await sendOnce(request) { bytes in
                hasBegun = true
                try await receive(bytes)
            }
        }
    }

    private func retrying<Value>(unless isTooLate: @autoclosure () -> Bool = false, _ attempt: () async throws -> Value)
        async throws -> Value
    {
        try await BackOff(first: .milliseconds(50), longest: .seconds(1)).retry(until: .now + timeout, attempt) {
            error, _ in
            (error as? GatewayError).map { $0.isOutage && !$0.mayHaveBeenDone && !isTooLate() } ?? false
        }
    }

    private func sendOnce(_ request: Request, receive: ([UInt8]) async throws -> Void) async throws {
        var headers: HTTPHeaders = ["User-Agent": "megam"]
        if let token { headers.add(name: "Authorization", value: "Bearer \(token)") }
        if !request.body.isEmpty { headers.add(name: "Content-Type", value: "application/json") }
        var (isConnected, status, problem) = (false, 0, [UInt8]())
        let address: GatewayAddress = roster?.present ?? self.address
        var location: String?
        var failure: GatewayError
        do {
            try await web.stream(
                HTTPMethod(rawValue: request.method.rawValue), address.url(request.path, request.query),
                headers: headers, body: request.body, patience: TimeAmount(timeout + .seconds(20)),
                onConnection: { isConnected = true },
                receive: { piece in
                    switch piece {
                    case .head(let code, let headers):
                        (status, location) = (code, headers.first(name: "location"))
                        if let others = headers.first(name: GatewayRoster.header) {
                            roster?.learn(others, from: address)
                        }
                    case .body(let bytes) where status / 100 == 2: try await receive(Array(buffer: bytes))
                    case .body(let bytes): if problem.count < 1 << 20 { problem += Array(buffer: bytes) }
                    }
                })
            if status / 100 == 2 { return }
            failure = GatewayError(status: status, body: problem, location: location, from: address)
        } catch let error as WebClient.Failure {
            failure = GatewayError(error, from: address)
        } catch let error as ProxyError {
            throw GatewayError("\(address): \(error); to use no proxy for this gateway, add its host to NO_PROXY")
        } catch let error as TLSError where address != self.address {
            // An address from the roster may belong to another server by now. The handshake has failed before the request
            // was sent, so treat the gateway as unreachable.
            (failure, isConnected) = (GatewayError(.unreachable("\(error)"), from: address), false)
        } catch let error as TLSError {
            throw GatewayError(
                "\(address): \(error); check the URL, and name a private authority by megam login --cacert or MEGAM_CACERT. "
                    + "After a rotation of the cluster's authority, run megam login \(address) --authority FINGERPRINT; an admin's megam store authority prints that"
            )
        }
        if failure.isOutage { roster?.noteFailure(of: address) }
        if failure.isOutage, isConnected, !request.mayRepeat { failure.noteDoubt() }
        throw failure
    }
}
