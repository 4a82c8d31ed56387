import Replica
import Storage

/// Answers the requests that need no log entry.
extension ApplyDriver {
    /// How many keys and KiB a read may take here; larger ones are answered on threads of their own. About half a
    /// millisecond: docs/contributing/decisions/threads.md.
    private static let effort = 1_024

    /// The limit for a read on an event loop. It is lower because other calls wait for the loop.
    private static let effortOnLoop = 256

    /// Answers a read on an event loop, from memory: nil when it has to go the usual way.
    func answerAtOnce(_ query: RangeQuery, by caller: Caller) -> Result<RangeResult, StoreError>? {
        // While many reads miss the cache, most would be looked up in vain here, and then again with their batch.
        guard fetchesUnderWay == 0 else { return nil }
        if hasFailed || loginsAreOn && machine.refusal(of: .range(query), by: caller) != nil { return nil }
        if !query.serializable {
            guard let index = board.soleReadIndex, index <= machine.applied else { return nil }
        }
        guard let result = machine.rangeFromMemory(query, effort: ApplyDriver.effortOnLoop) else { return nil }
        metrics.reads.add(1, ordering: .relaxed)
        return result
    }

    func answerWaitingReads() throws {
        guard !readGate.isEmpty else { return }
        for batch in readGate.release(applied: machine.applied) { try answer(batch) }
    }

    func answerWaitingCompactions() throws {
        guard !waitingCompactions.isEmpty, !machine.store.isCompacting else { return }
        for batch in waitingCompactions { try answer(batch) }
        waitingCompactions.removeAll()
    }

    /// Passes a lease request on to the current leader. This member lost the lead after the request was confirmed, and
    /// its own answer would wrongly say that the lease is gone.
    func handBack(_ item: ReadItem, from origin: ReadBatch.Origin) {
        switch origin {
        case .loop: consensus.enqueue(.leaderRead(ReadBatch(origin: origin, items: [item])))
        case .peer(let member, let request):
            transport.send([(member, .response(id: request, body: LeaderAnswer.notLeader.encoded()))])
        }
    }

    func answer(_ batch: ReadBatch) throws {
        let now = now()
        let ranges = batch.items.count { if case .range = $0.operation { true } else { false } }
        if ranges > 0 { metrics.reads.add(UInt64(ranges), ordering: .relaxed) }
        if case .loop(let loop) = batch.origin, outbound[loop].answers.isEmpty {
            outbound[loop].answers.reserveCapacity(batch.items.count)
        }
        var uncached = UncachedReads(revision: machine.store.revision)
        for item in batch.items {
            if item.operation.needsLeader, !machine.store.leases.isPrimary {
                handBack(item, from: batch.origin)
                continue
            }
            if let error = refusal(of: item) {
                answer(item, .refused(error), to: batch.origin)
                continue
            }
            if case .leaseKeepAlive(let lease) = item.operation {
                if let body = renew(lease, for: item, from: batch.origin, now: now) {
                    answer(item, body, to: batch.origin)
                }
            } else if case .range(let query) = item.operation, case .loop = batch.origin,
                let found = machine.lookUp(query)
            {
                switch found {
                case .answered(let result): answer(item, .range(.success(result)), to: batch.origin)
                case .uncached(let record): uncached.reads.append((item.call, record))
                }
            } else if case .defragment = item.operation {
                defragment(for: item, from: batch.origin)
            } else if answerFromCompactionHashes(item, to: batch.origin) {
                continue
            } else if let body = try answer(item.operation, now: now) {
                answer(item, body, to: batch.origin)
            } else if case .loop(let loop) = batch.origin {
                leaveToReaders(item, loop)
            }
        }
        if case .loop(let loop) = batch.origin, !uncached.reads.isEmpty { try fetch(uncached, forLoop: loop) }
    }

    func answer(_ item: ReadItem, _ body: LoopAnswer.Body, to origin: ReadBatch.Origin) {
        let answer = LoopAnswer(call: item.call, body: body, revision: machine.store.revision)
        switch origin {
        case .loop(let loop):
            outbound[loop].answers.append(answer)
        case .peer(let member, let request):
            let reply = LeaderAnswer.answer(body, revision: answer.revision)
            transport.send([(member, .response(id: request, body: reply.encoded()))])
        }
    }

    /// - Returns: nil if the read is large and must go to a reader thread.
    private func answer(_ operation: ReadOperation, now: Int64) throws -> LoopAnswer.Body? {
        switch operation {
        case .range(let query): try machine.range(query, effort: ApplyDriver.effort).map { .range($0) }
        case .transaction(let transaction, _):
            try machine.store.readTransaction(transaction, effort: ApplyDriver.effort).map {
                .command($0.map(CommandResult.transaction))
            }
        case .hash, .hashKV, .rangePart: nil
        case .leases: .leases(machine.store.leases.idsByExpiry(now: now))
        case .memberList: .members(machine.members)
        case .health: .healthy
        case .authState: .authState(machine.store.auth, machine.loginsObstacle)
        case .alarms(let kind): .alarms(machine.store.alarms.filter { kind == nil || $0.kind == kind })
        case .compacted(let revision): .command(.success(.compact(revision: revision)))
        case .leaseTimeToLive(let lease, let withKeys):
            .timeToLive(try? machine.store.leases.timeToLive(lease, now: now, keys: withKeys).get())
        case .leaseKeepAlive, .defragment: preconditionFailure("answered elsewhere")
        }
    }

    // MARK: Large reads

    private func leaveToReaders(_ item: ReadItem, _ loop: Int) {
        largeReads.append((item, loop))
        outbound[loop].answers.append(LoopAnswer(call: item.call, body: .underWay, revision: 0))
    }

    /// Gives waiting reads to free threads. Making the view only now is still linearizable, and waiting reads then hold
    /// no old state.
    func startLargeReads() {
        let count = min(largeReads.count, ReaderThreads.largeReads - largeReadsUnderWay)
        guard count > 0 else { return }
        let view = machine.store.view()
        for (item, loop) in largeReads.prefix(count) {
            // The view is newer than the state that admitted the read.
            if let error = refusal(of: item) {
                answer(item, .refused(error), to: .loop(loop))
                continue
            }
            largeReadsUnderWay += 1
            readers.run { [workplace, outlet, metrics, fail] in
                do {
                    let answer = try LargeRead.answer(item, view, metrics)
                    outlet.deliver(LoopBatch(answers: [answer]), toLoop: loop)
                } catch {
                    fail(error)
                }
                workplace.enqueue(.largeReadDone)
            }
        }
        largeReads.removeFirst(count)
        // A refusal has left its thread free.
        startLargeReads()
    }
}
