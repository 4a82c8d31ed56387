import MemberIdentity

/// The answer to a request. A refusal is thrown.
struct Reply: Error {
    var status: Int
    var text: String
    var contentType = "text/plain; charset=utf-8"
    /// The store's revision.
    var index: Int64 = 0
}

extension Reply {
    init(action: String, _ node: V2Answer.Node, index: Int64) {
        self.init(
            status: action == "create" ? 201 : 200, text: V2Answer(action: action, node: node).json,
            contentType: "application/json", index: index)
    }

    init(_ code: V2Answer.Code, _ cause: String, index: Int64 = 0) {
        let status =
            switch code {
            case .keyNotFound: 404
            case .keyExists: 412
            case .invalidField: 400
            case .unavailable: 503
            }
        self.init(
            status: status, text: V2Answer(code, cause: cause, index: index).json, contentType: "application/json",
            index: index)
    }
}
