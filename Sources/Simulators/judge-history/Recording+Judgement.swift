import Linearizability

extension Recording {
    /// The client in whose name the store's own account, and the writes to other keys, enter the history.
    private static let others = -1

    /// Why no correct store could have shown this; nil if one could.
    func objection() -> String? {
        if let misplaced = operations.lazy.compactMap(loss).first ?? operations.lazy.compactMap(strayRevision).first {
            return misplaced
        }
        let history = history()
        if let reason = history.objection { return "the history is not linearizable: \(reason)" }
        for watch in watches {
            if let reason = objection(to: watch, in: history) {
                return "the watch \(watch.name) does not show what happened: \(reason)"
            }
        }
        return objection(to: lists ?? [], in: history)
    }

    /// The history must be linearizable, which proves that `revisions` is true.
    private func objection(to lists: [List], in history: KeyValueHistory) -> String? {
        let log = ChangeLog(revision: firstRevision, changes: revisions.map { $0.map(\.change) })
        var history = history
        for list in lists {
            let found = list.found.map(\.found)
            let events = list.events.map { ChangeLog.Event($0.change, at: $0.modified) }
            if let reason = log.objection(toList: found, at: list.revision, thenWatch: events) {
                return "the \(list.form) list on \(list.server) is wrong: \(reason) "
                    + "(client \(list.client) called it at \(list.calledAt))"
            }
            history.append(
                .query(.init(keys: 0..<keys)), by: list.client, calledAt: list.calledAt,
                .done(.page(.init(found)), revision: list.revision), at: list.at)
        }
        return history.objection.map { "the history is not linearizable with its lists: \($0)" }
    }

    /// The model would object to a lost write too, but would not call it by that name.
    private func loss(of operation: Operation) -> String? {
        guard let answer = operation.answer, answer.wrote else { return nil }
        let isKnown = answer.revision > firstRevision && answer.revision <= lastRevision
        let changes = isKnown ? revisions[Int(answer.revision - firstRevision - 1)] : []
        let value = operation.kind == .delete ? nil : operation.value
        if changes.contains(where: { operation.keys.contains($0.key) && $0.value == value }) { return nil }
        return "an acknowledged write is lost: revision \(answer.revision) does not hold \(operation)"
    }

    /// The first revision was acknowledged before every call, and the last one was made after every answer.
    private func strayRevision(of operation: Operation) -> String? {
        guard let revision = operation.answer?.revision,
            revision > lastRevision || (revision < firstRevision && operation.kind != .serializableGet)
        else { return nil }
        return "the history is not linearizable: \(operation) was answered at revision \(revision), "
            + "outside \(firstRevision) to \(lastRevision)"
    }

    private func history() -> KeyValueHistory {
        // The model must know who made each revision. An extra key stands for all that agents and engines write.
        var history = KeyValueHistory(keys: keys + 1, revision: firstRevision)
        var extra: KeyValueModel.Found?
        for operation in operations { add(operation, to: &history) }
        for (revision, records) in zip((firstRevision + 1)..., revisions) {
            var changes = records.map(\.change)
            if changes.isEmpty {
                extra = KeyValueModel.Found(
                    keys, 0, createRevision: extra?.createRevision ?? revision, modRevision: revision,
                    version: (extra?.version ?? 0) + 1)
                changes = [.init(key: keys, found: extra)]
                history.append(
                    .put(.init(keys, 0)), by: Self.others, calledAt: .min,
                    .done(.put(previous: nil), revision: revision), at: .max)
            }
            history.witness(.changes(0..<keys + 1, changes), at: revision, by: Self.others, seenAt: .max)
        }
        return history
    }

    private func add(_ operation: Operation, to history: inout KeyValueHistory) {
        guard let answer = operation.answer else {
            _ = history.call(operation.call, by: operation.client, at: operation.calledAt)
            return
        }
        if operation.kind == .serializableGet {
            // A member may lag behind the first revision, when the keys did not exist either.
            history.witness(
                .read(.init(keys: operation.keys), .init(answer.found.map(\.found))),
                at: max(answer.revision, firstRevision), by: operation.client, seenAt: answer.at)
        } else {
            history.append(
                operation.call, by: operation.client, calledAt: operation.calledAt,
                .done(operation.outcome(of: answer), revision: answer.revision), at: answer.at)
        }
    }

    private func objection(to watch: Watch, in history: KeyValueHistory) -> String? {
        var earliest = firstRevision + 1
        for event in watch.events {
            guard event.modified >= earliest else {
                return "revision \(event.modified) comes after \(earliest) was due"
            }
            earliest = event.modified
        }
        var history = history
        let shown = Dictionary(grouping: watch.events, by: \.modified)
        // Silence about a revision is a statement too: it says that none of the keys changed.
        for revision in stride(from: firstRevision + 1, through: min(watch.through, lastRevision), by: 1) {
            history.witness(
                .changes(0..<keys, shown[revision, default: []].map(\.change)), at: revision, by: Self.others,
                seenAt: .max)
        }
        return history.objection
    }
}

extension KeyValueHistory {
    fileprivate var objection: String? {
        switch check() {
        case .linearizable: nil
        case .violated(let explanation): explanation.description
        case .undecided(let steps): "no order was found in \(steps) steps"
        }
    }
}

extension Recording.Record {
    fileprivate var found: KeyValueModel.Found {
        .init(key, value, createRevision: created, modRevision: modified, version: version)
    }

    fileprivate var change: KeyValueModel.Change { .init(key: key, found: value == nil ? nil : found) }
}

extension Recording.Operation: CustomStringConvertible {
    var description: String { "the \(kind) of keys \(keys) that client \(client) called at \(calledAt)" }

    fileprivate var keys: Range<Int> { key..<end }

    fileprivate var call: KeyValueModel.Call {
        switch kind {
        case .get, .serializableGet: .query(.init(keys: keys))
        case .put: .put(.init(key, value, wantsPrevious: true))
        case .delete: .delete(.init(keys, wantsPrevious: true))
        case .swap:
            .transaction(
                .init(
                    if: [.init(key..<key + 1, .equal, .modRevision(expected))],
                    then: keys.map { .put(.init($0, value)) }, else: [.query(.init(keys: keys))]))
        }
    }

    fileprivate func outcome(of answer: Recording.Answer) -> KeyValueModel.Outcome {
        let found = answer.found.map(\.found)
        switch kind {
        case .get, .serializableGet: return .page(.init(found))
        case .put: return .put(previous: found.first)
        case .delete: return .deleted(found.count, previous: found)
        case .swap where answer.wrote: return .transaction(succeeded: true, keys.map { _ in .put(previous: nil) })
        case .swap: return .transaction(succeeded: false, [.page(.init(found))])
        }
    }
}
