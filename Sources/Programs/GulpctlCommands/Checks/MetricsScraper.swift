import EtcdClient
import NIOCore
import NIOHTTP1
import NIOPosix

/// What a server says at `/metrics`, in Prometheus's text form.
enum MetricsScraper {
    /// Gets the page by HTTP/1.1.
    static func read(_ endpoint: EtcdEndpoint, timeout: Duration) async throws -> String {
        typealias Exchange = NIOAsyncChannel<HTTPClientResponsePart, HTTPClientRequestPart>
        let limit = TimeAmount.milliseconds(Int64(clamping: Int(min(timeout, .seconds(3600)) / .milliseconds(1))))
        let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(limit)
            .connect(host: endpoint.host, port: endpoint.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHTTPClientHandlers()
                    return try Exchange(wrappingChannelSynchronously: channel)
                }
            }
        // A server that accepts and says nothing ends with the connection.
        let expiry = channel.channel.eventLoop.scheduleTask(in: limit) { [channel = channel.channel] in
            channel.close(promise: nil)
        }
        defer { expiry.cancel() }
        return try await channel.executeThenClose { inbound, outbound in
            let headers: HTTPHeaders = ["host": "\(endpoint)", "connection": "close"]
            try await outbound.write(
                .head(HTTPRequestHead(version: .http1_1, method: .GET, uri: "/metrics", headers: headers)))
            try await outbound.write(.end(nil))
            var page = ""
            for try await part in inbound {
                switch part {
                case .head(let head) where head.status != .ok:
                    throw CommandFailure("\(endpoint)/metrics answers \(head.status)", .error)
                case .head: continue
                case .body(let bytes): page += String(buffer: bytes)
                case .end: return page
                }
            }
            throw CommandFailure("\(endpoint)/metrics ended in the middle", .error)
        }
    }

    /// The value of a metric without labels.
    static func value(of name: String, in page: String) -> Double? {
        for line in page.split(separator: "\n") where line.hasPrefix(name + " ") {
            return Double(line.dropFirst(name.count + 1))
        }
        return nil
    }
}
