import CloudModel
import Foundation
import NIOCore
import NIOHTTP1
import TLS
import WebClient

/// A driver's network and clock.
package struct CloudLink: Sendable {
    package struct Request: Sendable {
        package var method: String
        package var url: String
        /// The names are in lower case.
        package var headers: [String: String]
        package var body: [UInt8]

        package init(_ method: String, _ url: String, headers: [String: String], body: [UInt8]) {
            self.method = method
            self.url = url
            self.headers = headers
            self.body = body
        }
    }

    package struct Answer: Sendable {
        package var status: Int
        /// The names are in lower case.
        package var headers: [String: String]
        package var body: [UInt8]

        package init(status: Int, headers: [String: String] = [:], body: [UInt8] = []) {
            self.status = status
            self.headers = headers
            self.body = body
        }
    }

    private static let largestAnswerMebibytes = 32

    /// Sends one request. It follows no redirect, because the request carries credentials.
    package var send: @Sendable (Request) async throws(CloudError) -> Answer
    package var sleep: @Sendable (Duration) async throws -> Void
    /// The seconds since 1970.
    package var now: @Sendable () -> Int

    package init(
        send: @escaping @Sendable (Request) async throws(CloudError) -> Answer,
        sleep: @escaping @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) },
        now: @escaping @Sendable () -> Int = { Int(Date().timeIntervalSince1970) }
    ) {
        self.send = send
        self.sleep = sleep
        self.now = now
    }

    /// Uses the real network, with the environment's proxies and the settings `ca-certificates` and `verify`.
    package init(settings: DriverSettings, environment: [String: String]) throws(CloudError) {
        let verifies = try settings.flag("verify") ?? true
        let tls: TLSClient
        do {
            if verifies, let authorities = settings["ca-certificates"] {
                tls = try TLSClient(authoritiesPEM: authorities)
            } else {
                tls = try TLSClient(verifies: verifies)
            }
        } catch { throw CloudError(.setting, "ca-certificates", detail: error.description) }
        let client = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: .seconds(10)) { tls }
        self.init { request async throws(CloudError) in try await Self.send(request, by: client) }
    }

    private static func send(_ request: Request, by client: WebClient) async throws(CloudError) -> Answer {
        guard let url = WebURL(request.url) else { throw CloudError(.unreachable, detail: "its address is no URL") }
        var headers = HTTPHeaders(request.headers.map { ($0.key, $0.value) })
        headers.add(name: "user-agent", value: "megam")
        var answer = WebClient.Answer.empty
        var wasConnected = false
        func receive(_ piece: WebClient.Piece) throws {
            try answer.append(piece, limitMebibytes: largestAnswerMebibytes)
        }
        do {
            try await client.stream(
                HTTPMethod(rawValue: request.method), url, headers: headers, body: request.body,
                patience: .seconds(60), onConnection: { wasConnected = true }, receive: receive)
        } catch { throw failure(error, at: String(request.url.prefix { $0 != "?" }), wasConnected: wasConnected) }
        return Answer(status: answer.status, headers: answer.headersByName, body: answer.body)
    }

    private static func failure(_ error: any Error, at url: String, wasConnected: Bool) -> CloudError {
        var mayHaveArrived = wasConnected
        var reason = "\(error)"
        switch error {
        case let error as TLSError where error.reason == .unknownAuthority:
            return CloudError(
                .setting, "ca-certificates", detail: "\(url): \(reason)",
                advice: "name the file of the cloud's certificate authority by --set ca-certificates=FILE")
        // Only a broken record can come after the handshake.
        case let error as TLSError: mayHaveArrived = error.reason == .protocolViolation
        case is ProxyError: mayHaveArrived = false
        case WebClient.Failure.unreachable(let text), WebClient.Failure.unacceptable(let text): reason = text
        case WebClient.Failure.timedOut: reason = "no answer for 60 s"
        case is CancellationError: reason = "the call was cancelled"
        default: break
        }
        return CloudError(mayHaveArrived ? .noAnswer : .unreachable, detail: "\(url): \(reason)")
    }
}
