/// A history all of whose changes somebody watched.
///
/// Then the states are known one after another, and so is where in their order each answer belongs, for it carries a revision.
/// Three things are left to see, none of which needs a search:
///
/// - each answer is the model's in that state;
/// - nobody was answered before somebody was called whose place is earlier;
/// - each revision that no answer speaks of was made by an unanswered call of its own, called early enough: a matching of
///   such revisions with calls (by augmenting paths: Kuhn, 1955).
struct WatchedHistory {
    /// A revision that no answered call has made.
    private struct Unclaimed {
        var revision: Int64
        var before: KeyValueModel.State
    }

    private let history: History<KeyValueModel.Call, KeyValueModel.Answer>
    private let model: KeyValueModel
    private let first: Int64
    /// The answered operations whose answers name each revision, from the first on.
    private var answered: [[Int]]
    /// For each revision, the time by which it must have existed: the earliest answer that showed this revision or a later
    /// one.
    private var latest: [Int64]
    /// In the order of their calls.
    private var unanswered: [Int] = []
    private var unclaimed: [Unclaimed] = []
    /// The `unclaimed` revision that each call is assumed to have made.
    private var claims: [Int: Int] = [:]

    // For explanations.
    private var order: [Int] = []

    /// nil if something is not known: a revision that nobody watched, or where a refusal belongs.
    init?(
        _ history: History<KeyValueModel.Call, KeyValueModel.Answer>, _ model: KeyValueModel, newest: Int64
    ) {
        self.history = history
        self.model = model
        first = model.initialState.revision
        // This check needs the changes of every revision. Counting suffices, because each revision is recorded at most once,
        // and none after `newest`.
        guard Int64(model.witnesses.wholeCount) == newest - first else { return nil }
        answered = Array(repeating: [], count: Int(newest - first) + 1)
        latest = Array(repeating: .max, count: answered.count)
        for (position, operation) in history.operations.enumerated() {
            let revision: Int64
            switch operation.answer {
            case nil:
                unanswered.append(position)
                continue
            case .refused(.other, nil): continue
            case .refused(_, nil): return nil
            case .refused(_, let known?), .done(_, let known): revision = known
            }
            guard revision >= first, revision <= newest else { return nil }
            answered[Int(revision - first)].append(position)
            latest[Int(revision - first)] = min(latest[Int(revision - first)], operation.answeredAt)
        }
        for position in latest.indices.dropLast().reversed() {
            latest[position] = min(latest[position], latest[position + 1])
        }
        unanswered.sort { a, b in
            let (one, other) = (history.operations[a].calledAt, history.operations[b].calledAt)
            return one != other ? one < other : a < b
        }
    }

    mutating func check() -> Verdict {
        var state = model.initialState
        // The last call among the operations whose places are earlier.
        var lastCall = (time: Int64.min, operation: -1)
        for position in answered.indices {
            var maker: Int?
            if position > 0 {
                let before = state
                switch makeRevision(position, from: before) {
                case .success(let made): (maker, state) = made
                case .failure(let violation): return .violated(violation.explanation)
                }
                if let maker {
                    if let explanation = isLate(maker, after: lastCall, state) { return .violated(explanation) }
                    appendToOrder(maker, in: &lastCall)
                }
            }
            for operation in answered[position] where operation != maker {
                let (call, answer) = (history.operations[operation].call, history.operations[operation].answer)
                guard model.apply(call, answered: answer, to: state) == state else {
                    return .violated(explanation(operation, state))
                }
                if let explanation = isLate(operation, after: lastCall, state) { return .violated(explanation) }
            }
            for operation in answered[position] where operation != maker { appendToOrder(operation, in: &lastCall) }
        }
        return .linearizable(order: [])
    }

    private struct Violation: Error { var explanation: Explanation }

    /// Returns the operation that made a revision, if an answer shows it, and the resulting state.
    private mutating func makeRevision(
        _ position: Int, from before: KeyValueModel.State
    ) -> Result<(maker: Int?, KeyValueModel.State), Violation> {
        func made(by operation: Int) -> KeyValueModel.State? {
            let (call, answer) = (history.operations[operation].call, history.operations[operation].answer)
            let after = model.apply(call, answered: answer, to: before)
            return after?.revision == before.revision ? nil : after
        }
        let operations = answered[position]
        if let maker = operations.first(where: { history.operations[$0].answer?.wrote == true }) {
            guard let after = made(by: maker) else {
                return .failure(
                    Violation(explanation: explanation(maker, before, reason: objection(to: maker, before))))
            }
            return .success((maker, after))
        }
        // The answer to a lease's revocation does not say whether it deleted keys, so try each revocation as this revision's
        // maker. Skip any that was called after the revision had been seen: the keys then went with an earlier lease of that
        // id.
        for operation in operations where history.operations[operation].calledAt <= latest[position] {
            guard case .revoke = history.operations[operation].call, let after = made(by: operation) else { continue }
            return .success((operation, after))
        }
        let revision = Unclaimed(revision: before.revision + 1, before: before)
        unclaimed.append(revision)
        guard let after = claim(unclaimed.count - 1) else {
            let known = model.witnesses.describe(at: revision.revision)
            return .failure(
                Violation(
                    explanation: explanation(
                        answered[position...].lazy.compactMap(\.first).first ?? 0, before,
                        reason: "nobody asked for what revision \(revision.revision) changed: \(known)")))
        }
        return .success((nil, after))
    }

    // MARK: Real time

    private func isLate(
        _ operation: Int, after last: (time: Int64, operation: Int), _ state: KeyValueModel.State
    ) -> Explanation? {
        guard history.operations[operation].answeredAt < last.time else { return nil }
        let other = history.operations[last.operation]
        return explanation(
            operation, state,
            reason:
                "it was answered before something was called that must have come first, by client \(other.client) at "
                + "\(other.calledAt): " + model.describe(other.call, answered: other.answer))
    }

    private mutating func appendToOrder(_ operation: Int, in last: inout (time: Int64, operation: Int)) {
        order.append(operation)
        // A client may have seen the revision at any later time.
        if case .reached = history.operations[operation].call { return }
        let time = history.operations[operation].calledAt
        if time > last.time { last = (time, operation) }
    }

    // MARK: Revisions that no answer speaks of

    /// Finds an unanswered call that made a revision, if need be by giving its former one to another.
    ///
    /// - Returns: the state that it led to; nil if there is none.
    private mutating func claim(_ position: Int) -> KeyValueModel.State? {
        // Try the latest call first: it most likely took effect.
        for call in calls(for: position).reversed() where claims[call] == nil {
            guard let after = result(of: call, position) else { continue }
            claims[call] = position
            return after
        }
        var tried: Set<Int> = []
        return reclaim(position, &tried)
    }

    private mutating func reclaim(_ position: Int, _ tried: inout Set<Int>) -> KeyValueModel.State? {
        for call in calls(for: position).reversed() where !tried.contains(call) {
            guard let after = result(of: call, position) else { continue }
            tried.insert(call)
            if let former = claims[call], reclaim(former, &tried) == nil { continue }
            claims[call] = position
            return after
        }
        return nil
    }

    /// Returns the unanswered calls that could have made the revision `unclaimed[position]`: those that began no later than
    /// the time by which that revision is known to have existed (`latest`).
    private func calls(for position: Int) -> ArraySlice<Int> {
        let deadline = latest[Int(unclaimed[position].revision - first)]
        var (low, high) = (0, unanswered.count)
        while low < high {
            let middle = (low + high) / 2
            if history.operations[unanswered[middle]].calledAt <= deadline { low = middle + 1 } else { high = middle }
        }
        return unanswered[..<low]
    }

    private func result(of call: Int, _ position: Int) -> KeyValueModel.State? {
        let before = unclaimed[position].before
        guard let after = model.apply(history.operations[call].call, answered: nil, to: before),
            after.revision > before.revision
        else { return nil }
        return after
    }

    /// Describes an observation that contradicts the call's result, if there is one.
    private func objection(to operation: Int, _ before: KeyValueModel.State) -> String? {
        var work = KeyValueModel.Work(before)
        guard case .success = work.perform(history.operations[operation].call) else { return nil }
        var after = work.state
        after.revision += 1
        return model.witnesses.objection(to: work.changes, after).map {
            "somebody saw revision \(after.revision) so: \($0)"
        }
    }

    private func explanation(_ operation: Int, _ state: KeyValueModel.State, reason: String? = nil) -> Explanation {
        Explanation(history, model, order: order, state: state, stuck: operation, reason: reason)
    }
}
