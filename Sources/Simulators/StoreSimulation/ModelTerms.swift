import Linearizability

/// Says in the terms of the histories' checker what was asked of the store and what it answered.
///
/// Reads of earlier revisions within transactions are taken out: they tell of another state than the rest, and are handed
/// over apart from it.
struct ModelTerms {
    typealias Model = KeyValueModel

    struct PastRead {
        var revision: Int64
        var query: Model.Query
        var page: Model.Page
    }

    private let space: KeySpace

    init(_ space: KeySpace) { self.space = space }

    // MARK: Requests

    /// nil for what changes no keys.
    func call(_ command: StoreCommand) -> Model.Call? {
        switch command {
        case .put(let put): .put(self.put(put))
        case .deleteRange(let delete): .delete(deletion(delete))
        case .transaction(let transaction): .transaction(self.transaction(transaction))
        case .leaseRevoke(let revoke): .revoke(lease: revoke.id)
        case .compact, .leaseGrant, .leaseCheckpoint, .alarm: nil
        }
    }

    func transaction(_ transaction: TransactionCommand) -> Model.Transaction {
        Model.Transaction(
            if: transaction.compares.map(condition), then: transaction.success.compactMap(call),
            else: transaction.failure.compactMap(call))
    }

    private func call(_ operation: Operation) -> Model.Call? {
        switch operation {
        case .put(let put): .put(self.put(put))
        case .deleteRange(let delete): .delete(deletion(delete))
        case .transaction(let transaction): .transaction(self.transaction(transaction))
        case .range(let query): query.revision > 0 ? nil : .query(self.query(query))
        }
    }

    private func put(_ put: PutCommand) -> Model.Put {
        Model.Put(
            space.number(of: put.key) ?? 0, space.number(ofValue: put.value) ?? 0, lease: put.lease,
            wantsPrevious: put.previousKV, keepsValue: put.ignoreValue, keepsLease: put.ignoreLease)
    }

    private func deletion(_ delete: DeleteRangeCommand) -> Model.Deletion {
        Model.Deletion(space.numbers(delete.key, delete.rangeEnd), wantsPrevious: delete.previousKV)
    }

    private func condition(_ compare: Compare) -> Model.Condition {
        let relation: Model.Condition.Relation =
            switch compare.result {
            case .equal: .equal
            case .greater: .greater
            case .less: .less
            case .notEqual: .notEqual
            }
        let target: Model.Condition.Target =
            switch compare.target {
            case .version(let version): .version(version)
            case .createRevision(let revision): .createRevision(revision)
            case .modRevision(let revision): .modRevision(revision)
            case .lease(let lease): .lease(lease)
            case .value(let value): .value(space.number(ofValue: value) ?? 0)
            }
        return Model.Condition(space.numbers(compare.key, compare.rangeEnd), relation, target)
    }

    func query(_ query: RangeQuery) -> Model.Query {
        let order: Model.Query.Order =
            switch query.sortTarget {
            case .key: .key
            case .version: .version
            case .createRevision: .createRevision
            case .modRevision: .modRevision
            case .value: .value
            }
        var asked = Model.Query(
            keys: space.numbers(query.key, query.rangeEnd), revision: query.revision, limit: max(0, Int(query.limit)),
            order: order, descending: query.sortOrder == .descend, keysOnly: query.keysOnly,
            countOnly: query.countOnly, modRevisions: bounds(query.minModRevision, query.maxModRevision),
            createRevisions: bounds(query.minCreateRevision, query.maxCreateRevision))
        asked.cutsBeforeSorting =
            query.sortOrder == .none && asked.modRevisions == nil && asked.createRevisions == nil
        return asked
    }

    /// 0 stands for no bound.
    private func bounds(_ least: Int64, _ most: Int64) -> ClosedRange<Int64>? {
        if least == 0, most == 0 { return nil }
        let most = most == 0 ? .max : most
        // A `ClosedRange` cannot be empty, so contradictory bounds become a range that matches no record.
        return least <= most ? least...most : .max ... .max
    }

    // MARK: Answers

    func answer(
        _ outcome: CommandOutcome, to command: StoreCommand, revision: Int64, _ pastReads: inout [PastRead]
    ) throws -> Model.Answer {
        switch (command, outcome) {
        case (_, .failure(.keyNotFound)): return .refused(.keyNotFound, revision: revision)
        case (_, .failure(let error)): return .refused(.other(error.message), revision: revision)
        case (.put, .success(.put(let result))):
            try expect(result.revision, revision)
            return .done(.put(previous: try result.previous.map(found)), revision: revision)
        case (.deleteRange, .success(.deleteRange(let result))):
            try expect(result.revision, revision)
            return .done(try deleted(result), revision: revision)
        case (.transaction(let transaction), .success(.transaction(let result))):
            return .done(try self.outcome(result, of: transaction, revision: revision, &pastReads), revision: revision)
        case (.leaseRevoke, .success(.leaseRevoke(let own))):
            try expect(own, revision)
            return .done(.nothing, revision: revision)
        default: throw Violation("a command is answered like another: \(command) with \(outcome)")
        }
    }

    private func expect(_ told: Int64, _ revision: Int64) throws {
        if told != revision { throw Violation("an answer of revision \(revision) tells of revision \(told)") }
    }

    func outcome(
        _ result: TransactionResult, of transaction: TransactionCommand, revision: Int64, _ pastReads: inout [PastRead]
    ) throws -> Model.Outcome {
        // (A nested transaction's header is empty.)
        if result.revision != 0 { try expect(result.revision, revision) }
        let operations = result.succeeded ? transaction.success : transaction.failure
        guard operations.count == result.responses.count else {
            throw Violation("\(operations.count) operations of a transaction have \(result.responses.count) answers")
        }
        var outcomes: [Model.Outcome] = []
        for (operation, response) in zip(operations, result.responses) {
            switch (operation, response) {
            case (.put, .put(let result)):
                try expect(result.revision, revision)
                outcomes.append(.put(previous: try result.previous.map(found)))
            case (.deleteRange, .deleteRange(let result)):
                outcomes.append(try deleted(result))
            case (.transaction(let nested), .transaction(let result)):
                outcomes.append(try outcome(result, of: nested, revision: revision, &pastReads))
            case (.range(let query), .range(let result)):
                let page = try page(result, of: query)
                if query.revision > 0 {
                    pastReads.append(PastRead(revision: query.revision, query: self.query(query), page: page))
                } else {
                    outcomes.append(.page(page))
                }
            default: throw Violation("an operation is answered like another: \(operation) with \(response)")
            }
        }
        return .transaction(succeeded: result.succeeded, outcomes)
    }

    private func deleted(_ result: DeleteRangeResult) throws -> Model.Outcome {
        .deleted(Int(result.deleted), previous: try result.previous.map(found))
    }

    func page(_ result: RangeResult, of query: RangeQuery) throws -> Model.Page {
        let found = try result.kvs.map { record in
            var found = try self.found(record)
            // A keys-only read must have omitted the value.
            if query.keysOnly, found.value == 0 { found.value = nil }
            return found
        }
        return Model.Page(found, more: result.more, count: Int(result.count))
    }

    // MARK: Records

    func found(_ record: [UInt8]) throws -> Model.Found {
        let record = try KeyValueRecord(decoding: record)
        guard let key = space.number(of: record.key), let value = space.number(ofValue: record.value) else {
            throw Violation("nobody has written key \(record.key) with value \(record.value)")
        }
        return Model.Found(
            key, value, createRevision: record.createRevision, modRevision: record.modRevision,
            version: record.version, lease: record.lease)
    }

    func change(_ event: KnownEvent) throws -> Model.Change {
        guard let key = space.number(of: event.key) else { throw Violation("nobody has written key \(event.key)") }
        return Model.Change(key: key, found: event.isDelete ? nil : try found(event.record))
    }

    func numbers(of keys: [[UInt8]]) throws -> [Int] {
        try keys.map { key in
            guard let number = space.number(of: key) else { throw Violation("nobody has written key \(key)") }
            return number
        }
    }
}
