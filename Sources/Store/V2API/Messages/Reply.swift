import EtcdClient

/// An answer in one piece. Outside of `/v2/keys`, a refusal is thrown as a reply.
struct Reply: Error {
    var status: Int
    var headers: [(String, String)] = []
    var body: [UInt8] = []

    static let notFound = Reply(status: 404, text: "404 page not found\n")

    static func wrongMethod(allowing methods: [String]) -> Reply {
        var reply = Reply(status: 405, text: "Method Not Allowed\n")
        reply.headers.append(("Allow", methods.joined(separator: ",")))
        return reply
    }

    /// The headers of an answer about keys.
    static func headers(of header: ResponseHeader) -> [(String, String)] {
        [
            ("Content-Type", "application/json"), ("X-Etcd-Cluster-Id", String(header.clusterID, radix: 16)),
            ("X-Etcd-Index", "\(header.revision)"), ("X-Raft-Term", "\(header.raftTerm)"),
        ]
    }
}

extension Reply {
    init(status: Int, text: String) {
        self.init(status: status, headers: [("Content-Type", "text/plain; charset=utf-8")], body: Array(text.utf8))
    }

    init(status: Int = 200, _ json: JSON) {
        self.init(status: status, headers: [("Content-Type", "application/json")], body: json.line)
    }

    init(status: Int, message: String) { self.init(status: status, .object([("message", .text(message))])) }
}
