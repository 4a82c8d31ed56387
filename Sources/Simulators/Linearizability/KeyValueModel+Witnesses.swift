extension KeyValueModel {
    /// An observation of the state at a revision, or of the change that led to it, by any client at any time.
    public enum Witness: Sendable, Hashable {
        /// A read of that revision.
        case read(Query, Page)
        /// The record that this revision wrote.
        case record(Found)
        /// All changes in a range, in order.
        case changes(Range<Int>, [Change])
        /// The answer to a transaction that changed nothing in that state.
        case answered(Transaction, Outcome)
        /// All keys that were attached to a lease.
        case attached(lease: Int64, [Int])
    }

    struct Witnesses: Sendable {
        private let keys: Int
        private var byRevision: [Int64: [Witness]] = [:]
        /// All changes of a revision, where a client saw them all.
        private var whole: [Int64: [Change]] = [:]

        init(keys: Int) { self.keys = keys }

        /// The number of revisions whose changes are known.
        var wholeCount: Int { whole.count }

        mutating func add(_ witness: Witness, at revision: Int64) {
            switch witness {
            case .changes(0..<keys, let changes) where whole[revision] == nil:
                whole[revision] = changes
            case .record:
                // Every read of a key shows the same record again, so keep it once.
                if byRevision[revision]?.contains(witness) != true { byRevision[revision, default: []].append(witness) }
            default:
                byRevision[revision, default: []].append(witness)
            }
        }

        /// Whether an unanswered call can have made a revision, as far as can be told without trying.
        func mayBe(_ call: Call, at revision: Int64) -> Bool {
            if let changes = whole[revision] { return changes.allSatisfy { call.mayMake($0) } }
            let keys: Range<Int>
            var value: UInt64?
            switch call {
            case .put(let put):
                keys = put.key..<put.key + 1
                if !put.keepsValue { value = put.value }
            case .delete(let deletion): keys = deletion.keys
            case .query, .reached: return false
            case .transaction, .revoke: return true
            }
            for witness in byRevision[revision] ?? [] {
                switch witness {
                case .record(let found):
                    guard keys.contains(found.key) else { return false }
                    if case .delete = call { return false }
                    if let value, let shown = found.value, shown != value { return false }
                case .changes(_, let changes):
                    for change in changes {
                        guard keys.contains(change.key) else { return false }
                        if let value, let shown = change.found?.value, shown != value { return false }
                    }
                case .read, .answered, .attached: break
                }
            }
            return true
        }

        func visit(_ body: (Witness, Int64) -> Void) {
            for (revision, changes) in whole { body(.changes(0..<keys, changes), revision) }
            for (revision, witnesses) in byRevision { for witness in witnesses { body(witness, revision) } }
        }

        func agree(with changes: [Change], _ after: State) -> Bool { objection(to: changes, after) == nil }

        /// Returns an observation that contradicts these changes, if there is one.
        func objection(to changes: [Change], _ after: State) -> Witness? {
            if let expected = whole[after.revision], expected != changes { return .changes(0..<keys, expected) }
            return byRevision[after.revision]?.first { witness in
                !agrees(witness, with: changes, after)
            }
        }

        private func agrees(_ witness: Witness, with changes: [Change], _ after: State) -> Bool {
            switch witness {
            case .read(let query, let page):
                return after.page(query) == page
            case .record(let found):
                // Look for the record in the changes and not in the resulting state, because a transaction may delete a key
                // that it has put.
                return changes.contains { change in
                    guard var written = change.found else { return false }
                    if found.value == nil { written.value = nil }
                    return written == found
                }
            case .changes(let keys, let expected):
                var position = 0
                for change in changes where keys.contains(change.key) {
                    guard position < expected.count, expected[position] == change else { return false }
                    position += 1
                }
                return position == expected.count
            case .answered(let transaction, let outcome):
                var work = Work(after)
                return work.perform(.transaction(transaction)) == .success(outcome) && work.changes.isEmpty
            case .attached(let lease, let keys):
                return after.slots.indices.filter { after.slots[$0].version > 0 && after.slots[$0].lease == lease }
                    == keys
            }
        }

        func describe(at revision: Int64) -> String {
            if let changes = whole[revision] { return changes.isEmpty ? "nothing changed" : "\(changes)" }
            return (byRevision[revision] ?? []).prefix(4).map { "\($0)" }.joined(separator: ", ")
        }
    }
}

extension KeyValueModel.Call {
    /// Whether it could make this change, in some state.
    func mayMake(_ change: KeyValueModel.Change) -> Bool {
        switch self {
        case .put(let put):
            guard let found = change.found, found.key == put.key else { return false }
            return put.keepsValue || found.value == nil || found.value == put.value
        case .delete(let deletion): return change.found == nil && deletion.keys.contains(change.key)
        case .revoke: return change.found == nil
        case .transaction(let transaction):
            return (transaction.success + transaction.failure).contains { $0.mayMake(change) }
        case .query, .reached: return false
        }
    }
}
