import EtcdClient
import NIOCore
import NIOHTTP1
import WebClient

/// Reads a server's `/metrics`, in Prometheus's text form.
enum MetricsScraper {
    /// Returns the page, which needs no login.
    static func read(_ given: EtcdEndpoint, access: EtcdAccess, timeout: Duration) async throws -> String {
        var options = EtcdClientOptions()
        access.apply(to: &options, endpoints: [given])
        let endpoint = given.resolved(hasTLSSettings: options.tls != nil)
        guard endpoint.socketPath == nil, let url = WebURL("\(endpoint.url)/metrics") else {
            throw CommandFailure("\(endpoint)/metrics: name an endpoint with a host and a port", .error)
        }
        let dialler = try Dialler(options.tls)
        let limit = TimeAmount(min(timeout, .seconds(3600)))
        var page: [UInt8] = []
        do {
            try await WebClient(connectTimeout: limit, tls: { try dialler.tlsClient() }).stream(
                .GET, url, headers: [:], body: [], patience: limit, onConnection: {},
                receive: { piece in
                    switch piece {
                    case .head(200, _): break
                    case .head(let status, _):
                        throw CommandFailure(
                            "\(endpoint)/metrics answers \(HTTPResponseStatus(statusCode: status))", .error)
                    case .body(let bytes): page += Array(buffer: bytes)
                    }
                })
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
