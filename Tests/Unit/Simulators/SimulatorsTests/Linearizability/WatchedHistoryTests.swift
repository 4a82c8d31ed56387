import Testing

@testable import Linearizability

/// Histories all of whose changes were watched: judged without a search, and as a search would.
@Suite struct WatchedHistoryTests {
    typealias Model = KeyValueModel

    /// A random history of which a watch has seen every change; some answers or times are not what they were.
    private func draw(_ random: inout TestRandom) -> (KeyValueHistory, isDoctored: Bool) {
        let model = Model(keys: 3)
        var changes: [Int64: [Model.Change]] = [:]
        var operations = randomHistory(
            model, count: 2 + random.below(5), overlap: 40, unanswered: 35, &random,
            draw: { KeyValueTests.draw(keys: 3, &$0) },
            answer: { call, state in
                var work = Model.Work(state)
                _ = work.perform(call)
                if !work.changes.isEmpty { changes[state.revision + 1] = work.changes }
                return KeyValueTests.answer(call, state)
            })
        let isDoctored = random.chance(60)
        if isDoctored {
            let place = random.below(operations.count)
            if case .done(let outcome, let revision) = operations[place].answer {
                if random.chance(50) {
                    operations[place].answeredAt += 60
                    operations[place].calledAt = operations[place].answeredAt
                } else {
                    operations[place].answer = .done(outcome, revision: revision + (random.chance(50) ? 1 : -1))
                }
            } else {
                operations[place].calledAt += 60
            }
        }
        var history = KeyValueHistory(keys: 3)
        for operation in operations {
            if let answer = operation.answer {
                history.append(
                    operation.call, by: operation.client, calledAt: operation.calledAt, answer,
                    at: operation.answeredAt)
            } else {
                _ = history.call(operation.call, by: operation.client, at: operation.calledAt)
            }
        }
        for revision in changes.keys.sorted() {
            history.witness(.changes(0..<3, changes[revision] ?? []), at: revision, by: 9, seenAt: 1_000)
        }
        return (history, isDoctored)
    }

    @Test func aWatchedHistoryIsJudgedAsASearchWould() {
        var random = TestRandom(11)
        var (right, undoctoredWrong) = (0, 0)
        for round in 0..<6_000 {
            let (history, isDoctored) = draw(&random)
            let searched = history.search(maximumSteps: 1_000_000).isLinearizable
            #expect(history.check().isLinearizable == searched, "round \(round): \(history.history.operations)")
            if searched { right += 1 } else if !isDoctored { undoctoredWrong += 1 }
        }
        #expect(undoctoredWrong == 0)
        #expect(right > 2_000 && right < 5_700, "\(right) of 6,000 were right: the comparison is one-sided")
    }

    private func found(_ key: Int, _ value: UInt64, _ revision: Int64) -> Model.Found {
        Model.Found(key, value, createRevision: revision, modRevision: revision, version: 1)
    }

    /// The deletion of both keys could have made either revision, that of the first key only the first one.
    @Test func aCallIsGivenAnotherRevisionWhereThatIsNeeded() {
        var history = KeyValueHistory(keys: 2)
        for key in 0..<2 {
            let revision = Int64(key) * 2 + 2
            history.append(
                .put(.init(key, 5)), by: 1, calledAt: revision, .done(.put(previous: nil), revision: revision),
                at: revision + 1)
            history.witness(
                .changes(0..<2, [.init(key: key, found: found(key, 5, revision))]), at: revision, by: 9, seenAt: 9)
            history.witness(.changes(0..<2, [.init(key: key, found: nil)]), at: revision + 1, by: 9, seenAt: 9)
        }
        _ = history.call(.delete(.init(0..<2)), by: 2, at: 3)
        #expect(history.check().explanation != nil, "one call made two revisions")
        _ = history.call(.delete(.init(0..<1)), by: 3, at: 2)
        #expect(history.check().isLinearizable)
    }

    @Test func anEndOfALeaseThatHadNoKeysLeftMadeNoRevision() {
        var history = KeyValueHistory(keys: 1)
        history.append(.put(.init(0, 5, lease: 7)), by: 1, calledAt: 1, .done(.put(previous: nil), revision: 2), at: 2)
        var record = found(0, 5, 2)
        record.lease = 7
        history.witness(.changes(0..<1, [.init(key: 0, found: record)]), at: 2, by: 9, seenAt: 9)
        history.witness(.changes(0..<1, [.init(key: 0, found: nil)]), at: 3, by: 9, seenAt: 9)
        history.append(.revoke(lease: 7), by: 2, calledAt: 3, .done(.nothing, revision: 3), at: 5)
        #expect(history.check().isLinearizable)
        history.append(.delete(.init(0..<1)), by: 1, calledAt: 3, .done(.deleted(1, previous: []), revision: 3), at: 5)
        #expect(history.check().isLinearizable)
        history.append(.delete(.init(0..<1)), by: 3, calledAt: 3, .done(.deleted(1, previous: []), revision: 3), at: 5)
        #expect(history.check().explanation != nil, "a key that was deleted twice")
    }

    /// (Found by the simulator: seed 4001330811 of seven members.)
    @Test func aKeyWentWithTheFirstOfTwoLeasesOfOneID() {
        var history = KeyValueHistory(keys: 1)
        history.append(.put(.init(0, 5, lease: 7)), by: 1, calledAt: 1, .done(.put(previous: nil), revision: 2), at: 2)
        var record = found(0, 5, 2)
        record.lease = 7
        history.witness(.changes(0..<1, [.init(key: 0, found: record)]), at: 2, by: 9, seenAt: 9)
        history.witness(.changes(0..<1, [.init(key: 0, found: nil)]), at: 3, by: 9, seenAt: 9)
        history.append(.delete(.init(0..<1)), by: 1, calledAt: 3, .done(.deleted(0, previous: []), revision: 3), at: 4)
        history.append(.revoke(lease: 7), by: 2, calledAt: 5, .done(.nothing, revision: 3), at: 6)
        #expect(history.check().explanation != nil, "the lease ended before anybody ended it")
        _ = history.call(.revoke(lease: 7), by: 3, at: 1)
        #expect(history.check().isLinearizable)
    }

    @Test func aLeaseThatIsGoneHasNoKeys() {
        var history = KeyValueHistory(keys: 2)
        history.append(.put(.init(1, 5, lease: 7)), by: 1, calledAt: 1, .done(.put(previous: nil), revision: 2), at: 2)
        var other = history
        history.witness(.attached(lease: 7, [1]), at: 2, by: 2, seenAt: 3)
        #expect(history.check().isLinearizable)
        other.witness(.attached(lease: 7, []), at: 2, by: 2, seenAt: 3)
        #expect(other.check().explanation != nil)
    }

    @Test func aTransactionShowsARecordThatItThenDeletes() {
        var history = KeyValueHistory(keys: 1)
        let put = Model.Call.transaction(.init(if: [], then: [.put(.init(0, 5))]))
        let delete = Model.Call.transaction(.init(if: [], then: [.delete(.init(0..<1, wantsPrevious: true))]))
        history.append(
            .transaction(.init(if: [], then: [put, delete])), by: 1, calledAt: 1,
            .done(
                .transaction(
                    succeeded: true,
                    [
                        .transaction(succeeded: true, [.put(previous: nil)]),
                        .transaction(succeeded: true, [.deleted(1, previous: [found(0, 5, 2)])]),
                    ]), revision: 2), at: 2)
        #expect(history.check().isLinearizable)
    }
}
