import Foundation
import NIOCore
import NIOHTTP1
import TLS
import WebClient

/// The network and the clock of an ``AcmeClient``.
package struct AcmeLink: Sendable {
    package struct Answer: Sendable {
        package var status: Int
        /// The names are in lower case.
        package var headers: [String: String] = [:]
        package var body: [UInt8] = []
    }

    private static let largestAnswerMebibytes = 1

    /// Sends a POST if there is a body, and else a GET.
    var send: @Sendable (_ url: WebURL, _ body: [UInt8]?) async throws -> Answer
    var sleep: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }
    var now: @Sendable () -> Date = { Date() }
}

extension AcmeLink {
    /// Uses the real network, with the environment's proxies.
    ///
    /// - Parameter trusted: the certificates in PEM that sign the service's own; nil for those of the system.
    package init(trusting trusted: String?, environment: [String: String]) {
        let client = WebClient(proxies: ProxyRules(environment: environment), connectTimeout: .seconds(10)) {
            try trusted.map { try TLSClient(authoritiesPEM: $0) } ?? TLSClient()
        }
        self.init { url, body in
            do { return try await Self.send(url, body, by: client) } catch {
                try Task.checkCancellation()
                throw AcmeError(.unreachable, "\(url): \(Self.reason(for: error))")
            }
        }
    }

    private static func send(_ url: WebURL, _ body: [UInt8]?, by client: WebClient) async throws -> Answer {
        var headers: HTTPHeaders = ["user-agent": "megam"]
        if body != nil { headers.add(name: "content-type", value: "application/jose+json") }
        var answer = WebClient.Answer.empty
        func receive(_ piece: WebClient.Piece) throws {
            try answer.append(piece, limitMebibytes: largestAnswerMebibytes)
        }
        try await client.stream(
            body == nil ? .GET : .POST, url, headers: headers, body: body ?? [], patience: .seconds(30),
            onConnection: {}, receive: receive)
        return Answer(status: answer.status, headers: answer.headersByName, body: answer.body)
    }

    private static func reason(for error: any Error) -> String {
        switch error {
        case WebClient.Failure.unreachable(let text), WebClient.Failure.unacceptable(let text): text
        case WebClient.Failure.timedOut: "no answer for 30 s"
        case let error as TLSError where error.reason == .unknownAuthority:
            "\(error); name its authority by megam certificates acme set --trust FILE"
        default: "\(error)"
        }
    }
}

extension AcmeLink.Answer {
    /// A wrong header must not end all orders for good.
    private static let longestPauseSeconds = 7 * 86_400

    /// Reads `Retry-After`, which is a number of seconds or a date such as `Wed, 21 Oct 2015 07:28:00 GMT`.
    func retryAfterSeconds(at now: Date) -> Int? {
        guard let text = headers["retry-after"] else { return nil }
        let seconds = Int(text) ?? Self.date(text).map { Int($0.timeIntervalSince(now).rounded(.up)) }
        return seconds.map { min(max($0, 0), Self.longestPauseSeconds) }
    }

    private static func date(_ text: String) -> Date? {
        let months = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(separator: " ")
        let words = text.split(separator: " ")
        guard words.count == 6, words[3].count == 4, let month = months.firstIndex(of: words[2]) else { return nil }
        let day = "\(words[3])-\(month < 9 ? "0" : "")\(month + 1)-\(words[1])"
        return try? Date("\(day)T\(words[4])Z", strategy: .iso8601)
    }
}
