import EtcdClient
import LaunchModel

/// Tracks which kept directories the store knows of, and decides which of their keys and of the deletion orders to
/// write.
struct KeptBook: Sendable {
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

    init(node: String) { self.node = node }

    /// Resets the book to the keys that were read from the store.
    mutating func begin(_ kvs: [KeyValue]) {
        written = [:]
        for kv in kvs {
            guard case .kept(node, let id) = ParsedKey(key: kv.key) else { continue }
            written[id] = (try? KeptDirectory(json: kv.value), kv.modRevision)
        }
    }

    /// Returns the writes that are due now.
    func due(_ kept: [KeptDirectory.ID: KeptDirectory], carriedOut: [Deletion.Subject: Int64]) -> [Write] {
        var writes: [Write] = []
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
            for (subject, revision) in carriedOut.sorted(by: { $0.key < $1.key }) {
                writes.append(Write(key: Keys.deletion(node, subject), value: nil, knownRevision: revision))
            }
        }
        return Array(writes.prefix(Self.mostWrites))
    }

    /// Records that the store has committed the writes at this revision.
    mutating func done(_ writes: [Write], revision: Int64) {
        for write in writes {
            guard case .kept(_, let id) = ParsedKey(key: Array(write.key.utf8)) else { continue }
            written[id] = write.value.map { (try? KeptDirectory(json: $0), revision) }
        }
    }
}
