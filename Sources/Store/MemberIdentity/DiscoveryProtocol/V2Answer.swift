import Foundation

/// The JSON body of an answer of etcd's v2 API: an action with its node, or an error.
public struct V2Answer: Codable, Sendable {
    /// A key or a directory.
    public struct Node: Codable, Sendable {
        public var key: String?
        public var value: String?
        public var dir: Bool?
        public var nodes: [Node]?
        public var createdIndex: Int64?
        public var modifiedIndex: Int64?

        /// A node with `nodes` is a directory.
        public init(key: String, value: String? = nil, nodes: [Node]? = nil, created: Int64, modified: Int64) {
            self.key = key
            self.value = value
            self.nodes = nodes
            dir = nodes == nil ? nil : true
            createdIndex = created
            modifiedIndex = modified
        }
    }

    /// The errors that discovery meets, with etcd's numbers.
    public enum Code: Int, Sendable {
        case keyNotFound = 100
        case keyExists = 105
        case invalidField = 209
        case unavailable = 300

        var message: String {
            switch self {
            case .keyNotFound: "Key not found"
            case .keyExists: "Key already exists"
            case .invalidField: "Invalid field"
            case .unavailable: "Raft Internal Error"
            }
        }
    }

    public var action: String?
    public var node: Node?
    public var errorCode: Int?
    public var message: String?
    public var cause: String?
    public var index: Int64?

    /// Makes a success.
    public init(action: String, node: Node) {
        self.action = action
        self.node = node
    }

    /// Makes an error.
    public init(_ code: Code, cause: String, index: Int64) {
        errorCode = code.rawValue
        message = code.message
        self.cause = cause
        self.index = index
    }

    /// Returns nil if the bytes hold neither a node nor an error.
    public init?(json: [UInt8]) {
        guard String(validating: json, as: UTF8.self) != nil,
            let answer = try? JSONDecoder().decode(Self.self, from: Data(json)),
            answer.node != nil || answer.errorCode != nil
        else { return nil }
        self = answer
    }

    /// The error, if it is a known one.
    public var code: Code? { errorCode.flatMap(Code.init) }

    /// The body, in one line.
    public var json: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: (try? encoder.encode(self)) ?? Data(), as: UTF8.self) + "\n"
    }
}
