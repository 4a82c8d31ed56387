import EtcdClient

/// The values of the sealed keys, counted by how they are stored.
package struct SealingCensus: Hashable, Sendable {
    /// The id of the key that seals what is written; nil if the cluster does not seal.
    package var keyID: String?
    package var current = 0
    /// Sealed by a key that was rotated.
    package var former = 0
    package var plain = 0
    /// The keys whose values look sealed, and do not open.
    package var damaged: [String] = []
    /// How many values ``EtcdClient/reseal()`` has rewritten.
    package var rewritten = 0

    /// How many values a reseal would rewrite.
    package var outstanding: Int { former + plain }
}

extension EtcdClient {
    /// Small, because a value may have more than a mebibyte.
    private static let pageSize = 32
    private static let maxPasses = 10

    /// Counts the values. It needs root, and any client will do.
    package func sealingCensus() async throws -> SealingCensus { try await survey(Sealer(), rewrites: false) }

    /// Seals all values by the current key, and returns the census afterwards. It needs root, and any client will do.
    ///
    /// Each value keeps its content, its lease and its `create_revision`, and is rewritten only if nobody has changed it meanwhile.
    /// So the cluster works on, and a second call goes on where the first has stopped. The history keeps the old values until
    /// it is compacted.
    ///
    /// - Throws: ``TrustRefusal/notSecure`` if the cluster does not seal.
    package func reseal() async throws -> SealingCensus {
        let sealer = Sealer()
        var rewritten = 0
        for _ in 0..<Self.maxPasses {
            var census = try await survey(sealer, rewrites: true)
            rewritten += census.rewritten
            census.rewritten = rewritten
            if census.outstanding == 0 { return census }
        }
        throw EtcdError(
            .aborted, "a client keeps writing plain values; upgrade the engines and gateways, and run the command again"
        )
    }

    /// Each page is read at the newest revision, so that a compaction does not end the survey.
    private func survey(_ sealer: Sealer, rewrites: Bool) async throws -> SealingCensus {
        var census = SealingCensus(keyID: try await sealer.currentKeyID(by: self))
        if rewrites, census.keyID == nil { throw TrustRefusal.notSecure }
        var options = GetOptions()
        options.limit = Int64(Self.pageSize)
        for var range in try await sealedRanges() {
            while true {
                let page = try await getAsStored(range, options: options)
                let stored = page.kvs.filter { Scope(key: $0.key) != nil }
                let opened = try await sealer.open(stored, by: self, timeout: nil)
                let stale = zip(stored, opened).filter { census.count($0, opened: $1) }.map(\.1)
                if rewrites { census.rewritten += try await rewrite(stale, sealer) }
                guard page.hasMore, let last = page.kvs.last else { break }
                range.key = last.key + [0]
            }
        }
        return census
    }

    /// Skips the components' own keys, which may be millions.
    private func sealedRanges() async throws -> [KeyRange] {
        var ranges: [KeyRange] = [.prefix("/camp/"), .prefix("/megam/")]
        var options = GetOptions()
        options.limit = 1
        options.keysOnly = true
        var rest = KeyRange.prefix("/app/")
        let start = rest.key.count
        while let key = try await getAsStored(rest, options: options).first?.key {
            guard let slash = key.dropFirst(start).firstIndex(of: UInt8(ascii: "/")) else {
                rest.key = key + [0]
                continue
            }
            let folder = Array(key[...slash])
            ranges += ["lifecycle/", "secrets/"].map { .prefix(folder + $0.utf8) }
            rest.key = KeyRange.prefix(folder).end
        }
        return ranges
    }

    /// Returns how many of the records were still unchanged, and so were rewritten.
    private func rewrite(_ records: [KeyValue], _ sealer: Sealer) async throws -> Int {
        try await withThrowingTaskGroup(of: Bool.self) { group in
            for record in records {
                let change = Transaction.if(.modRevision(.key(record.key), .equal, record.modRevision))
                    .then(.put(record.key, record.value, keepsLease: true))
                group.addTask {
                    try await sealer.commit(change.message, by: self, timeout: nil, mayRepeat: true).succeeded
                }
            }
            return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
    }
}

extension SealingCensus {
    /// Counts a value, and returns whether it needs to be sealed again.
    fileprivate mutating func count(_ stored: KeyValue, opened: KeyValue) -> Bool {
        if !stored.isSealed {
            plain += 1
        } else if opened.value == stored.value {
            damaged.append(stored.keyText)
            return false
        } else if SealedValue(stored.value)?.keyID == keyID {
            current += 1
            return false
        } else {
            former += 1
        }
        return true
    }
}
