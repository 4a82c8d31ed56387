/// The requests that a listener serves. The server itself keeps gRPC calls from the listeners that have none;
/// ``RPCServerOptions/admitsHTTP`` decides about HTTP requests.
public enum ListenerRole: Sendable {
    /// gRPC and HTTP.
    case all
    /// Only gRPC.
    case grpc
    /// Only HTTP.
    case http
    /// Only the pages for probes and metrics.
    case status

    var servesCalls: Bool { self == .all || self == .grpc }
}
