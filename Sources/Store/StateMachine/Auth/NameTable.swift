/// A dictionary by names that is cheap to change while copies of it exist.
///
/// The event loops get a copy of the roster after each change. A plain dictionary would then copy all its entries at
/// the next one, and this table copies one of its shards.
struct NameTable<Value: Sendable>: Sendable {
    private static var shardCount: Int { 256 }

    /// Empty until the first entry, because most stores have none.
    private var shards: [[AuthName: Value]] = []

    subscript(name: AuthName) -> Value? {
        get { shards.isEmpty ? nil : shards[Self.shard(of: name)][name] }
        _modify {
            if shards.isEmpty { shards = Array(repeating: [:], count: Self.shardCount) }
            yield &shards[Self.shard(of: name)][name]
        }
    }

    /// The shard differs from process to process, and nothing but the cost depends on it.
    private static func shard(of name: AuthName) -> Int { name.hashValue & (shardCount - 1) }
}
