/// A request that an ingress node has answered for a route with `log: true`.
public struct LoggedRequest: Record {
    /// When the request began.
    public var time: Timestamp
    /// The name of the ingress node.
    public var door: String?
    /// The client's IP address.
    public var client: String
    public var method: String
    public var host: String
    /// It lacks the query, which often holds a token.
    public var path: String
    /// -1 if the client left before an answer.
    public var status: Int
    /// The size of the answer, with its headers.
    public var bytes: Int64
    public var milliseconds: Int64
    /// Absent if the ingress node itself has answered.
    public var instance: String?

    public init(
        time: Timestamp, client: String, method: String, host: String, path: String, status: Int, bytes: Int64,
        milliseconds: Int64
    ) {
        self.time = time
        self.client = client
        self.method = method
        self.host = host
        self.path = path
        self.status = status
        self.bytes = bytes
        self.milliseconds = milliseconds
    }
}

/// The latest requests to the routes of an assembly.
public struct RequestLog: Record {
    /// Asks an ingress node's agent for the log of one launch.
    public struct Query: Record {
        public var assembly: String
        /// The revision that created the assembly's specification.
        public var launch: Int64

        public init(assembly: String, launch: Int64) {
            self.assembly = assembly
            self.launch = launch
        }
    }

    /// The agent's method. It takes a ``Query`` and answers with a log, both in JSON.
    public static let method = "/megam.Door/Requests"
    /// An ingress node keeps this many requests of each assembly.
    public static let capacity = 1_000

    /// The oldest first.
    public var requests: [LoggedRequest]
    /// Why requests may be missing.
    public var warnings: [String]?

    public init(requests: [LoggedRequest]) { self.requests = requests }
}
