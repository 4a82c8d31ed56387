import EtcdClient
import MemberIdentity
import Waiting

/// Performs requests on the keys of one token. The store's revisions serve as v2's indexes.
struct TokenStore {
    /// All keys of the token at one revision.
    private struct Content {
        var size: KeyValue
        var records: [KeyValue]
        /// In the order of their creation.
        var registrations: [KeyValue]
        var revision: Int64
    }

    /// A token of the largest size has space for a registration and a note of each member.
    private static let mostKeys = 2 * DiscoveryProtocol.sizes.upperBound + 2
    private let client: EtcdClient
    private let token: String
    private let keys: TokenKeys

    init(_ client: EtcdClient, token: String) {
        self.client = client
        self.token = token
        keys = TokenKeys(token)
    }

    func perform(_ action: DiscoveryRequest.Action) async throws -> Reply {
        let content = try await read()
        switch action {
        case .list:
            let created = content.size.createRevision
            let directory = V2Answer.Node(
                key: "/\(token)", nodes: content.registrations.map(node), created: created, modified: created)
            return Reply(action: "get", directory, index: content.revision)
        case .read(let path):
            return Reply(action: "get", node(try record(at: path, in: content)), index: content.revision)
        case .wait(let id, let index):
            return try await wait(for: id, from: index == 0 ? content.revision + 1 : index, content)
        case .register(let registration): return try await register(registration, content)
        case .unregister(let id):
            let record = try record(at: id, in: content)
            let revision = try await client.delete(.key(record.key)).header.revision
            return Reply(
                action: "delete", .init(key: "/\(token)/\(id)", created: record.createRevision, modified: revision),
                index: revision)
        case .write(let note, let value):
            if note != .peers { try checkRoom(content) }
            let revision = try await client.put(keys.prefix + note.path, value).header.revision
            return written("set", note.path, value, at: revision)
        }
    }

    private func read() async throws -> Content {
        let found = try await client.get(.prefix(keys.prefix))
        guard let size = found.kvs.first(where: { $0.keyText == keys.size }) else {
            throw Reply(.keyNotFound, "/\(token)", index: found.header.revision)
        }
        let registrations = found.kvs.filter { $0.key.starts(with: keys.members.utf8) }.sorted {
            $0.createRevision < $1.createRevision
        }
        return Content(size: size, records: found.kvs, registrations: registrations, revision: found.header.revision)
    }

    private func register(_ new: Registration, _ content: Content) async throws -> Reply {
        var content = content
        while true {
            guard !content.registrations.contains(where: { path(of: $0) == new.id }) else {
                throw Reply(.keyExists, "/\(token)/\(new.id)", index: content.revision)
            }
            try checkRoom(content)
            var conditions: [Transaction.Compare] = [.exists(keys.size), .isAbsent(keys.members + new.id)]
            // While founders are missing, refuse a duplicate name or peer URL. etcd's members do not check for duplicates
            // before they register, and two founders of one name would make the token unusable.
            if content.registrations.count < Int(content.size.valueText) ?? 0 {
                let founders = content.registrations.compactMap { Registration(id: path(of: $0), value: $0.valueText) }
                if let rival = founders.first(where: new.collides) {
                    throw Reply(
                        .invalidField, "duplicate name or peer URL: \(rival.value) has registered",
                        index: content.revision)
                }
                conditions.append(.modRevision(.prefix(keys.members), .less, content.revision + 1))
            }
            let result = try await client.commit(
                Transaction.if(conditions).then(.put(keys.members + new.id, new.value)))
            if result.succeeded { return written("create", new.id, new.value, at: result.header.revision) }
            content = try await read()
        }
    }

    /// Registrations never change, so past events are read from the keys themselves, and no compaction can lose them.
    private func wait(for id: String, from index: Int64, _ content: Content) async throws -> Reply {
        @Sendable func isAwaited(_ record: KeyValue) -> Bool {
            record.createRevision >= index && (id.isEmpty || path(of: record) == id)
        }
        if let past = content.registrations.first(where: isAwaited) {
            return Reply(action: "create", node(past), index: content.revision)
        }
        // Balancers commonly cut a connection that is silent for a minute.
        let found = try await within(.seconds(50)) { () -> KeyValue? in
            for try await case .events(let events) in client.watch(.prefix(keys.members), from: content.revision + 1) {
                if let event = events.first(where: { $0.kind == .put && isAwaited($0.kv) }) { return event.kv }
            }
            return nil
        }
        // An empty answer tells the client to ask again.
        guard let record = found ?? nil else { return Reply(status: 200, text: "", index: content.revision) }
        return Reply(action: "create", node(record), index: record.modRevision)
    }

    private func checkRoom(_ content: Content) throws(Reply) {
        guard content.records.count < Self.mostKeys else {
            throw Reply(.invalidField, "the token has \(Self.mostKeys) keys and takes no more")
        }
    }

    private func record(at path: String, in content: Content) throws(Reply) -> KeyValue {
        guard let record = content.records.first(where: { self.path(of: $0) == path }) else {
            throw Reply(.keyNotFound, "/\(token)/\(path)", index: content.revision)
        }
        return record
    }

    /// The path of a key below the token's URL.
    private func path(of record: KeyValue) -> String {
        let prefix = record.key.starts(with: keys.members.utf8) ? keys.members : keys.prefix
        return String(decoding: record.key.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    private func node(_ record: KeyValue) -> V2Answer.Node {
        .init(
            key: "/\(token)/\(path(of: record))", value: record.valueText, created: record.createRevision,
            modified: record.modRevision)
    }

    private func written(_ action: String, _ path: String, _ value: String, at revision: Int64) -> Reply {
        Reply(
            action: action, .init(key: "/\(token)/\(path)", value: value, created: revision, modified: revision),
            index: revision)
    }
}
