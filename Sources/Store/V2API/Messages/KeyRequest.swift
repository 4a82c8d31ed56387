/// A request for `/v2/keys` whose parameters are valid.
struct KeyRequest {
    enum Method: String, CaseIterable {
        case head = "HEAD"
        case get = "GET"
        case put = "PUT"
        case post = "POST"
        case delete = "DELETE"
    }

    let method: Method
    let path: NodePath
    let value: [UInt8]
    let ttlSeconds: Int64?
    let isDirectory: Bool
    let isRecursive: Bool
    let isRefresh: Bool
    let needsQuorum: Bool
    /// `prevExist`.
    let mustExist: Bool?
    let previousValue: [UInt8]?
    let previousIndex: UInt64?
    let waits: Bool
    let isStream: Bool
    /// The first index of interest; nil for the next change.
    let waitIndex: Int64?
    /// `noValueOnSuccess`.
    let omitsNodes: Bool
    /// Names the tree of an assembly. etcd has no such parameter.
    let assembly: String?

    /// Checks the parameters in etcd's order, which decides the error if several are wrong.
    init(_ method: Method, names: some Collection<[UInt8]>, _ form: Form) throws(KeyError) {
        self.method = method
        guard let path = NodePath(names: names) else { throw NodePath.refusal }
        self.path = path
        previousIndex = try form.number("prevIndex", else: .invalidIndex).flatMap { $0 == 0 ? nil : $0 }
        waitIndex = try form.number("waitIndex", else: .invalidIndex).flatMap { $0 == 0 ? nil : Int64(clamping: $0) }
        isRecursive = try form.boolean("recursive") ?? false
        // Listings are always sorted.
        _ = try form.boolean("sorted")
        let waits = try form.boolean("wait") ?? false
        isDirectory = try form.boolean("dir") ?? false
        needsQuorum = try form.boolean("quorum") ?? false
        isStream = try form.boolean("stream") ?? false
        if waits, method != .get { throw KeyError(.invalidField, "\"wait\" can only be used with GET requests") }
        self.waits = waits && !needsQuorum
        previousValue = form["prevValue"]
        if previousValue == [] { throw KeyError(.emptyPreviousValue, "\"prevValue\" cannot be empty") }
        omitsNodes = try form.boolean("noValueOnSuccess") ?? false
        let ttl = form["ttl"] == [] ? nil : try form.number("ttl", else: .invalidTTL)
        ttlSeconds = ttl.map { min(Int64(clamping: $0), Lifetime.longestSeconds) }
        mustExist = try form.boolean("prevExist", isQuoted: false)
        value = form["value"] ?? []
        isRefresh = try form.boolean("refresh", isQuoted: false) ?? false
        if isRefresh, !value.isEmpty { throw KeyError(.refreshWithValue, "A value was provided on a refresh") }
        if isRefresh, ttl == nil { throw KeyError(.refreshWithoutTTL, "No TTL value set") }
        assembly = form["assembly"]?.text
    }

    var action: Action {
        let compares = previousValue != nil || previousIndex != nil
        switch method {
        case .head, .get: return .get
        case .post: return .create
        case .delete: return compares ? .compareAndDelete : .delete
        case .put where mustExist == false: return .create
        case .put where compares: return .compareAndSwap
        case .put: return mustExist == true ? .update : .set
        }
    }
}
