/// A request to a forge's API. An agent sends it, so that it reaches only what the organisation may.
package struct ForgeRequest: Record {
    package var method: String
    package var url: String
    /// They have the token.
    package var headers: [String: String]
    package var body: String?

    package init(_ method: String, _ url: String, headers: [String: String], body: String? = nil) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
    }
}

/// A forge's answer of any status. The agent follows no redirect.
package struct ForgeAnswer: Record {
    package var status: Int
    /// By their names in lower case.
    package var headers: [String: String]
    package var body: String

    package init(status: Int, headers: [String: String] = [:], body: String = "") {
        self.status = status
        self.headers = headers
        self.body = body
    }
}
