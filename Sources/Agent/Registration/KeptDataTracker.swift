import EtcdClient
import LaunchModel

/// Tracks which kept directories and volumes the store knows of, and decides which of their keys and of the deletion
/// orders to write.
struct KeptDataTracker: Sendable {
    /// An operation of a transaction. It names the revision that it replaces, so a delayed write cannot overwrite a
    /// later one.
    struct Write: Hashable, Sendable {
        var key: String
        /// nil: the key is deleted.
        var value: [UInt8]?
        var knownRevision: Int64
    }

    /// Each write needs a compare. This stays far below the store's limit for a transaction (etcd: 128).
    static let mostWrites = 50

    private let node: String
    private var written: [KeptDirectory.ID: (directory: KeptDirectory?, revision: Int64)] = [:]
    /// The records of the volumes. An unreadable one still shows that its volume has existed.
    private(set) var volumes: [VolumeRecord.ID: VolumeRecord] = [:]
    private var volumeKeys: [VolumeRecord.ID: (value: [UInt8], revision: Int64)] = [:]
    /// The orders that the last transaction deleted. The watch may show that later, and a second deletion would conflict.
    private var removedOrders: [Deletion.Subject: Int64] = [:]
    /// The writes of a transaction that got no answer. Repeating them shows whether the store has committed them.
    var unanswered: [Write] = []

    init(node: String) { self.node = node }

    /// Resets the tracker to the keys that were read from the store.
    mutating func begin(_ kvs: [KeyValue]) {
        self = KeptDataTracker(node: node)
        for kv in kvs { enter(kv.key, kv.value, revision: kv.modRevision) }
    }

    /// Returns the writes that are due now.
    func due(
        _ kept: [KeptDirectory.ID: KeptDirectory], volumes wanted: [VolumeRecord.ID: VolumeRecord],
        carriedOut: [Deletion.Subject: Int64]
    ) -> [Write] {
        guard unanswered.isEmpty else { return unanswered }
        var writes: [Write] = []
        // Volumes come first, because runs wait for them.
        for id in Set(wanted.keys).union(volumes.keys).filter({ wanted[$0] != volumes[$0] }).sorted() {
            let known = volumeKeys[id]
            let value = wanted[id].map { record in
                known.map { record.json(keepingUnknownFieldsOf: $0.value) } ?? record.json
            }
            writes.append(Write(key: Keys.volume(node, id), value: value, knownRevision: known?.revision ?? 0))
        }
        // A directory is written only once its size is known, which saves a write.
        for (id, directory) in kept.sorted(by: { $0.key < $1.key })
        where directory.bytes != nil && written[id]?.directory != directory {
            writes.append(
                Write(key: Keys.kept(node, id), value: directory.json, knownRevision: written[id]?.revision ?? 0))
        }
        for (id, known) in written.sorted(by: { $0.key < $1.key }) where kept[id] == nil {
            writes.append(Write(key: Keys.kept(node, id), value: nil, knownRevision: known.revision))
        }
        // Orders are deleted last, when the store already shows that their directories are gone.
        if writes.isEmpty {
            for (subject, revision) in carriedOut.sorted(by: { $0.key < $1.key })
            where removedOrders[subject] != revision {
                writes.append(Write(key: Keys.deletion(node, subject), value: nil, knownRevision: revision))
            }
        }
        return Array(writes.prefix(Self.mostWrites))
    }

    /// Records that the store has committed the writes at this revision.
    mutating func done(_ writes: [Write], revision: Int64) {
        (removedOrders, unanswered) = ([:], [])
        for write in writes {
            let key = Array(write.key.utf8)
            if case .deletion(_, let subject) = StoreKey(key: key) { removedOrders[subject] = write.knownRevision }
            enter(key, write.value, revision: revision)
        }
    }

    private mutating func enter(_ key: [UInt8], _ value: [UInt8]?, revision: Int64) {
        switch StoreKey(key: key) {
        case .kept(node, let id): written[id] = value.map { (try? KeptDirectory(json: $0), revision) }
        case .volume(node, let id):
            volumes[id] = value.map {
                (try? VolumeRecord(json: $0)) ?? VolumeRecord(since: .init(milliseconds: 0), token: 0)
            }
            volumeKeys[id] = value.map { ($0, revision) }
        default: break
        }
    }
}
