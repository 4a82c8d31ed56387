import EtcdClient
import NIOCore
import NIOHTTP1
import WebClient

/// Reads a server's `/metrics`, in Prometheus's text form.
enum MetricsScraper {
    /// Returns the page.
    static func read(_ endpoint: EtcdEndpoint, timeout: Duration) async throws -> String {
        let limit = TimeAmount(min(timeout, .seconds(3600)))
        let head = HTTPRequestHead(
            version: .http1_1, method: .GET, uri: "/metrics", headers: ["host": "\(endpoint)", "connection": "close"])
        var page: [UInt8] = []
        do {
            try await WebClient(connectTimeout: limit).stream(
                head, to: .tcp(host: endpoint.host, port: endpoint.port), patience: limit
            ) { piece in
                switch piece {
                case .head(200, _): break
                case .head(let status, _):
                    throw CommandFailure(
                        "\(endpoint)/metrics answers \(HTTPResponseStatus(statusCode: status))", .error)
                case .body(let bytes): page += Array(buffer: bytes)
                }
            }
        } catch WebClient.Failure.unreachable(let reason), WebClient.Failure.unacceptable(let reason) {
            throw CommandFailure("\(endpoint)/metrics: \(reason)", .error)
        } catch WebClient.Failure.timedOut {
            throw CommandFailure("\(endpoint)/metrics: no answer within --command-timeout", .error)
        }
        return String(decoding: page, as: UTF8.self)
    }

    /// The value of a metric without labels.
    static func value(of name: String, in page: String) -> Double? {
        for line in page.split(separator: "\n") where line.hasPrefix(name + " ") {
            return Double(line.dropFirst(name.count + 1))
        }
        return nil
    }
}
