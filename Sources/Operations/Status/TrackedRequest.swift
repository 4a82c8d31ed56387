import EtcdClient
import LaunchModel

/// A request with its id. In JSON, `id` and `position` stand beside the request's own fields.
public struct TrackedRequest: Sendable {
    public var id: String
    /// The store's revision that created it, which is its place in the queue.
    public var position: Int64
    public var value: Request
}

extension TrackedRequest: Codable {
    private enum CodingKeys: CodingKey { case id, position }

    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        id = try fields.decode(String.self, forKey: .id)
        position = try fields.decode(Int64.self, forKey: .position)
        value = try Request(from: decoder)
    }

    public func encode(to encoder: any Encoder) throws {
        try value.encode(to: encoder)
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(id, forKey: .id)
        try fields.encode(position, forKey: .position)
    }
}

extension Inventory {
    /// The requests, the oldest first.
    public var queue: [TrackedRequest] {
        requests.map { TrackedRequest(id: $0.key, position: $0.value.createRevision, value: $0.value.value) }
            .sorted { ($0.position, $0.id) < ($1.position, $1.id) }
    }
}

extension LaunchStore {
    /// Lists the requests that the store still has, the oldest first.
    public func requests() async throws -> [TrackedRequest] { try await inventory([.prefix(Keys.requests)]).queue }

    /// Finds a request by its id, or by the beginning of it.
    public func request(_ id: String) async throws -> TrackedRequest {
        try await Self.request(id, among: inventory([.prefix(Keys.request(id))]).queue)
    }

    /// Finds one of the given requests by its id, or by the beginning of it.
    public static func request(_ id: String, among requests: [TrackedRequest]) throws(OperationError) -> TrackedRequest
    {
        let found = requests.filter { $0.id.hasPrefix(id) }
        if let request = found.first(where: { $0.id == id || found.count == 1 }) { return request }
        if found.isEmpty {
            throw OperationError(
                .notFound, "there is no request \"\(id)\"; megam requests lists them",
                cause: .init(.notFound, .request, id))
        }
        throw OperationError(
            .invalid, "\(found.count) requests begin with \"\(id)\"; give more of the id",
            cause: .init(.ambiguous, .request, id))
    }

    /// Waits for the end of a request, through outages of the store and changes of the engine.
    public func end(of request: TrackedRequest) async throws -> TrackedRequest {
        var request = request
        if request.value.state.isFinal { return request }
        try await changes(of: .key(Keys.request(request.id)), after: request.position) { change in
            let values: [[UInt8]?] =
                switch change {
                case .events(let events): events.map { $0.kind == .put ? $0.kv.value : nil }
                case .everything(let kvs, _): [kvs.first?.value]
                }
            for value in values {
                guard let value, let new = try? Request(json: value) else {
                    throw OperationError(
                        .notFound, "request \(request.id) is gone or unreadable; megam list shows the current state",
                        cause: .init(.notFound, .request, request.id))
                }
                request.value = new
                if new.state.isFinal { return true }
            }
            return false
        }
        return request
    }

    /// Returns the request that was written with the assembly's current revision, unless it has ended.
    func openRequest(of assembly: Assembly) async throws -> TrackedRequest? {
        // The specification's `mod_revision` would not do, because sealing it again changes that.
        let number = assembly.specification.revisionNumber
        var written = assembly.launch
        if number > 1 {
            guard let stored = try await client.get(.key(Keys.revision(assembly.name, number))).first else {
                return nil
            }
            written = stored.createRevision
        }
        var options = GetOptions()
        options.minCreateRevision = written
        options.maxCreateRevision = written
        var inventory = Inventory()
        inventory.add(try await client.get(.prefix(Keys.requests), options: options).kvs)
        return inventory.queue.first { !$0.value.state.isFinal }
    }
}
