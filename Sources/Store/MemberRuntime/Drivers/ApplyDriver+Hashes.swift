import Logging
import MemberIdentity
import Replica
import Storage
import Transport

/// The inputs of the apply stage that concern hashes.
enum HashEvent: Sendable {
    case message(HashMessage, from: MemberID)
    case stateHashed(StateHash, round: UInt64, asker: MemberID)
    case compactionHashed(HashKVResult)
}

/// The apply stage's state of the comparisons and of the compactions' hashes.
struct HashWork {
    /// Nil for a driver that never begins a comparison. It still answers the leader's questions.
    var check: CorruptionCheck?
    /// The latest question that is not begun yet.
    var waiting: (question: HashQuestion, asker: MemberID)?
    var isHashingState = false
    /// The members that have published themselves, and whose start has not yet made a comparison due.
    var started: Set<MemberID> = []
    var compactions = CompactionHashes()
}

/// Compares this member's data with the others'.
///
/// The stage only takes views. They are hashed on the thread that also rewrites the files, so a view is released before
/// the rewrite that frees its records.
extension ApplyDriver {
    /// Call it before the thread starts.
    func scheduleCorruptionChecks(_ settings: CorruptionCheckSettings) {
        hashes.check = CorruptionCheck(
            id: id, settings: settings, now: monotonicNanoseconds(), compacted: machine.store.compactedRevision,
            firstNumber: .random(in: 0 ... .max))
    }

    func handle(_ event: HashEvent) {
        switch event {
        case .message(.question(let question), let asker):
            hashes.waiting = (question, asker)
        case .message(.answer(let round, let hash), let member):
            receive(hash, from: member, round: round)
        case .stateHashed(let hash, let round, let asker):
            hashes.isHashingState = false
            if asker == id {
                receive(hash, from: id, round: round)
            } else {
                send(.answer(round: round, hash), to: [asker])
            }
        case .compactionHashed(let result):
            for request in hashes.compactions.finish(result) {
                answer(request.item, .hashKV(.success(result)), to: request.origin)
            }
        }
        hashStateIfAsked()
    }

    /// Reacts to a batch of entries that is applied and committed.
    func updateHashes(after batch: AppliedBatch) {
        if !batch.published.isEmpty { hashes.started.formUnion(batch.published) }
        if batch.counts.commands[.compact, succeeded: true] > 0 { hashCompactions() }
        hashStateIfAsked()
    }

    // MARK: Answering

    private func hashStateIfAsked() {
        guard let (question, asker) = hashes.waiting, !hashes.isHashingState, machine.applied >= question.index else {
            return
        }
        hashes.waiting = nil
        hashes.isHashingState = true
        hashInBackground { [view = machine.store.view()] checkStop in
            let hash = try view.stateHash(upTo: question.revision, checkCancellation: checkStop)
            return .stateHashed(hash, round: question.round, asker: asker)
        }
    }

    /// A record that cannot be read stops the member, as it would in a client's read.
    private func hashInBackground(_ work: @escaping @Sendable (_ checkStop: () throws -> Void) throws -> HashEvent) {
        readers.runApart { [readers, workplace, fail] in
            do {
                workplace.enqueue(.hash(try work(readers.checkStop)))
            } catch {
                if !(error is CancellationError) { fail(error) }
            }
        }
    }

    private func send(_ message: HashMessage, to members: [MemberID]) {
        transport.send(members.map { ($0, .request(id: 0, body: message.encoded())) })
    }

    // MARK: Leading

    /// Begins and ends comparisons, and clears spent alarms. The stage calls it twice a second.
    func tendCorruptionChecks(now: Int64) {
        // A member that still receives the state has nothing to compare, and the hashing would slow its transfer.
        let receiving = hashes.started.filter(stateSender.isSending)
        if receiving != hashes.started { hashes.check?.memberStarted() }
        hashes.started = receiving
        guard isLeader else {
            hashes.check?.leadershipEnded()
            return metrics.corruption.isSplit.store(false, ordering: .relaxed)
        }
        // An older member can neither answer a question nor read the alarm.
        guard machine.clusterVersion >= .logins else { return }
        let spent = machine.spentQuarantines
        if !spent.isEmpty { proposeAsLeader(spent.map { .store(.alarm(AlarmCommand(.deactivate, $0))) }) }
        concludeComparison(now: now)
        beginComparisonIfDue(now: now)
    }

    private func beginComparisonIfDue(now: Int64) {
        let compacted = machine.store.compactedRevision
        guard !hashes.isHashingState, hashes.check?.isDue(now: now, compacted: compacted) == true else { return }
        let members = machine.members.filter { !machine.store.alarms.contains(.quarantine(of: $0.id.rawValue)) }
        if members.count == 1 { metrics.corruption.isSplit.store(false, ordering: .relaxed) }
        let peers = transport.statistics()
        let others = members.map(\.id).filter { $0 != id && peers[$0]?.isConnected == true }
        guard !others.isEmpty,
            let round = hashes.check?.begin(
                now: now, compacted: compacted, members: machine.members, asked: others + [id])
        else { return }
        let question = HashQuestion(round: round, index: machine.applied, revision: machine.store.revision)
        send(.question(question), to: others)
        hashes.waiting = (question, id)
        hashStateIfAsked()
    }

    private func receive(_ hash: StateHash, from member: MemberID, round: UInt64) {
        let now = monotonicNanoseconds()
        hashes.check?.receive(hash, from: member, round: round, now: now)
        if isLeader { concludeComparison(now: now) }
    }

    private func concludeComparison(now: Int64) {
        guard let (finding, found) = hashes.check?.conclude(now: now) else { return }
        let texts = found.map { "\($0.key.hexText)=\($0.value.checksum)@\($0.value.compactedRevision)" }
        let metadata: Logger.Metadata = ["hashes": "\(texts.sorted().joined(separator: " "))"]
        switch finding {
        case .sound:
            metrics.corruption.count(.sound)
            metrics.corruption.isSplit.store(false, ordering: .relaxed)
            logger.debug("the members' data agrees", metadata: metadata)
        case .incomplete:
            metrics.corruption.count(.incomplete)
            logger.debug("not all members' data could be compared", metadata: metadata)
        case .suspected:
            metrics.corruption.count(.suspected)
            logger.warning("the members' data seems to differ; comparing again", metadata: metadata)
        case .split:
            metrics.corruption.count(.split)
            metrics.corruption.isSplit.store(true, ordering: .relaxed)
            logger.error(
                """
                the members' data differs and no quorum agrees, so no member is stopped; start the voters that are \
                down, or choose the member to keep (see Corruption in self-repair.md)
                """, metadata: metadata)
        case .corrupt(let members):
            metrics.corruption.count(.corrupt)
            metrics.corruption.isSplit.store(false, ordering: .relaxed)
            for member in members {
                logger.error(
                    "a member's data differs from a quorum's; raising the CORRUPT alarm, which stops that member",
                    metadata: metadata.merging(["member": "\(member.hexText)"]) { $1 })
            }
            proposeAsLeader(members.map { .store(.alarm(AlarmCommand(.activate, .quarantine(of: $0.rawValue)))) })
        }
    }

    // MARK: Compactions

    private func hashCompactions() {
        let spans = machine.store.untouchedCompactions
        for span in hashes.compactions.begin(spans, storedBytes: machine.store.storedBytes) {
            hashInBackground { [view = machine.store.view()] checkStop in
                .compactionHashed(try view.hashKV(before: span, checkCancellation: checkStop))
            }
        }
    }

    /// Answers HashKV for the revision of a recent compaction, now or when its hash is done.
    /// - Returns: false for any other read.
    func answerFromCompactionHashes(_ item: ReadItem, to origin: ReadBatch.Origin) -> Bool {
        guard case .hashKV(let revision) = item.operation else { return false }
        if let result = hashes.compactions.hash(at: revision) {
            answer(item, .hashKV(.success(result)), to: origin)
            return true
        }
        guard hashes.compactions.hold(CompactionHashes.Request(item: item, origin: origin), for: revision) else {
            return false
        }
        answer(item, .underWay, to: origin)
        return true
    }
}
