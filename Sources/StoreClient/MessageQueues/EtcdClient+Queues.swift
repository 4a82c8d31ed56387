import EtcdClient
import Retry
import Waiting

extension EtcdClient {
    /// Returns each NAME for which a key begins with `PREFIX NAME/`, sorted. It reads one key of each.
    package func folders(below prefix: String) async throws -> [String] {
        var rest = KeyRange.prefix(prefix)
        var names: [String] = []
        while let key = try await get(rest, options: .limited(to: 1, keysOnly: true)).first?.key {
            rest.key = key + [0]
            guard let slash = key.dropFirst(prefix.utf8.count).firstIndex(of: UInt8(ascii: "/")) else { continue }
            names.append(String(decoding: key[prefix.utf8.count..<slash], as: UTF8.self))
            rest.key = KeyRange.prefix(key[...slash]).end
        }
        return names.sorted()
    }

    func read(_ operations: Transaction.Operation...) async throws -> TransactionResult {
        try await commit(Transaction().then(operations))
    }
}

extension GetOptions {
    static func limited(to limit: Int64, keysOnly: Bool = false) -> GetOptions {
        var options = GetOptions()
        options.limit = limit
        options.keysOnly = keysOnly
        return options
    }
}

extension Transaction.Compare {
    static func isUnchanged(_ stored: KeyValue) -> Self { .modRevision(.key(stored.key), .equal, stored.modRevision) }
}

/// Random pauses after a lost race, so that rivals do not collide again.
struct Contention {
    private var pauses = BackOff(first: .milliseconds(4), longest: .milliseconds(200))

    mutating func pause() async throws { try await pauses.sleep(amongRivals: true) }
}
