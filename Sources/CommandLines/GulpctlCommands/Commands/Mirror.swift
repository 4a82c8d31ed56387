import EtcdClient
import Synchronization
import Waiting

/// Copies the keys of one cluster below a prefix to another cluster, and every change of them as it happens. The changes of
/// one revision become one transaction there, if it is not too large.
///
/// Writes are repeated until they are answered: done twice they do the same, since nobody else writes there.
final class Mirror: Sendable {
    /// Requests stay below the 1.5 MiB that servers take by default.
    private static let maxTransactionBytes = 1 << 20

    private enum Change {
        case put([UInt8], [UInt8])
        case delete([UInt8])

        var bytes: Int {
            switch self {
            case .put(let key, let value): key.count + value.count
            case .delete(let key): key.count
            }
        }

        var operation: Transaction.Operation {
            switch self {
            case .put(let key, let value): .put(key, value)
            case .delete(let key): .delete(.key(key))
            }
        }
    }

    private let source: EtcdClient
    private let destination: EtcdClient
    private let prefix: [UInt8]
    private let newPrefix: [UInt8]
    private let maxOperations: Int
    private let warn: @Sendable (String) -> Void
    private let written = Atomic(0)

    /// - Parameters:
    ///   - newPrefix: what stands in the destination in place of `prefix`.
    ///   - maxOperations: how many writes the destination takes in one transaction.
    ///   - warn: told why nothing is written, once each time.
    init(
        from source: EtcdClient, _ prefix: [UInt8], to destination: EtcdClient, _ newPrefix: [UInt8],
        maxOperations: Int,
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.source = source
        self.destination = destination
        self.prefix = prefix
        self.newPrefix = newPrefix
        self.maxOperations = max(maxOperations, 1)
        self.warn = warn
    }

    /// How many changes have been copied.
    var count: Int { written.load(ordering: .relaxed) }

    /// Goes on until it fails.
    ///
    /// - Parameter revision: copies the changes from this one on; nil: first what is there.
    /// - Throws: what the clusters refuse, and etcd's error for a change that was compacted before it was copied.
    func run(from revision: Int64?) async throws {
        var next = revision
        if revision == nil {
            for try await page in source.pages(of: .prefix(prefix)) {
                next = next ?? page.header.revision + 1
                try await write(page.kvs.map { .put(renamed($0.key), $0.value) })
            }
        }
        for try await update in source.watch(.prefix(prefix), from: next ?? 1) {
            switch update {
            case .started, .progress: continue
            case .compacted: throw EtcdError(.outOfRange, EtcdError.Reason.compacted.rawValue)
            case .events(let events):
                var rest = events[...]
                while let revision = rest.first?.kv.modRevision {
                    let ofOneRevision = rest.prefix { $0.kv.modRevision == revision }
                    try await write(ofOneRevision.map(change))
                    rest = rest.dropFirst(ofOneRevision.count)
                }
            }
        }
    }

    private func change(_ event: WatchEvent) -> Change {
        event.kind == .put ? .put(renamed(event.kv.key), event.kv.value) : .delete(renamed(event.kv.key))
    }

    private func renamed(_ key: [UInt8]) -> [UInt8] { newPrefix + key.dropFirst(prefix.count) }

    private func write(_ changes: [Change]) async throws {
        var rest = changes[...]
        while !rest.isEmpty {
            var bytes = 0
            let fitting = rest.prefix(maxOperations).prefix { change in
                bytes += change.bytes
                return bytes <= Self.maxTransactionBytes
            }
            // An operation that is too large by itself is sent alone, and the destination decides.
            let part = fitting.isEmpty ? rest.prefix(1) : fitting
            try await writeUntilAnswered(Transaction().then(part.map(\.operation)))
            written.add(part.count, ordering: .relaxed)
            rest = rest.dropFirst(part.count)
        }
    }

    private func writeUntilAnswered(_ transaction: Transaction) async throws {
        var hasWarned = false
        try await poll(every: .milliseconds(100)) {
            do {
                _ = try await destination.commit(transaction, mayRepeat: true)
                return true
            } catch let error as EtcdError where error.isOutage {
                if !hasWarned { warn("the destination takes no writes: \(error.message)") }
                hasWarned = true
                return false
            }
        }
    }
}
