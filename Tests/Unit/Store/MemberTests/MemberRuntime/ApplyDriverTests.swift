import Foundation
import Logging
import MemberIdentity
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import Replica
import StateMachine
import Storage
import Testing
import Transport

@testable import MemberRuntime

/// The apply thread on its own, with a state on disk and pipeline for neighbours.
@Suite struct ApplyDriverTests {
    /// Keeps what would go to the clients.
    private final class Outlet: LoopOutlet {
        let loopCount = 1
        let answers = NIOLockedValueBox<[LoopAnswer]>([])
        let onDelivery: @Sendable (LoopBatch, _ total: Int) -> Void

        init(onDelivery: @escaping @Sendable (LoopBatch, _ total: Int) -> Void) { self.onDelivery = onDelivery }

        func cutConnections(of loop: any EventLoop) {}

        func deliver(_ batch: LoopBatch, toLoop loop: Int) {
            answers.withLockedValue { $0 += batch.answers }
            onDelivery(batch, answers.withLockedValue { $0.count })
        }
    }

    private let id = MemberID(1)

    /// Runs the thread over these events and answers what it told the clients and consensus.
    /// - Parameter stored: a put that is on the disk, and not in the cache.
    /// - Parameter answerCount: the answers to wait for, if other threads give some.
    private func run(
        _ events: [ApplyEvent], stored: PutCommand? = nil, answerCount: Int? = nil,
        onDelivery: @escaping @Sendable (LoopBatch) -> Void = { _ in },
        fail: @escaping @Sendable (any Error) -> Void = { Issue.record("\($0)") }
    ) async throws -> (answers: [LoopAnswer], consensus: [ConsensusEvent]) {
        let directory = FileManager.default.temporaryDirectory.path + "/gulp-apply-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let logger = Logger.silent
        let (storage, _) = try MemberStorage.open(
            dataDirectory: directory, newIdentity: MemberIdentity(clusterID: 1, memberID: id),
            initialConfiguration: ConfState(voters: [id]))
        if let stored {
            var store = try Store(history: StateDatabase(storage.states.files))
            _ = try store.apply(.put(stored))
            try store.history.commit(applied: .zero, term: .zero, configuration: ConfState(voters: [id]))
        }
        let pipeline = Pipeline()
        let outlet = Outlet { batch, total in
            onDelivery(batch)
            if total == answerCount { pipeline.apply.enqueue(.stop) }
        }
        let metrics = Metrics()
        let delegate = PeerDelegate(
            pipeline: pipeline, calm: LowLoadDetector(), stateDirectory: storage.states, clusterID: ClusterID(1),
            members: [],
            roundTrips: Metrics().roundTrips, logger: logger)
        let transport = PeerTransport(
            identity: PeerTransport.Identity(clusterID: 1, memberID: id), group: MultiThreadedEventLoopGroup.singleton,
            logger: logger, delegate: delegate)
        let driver = ApplyDriver(
            machine: try ApplyMachine(
                id: id, history: try StateDatabase(storage.states.files), applied: .zero, term: .zero,
                configuration: ConfState(voters: [id])),
            id: id, firstInternalCount: 0, flushPolicy: FlushPolicy(), electionTimeoutMilliseconds: 1000,
            onPublished: { _ in }, onMembers: { _, _ in }, pipeline: pipeline, transport: transport, outlet: outlet,
            flushThread: FlushThread(consensus: pipeline.consensus, fail: { _ in }),
            board: StatusBoard(MemberStatus(leadership: LeaderView(term: Term(1), leader: id, isLeader: true))),
            metrics: metrics, logger: logger, fail: fail)
        for event in events { pipeline.apply.enqueue(event) }
        if answerCount == nil {
            pipeline.apply.enqueue(.stop)
        } else {
            DispatchQueue.global().asyncAfter(deadline: .now() + 60) { pipeline.apply.enqueue(.stop) }
        }
        driver.run()
        await transport.shutdown()
        return (outlet.answers.withLockedValue { $0 }, pipeline.consensus.drainMail())
    }

    private func leads(_ isLeader: Bool) -> ApplyEvent {
        .leadership(LeaderView(term: Term(1), leader: isLeader ? id : .none, isLeader: isLeader))
    }

    private var granted: ApplyEvent {
        let proposal = Proposal(
            origin: MemberID(2), requestID: RequestID(1),
            command: .store(.leaseGrant(LeaseGrantCommand(id: 7, ttl: 60))))
        return .committed([Entry(term: Term(1), index: LogIndex(1), kind: .normal, payload: proposal.encoded())])
    }

    private func renewal(after index: LogIndex) -> ApplyEvent {
        let item = ReadItem(call: CallID(loop: 0, count: 1), operation: .leaseKeepAlive(7))
        return .reads(after: index, [ReadBatch(origin: .loop(0), items: [item])])
    }

    /// Callers that wait for work behind the failure, or for the thread's end, must not hang.
    @Test func aTurnThatFailsRefusesTheRestAndEnds() async throws {
        let failures = NIOLockedValueBox(0)
        let (first, second) = (Completion(), Completion())
        let metadata = SnapshotMetadata(index: LogIndex(9), term: Term(1), configuration: ConfState(voters: [id]))
        _ = try await run(
            [.install(metadata, nil, first), .install(metadata, nil, second)],
            fail: { _ in failures.withLockedValue { $0 += 1 } })
        #expect(failures.withLockedValue { $0 } == 1)
        for completion in [first, second] {
            // Only the first call counts.
            completion.finish(true)
            #expect(!completion.wait())
        }
    }

    /// Two batches hold the fetchers up, so the third is fetched only when a compaction has removed its records.
    @Test func uncachedReadsHoldNoWriteUpAndSeeTheirOwnMoment() async throws {
        func committed(_ index: UInt64, _ command: StoreCommand) -> ApplyEvent {
            let proposal = Proposal(origin: MemberID(2), requestID: RequestID(index), command: .store(command))
            return .committed([Entry(term: Term(1), index: LogIndex(index), kind: .normal, payload: proposal.encoded())]
            )
        }
        func batch(_ operation: ReadOperation, _ calls: Range<UInt64>) -> ReadBatch {
            ReadBatch(
                origin: .loop(0), items: calls.map { ReadItem(call: CallID(loop: 0, count: $0), operation: operation) })
        }
        let read = ReadOperation.range(RangeQuery(key: [1]))
        let events: [ApplyEvent] = [
            .reads(after: .zero, [0..<8, 8..<16, 16..<23, 23..<24].map { batch(read, $0) }),
            committed(1, .put(PutCommand(key: [1], value: [8]))),
            committed(2, .compact(CompactCommand(revision: 3))),
            .afterCompaction(batch(read, 24..<25)),
        ]
        let compacted = ConditionLock(value: false)
        let (answers, _) = try await run(
            events, stored: PutCommand(key: [1], value: [7]), answerCount: 25,
            onDelivery: { batch in
                if batch.answers.contains(where: { $0.call.rawValue == 24 }) {
                    compacted.lock()
                    compacted.unlock(withValue: true)
                } else if batch.answers.count < UncachedReads.leastForHandOver {
                    return
                } else if compacted.lock(whenValue: true, timeoutSeconds: 30) {
                    compacted.unlock()
                } else {
                    Issue.record("the reads have held the writes up")
                }
            })
        #expect(answers.map(\.call.rawValue).sorted() == Array(0..<25))
        for answer in answers {
            guard case .range(.success(let result)) = answer.body else {
                Issue.record("answered as \(answer)")
                continue
            }
            let isLate = answer.call.rawValue == 24
            #expect(result.revision == (isLate ? 3 : 2) && answer.revision == result.revision)
            #expect(try result.kvs.map { try KeyValueRecord(decoding: $0).value } == [[isLate ? 8 : 7]])
        }
    }

    @Test func whatMayTakeLongIsNoWorkForAnEventLoop() {
        func entry(_ command: StoreCommand) -> Entry {
            let proposal = Proposal(origin: id, requestID: RequestID(1), command: .store(command))
            return Entry(term: Term(1), index: LogIndex(1), kind: .normal, payload: proposal.encoded())
        }
        let put = StoreCommand.put(PutCommand(key: [1], value: [2]))
        let (one, all) = (DeleteRangeCommand(key: [1]), DeleteRangeCommand(key: [0], rangeEnd: [0]))
        func nested(_ delete: DeleteRangeCommand) -> StoreCommand {
            let inner = TransactionCommand(failure: [.range(RangeQuery(key: [1])), .deleteRange(delete)])
            return .transaction(
                TransactionCommand(compares: [Compare(key: [1], .version(0))], success: [.transaction(inner)]))
        }
        #expect(entry(put).isBrief && entry(nested(one)).isBrief)
        #expect(
            !entry(nested(all)).isBrief && !entry(.deleteRange(all)).isBrief
                && !entry(.leaseRevoke(LeaseRevokeCommand(id: 1))).isBrief)
        #expect(!Entry(term: Term(1), index: LogIndex(1), kind: .normal, payload: [9]).isBrief)
    }

    @Test func theLeaderRenewsALease() async throws {
        let (answers, _) = try await run([leads(true), granted, renewal(after: LogIndex(1))])
        #expect(answers.count == 1)
        guard case .keepAlive(60)? = answers.first?.body else {
            Issue.record("renewed as \(answers)")
            return
        }
    }

    @Test func aRenewalThatComesUpAfterTheLeadWasLostIsAskedOfTheNextLeader() async throws {
        let (answers, consensus) = try await run([leads(true), granted, leads(false), renewal(after: LogIndex(1))])
        // Never "no such lease": the client would take it for expired.
        #expect(answers.isEmpty)
        let handedBack = consensus.filter { if case .leaderRead = $0 { true } else { false } }
        #expect(handedBack.count == 1)
    }

    @Test func aRenewalIsAnsweredOnlyWhenTheLeasesCheckpointIsCleared() async throws {
        func checkpoint(_ index: UInt64, _ request: RequestID, remaining: Int64) -> ApplyEvent {
            let proposal = Proposal(
                origin: id, requestID: request,
                command: .store(.leaseCheckpoint([LeaseCheckpoint(id: 7, remainingTTL: remaining)])))
            return .committed([
                Entry(term: Term(1), index: LogIndex(index), kind: .normal, payload: proposal.encoded())
            ])
        }
        let own = CallID(loop: CallID.internalLoop, count: 99).requestID
        let checkpointed = checkpoint(2, own, remaining: 20)
        let (early, consensus) = try await run([leads(true), granted, checkpointed, renewal(after: LogIndex(2))])
        #expect(early.isEmpty)
        let proposed = consensus.flatMap { event -> [ProposedEntry] in
            if case .proposals(let entries) = event { entries } else { [] }
        }
        let clearing = try #require(proposed.first)
        #expect(proposed.count == 1 && clearing.leadingTerm == Term(1))
        guard case .store(.leaseCheckpoint(let checkpoints)) = try Proposal(decoding: clearing.payload).command else {
            Issue.record("it proposes something else")
            return
        }
        #expect(checkpoints == [LeaseCheckpoint(id: 7, remainingTTL: 0)])

        let cleared = checkpoint(3, clearing.requestID, remaining: 0)
        let (answers, _) = try await run([
            leads(true), granted, checkpointed, renewal(after: LogIndex(2)), cleared, renewal(after: LogIndex(3)),
        ])
        #expect(answers.count == 2, "the second writes nothing")
        guard case .keepAlive(60)? = answers.first?.body else {
            Issue.record("renewed as \(answers)")
            return
        }
    }
}
