import EtcdClient
import LaunchModel
import LocalNode

/// Reads the names and the subnets in the store, and follows their changes.
struct NameFollower: Sendable {
    struct News: Sendable {
        /// By assembly; nil for a record that is deleted.
        var records: [String: NameRecord?] = [:]
        /// By node; nil for one that is deleted.
        var subnets: [String: ContainerSubnet?] = [:]
        var revision: Int64
        /// Whether these are all records of the store.
        var isComplete = false

        /// A record that cannot be read counts as deleted.
        fileprivate mutating func add(_ stored: KeyValue) {
            func name(after prefix: String) -> String {
                String(decoding: stored.key.dropFirst(prefix.utf8.count), as: UTF8.self)
            }
            if stored.key.starts(with: Keys.subnets.utf8) {
                subnets.updateValue(try? ContainerSubnet(json: stored.value), forKey: name(after: Keys.subnets))
            } else {
                records.updateValue(try? NameRecord(json: stored.value), forKey: name(after: Keys.names))
            }
            revision = max(revision, stored.modRevision)
        }
    }

    let context: NodeContext

    /// Goes on through any outage until the task is cancelled.
    func run(tell: (News) async -> Void) async {
        try? await StoreFollower(context.client, of: "the names of components", logger: context.logger).run { read in
            let stored = try await read.keys(in: [.key(Keys.cluster), .prefix(Keys.names)])
            // An emptied store or another cluster's must not take the names from the runs that go on here.
            guard let cluster = stored.first?.first,
                try ClusterIdentity(json: cluster.value).id == context.data.readCluster()?.id
            else { throw AgentError("the store is not that of this node's cluster") }
            var all = News(revision: read.revision, isComplete: true)
            for record in stored.dropFirst().joined() { all.add(record) }
            await tell(all)
            return [.prefix(Keys.names)]
        } events: { events in
            var news = News(revision: 0)
            for event in events { news.add(event.kv) }
            await tell(news)
        }
    }
}
