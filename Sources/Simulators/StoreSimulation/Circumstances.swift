/// Tracks the facts that were certain or possible while a request was under way, as its client sees them: which leases
/// were alive, which revisions were compacted, which alarms were on.
///
/// None of this makes a revision, so the histories' checker knows nothing of it. But each of these things begins and ends once,
/// between a request and its answer; so a refusal is wrong if its reason cannot have been there for as long as the request was
/// under way, and an answer is wrong if a reason against it must have been there all the time.
struct Circumstances {
    private struct Lease {
        var grants = 0
        /// Grants whose outcome is known.
        var answers = 0
        var seconds: Int64 = 0
        /// The lease existed by `grantedBy`, must not expire before `livesUntil`, and was gone by `goneBy`.
        var grantedBy = Int64.max
        var livesUntil: Int64 = 0
        var goneBy = Int64.max
        /// Revocations that clients have asked for and that may yet take effect.
        var revocations = 0

        func isAlive(since start: Int64, until now: Int64) -> Bool {
            grantedBy <= start && now <= livesUntil && goneBy == .max && revocations == 0
        }
        /// (A grant of which nobody knows may yet take effect.)
        func isGone(since start: Int64) -> Bool { grants == answers && (answers == 0 || goneBy <= start) }
    }

    private struct AlarmTimes {
        var raises = 0
        var answers = 0
        var raisedBy = Int64.max
        var isBeingCleared = false
        var clearedBy = Int64.max
    }

    private var leases: [Int64: Lease] = [:]
    private var alarms: [Alarm: AlarmTimes] = [:]
    /// The newest compaction acknowledged.
    private(set) var compacted: Int64 = -1
    /// Others that were asked for, whose outcome is unknown.
    private var compactions: [Int64] = []
    private var mayBeCompacted: Int64 { max(compacted, compactions.max() ?? -1) }

    // MARK: What is under way

    mutating func sent(_ command: StoreCommand) {
        switch command {
        case .leaseGrant(let grant): leases[grant.id, default: Lease()].grants += 1
        case .leaseRevoke(let revoke): leases[revoke.id, default: Lease()].revocations += 1
        case .compact(let compact): compactions.append(compact.revision)
        case .alarm(let command) where command.action == .activate: alarms[command.alarm, default: .init()].raises += 1
        case .alarm(let command): alarms[command.alarm, default: .init()].isBeingCleared = true
        case .put, .deleteRange, .transaction, .leaseCheckpoint: break
        }
    }

    /// It was answered, or will never be done.
    mutating func settled(_ command: StoreCommand) {
        switch command {
        case .leaseGrant(let grant): leases[grant.id]?.answers += 1
        case .leaseRevoke(let revoke): leases[revoke.id]?.revocations -= 1
        case .compact(let compact):
            if let position = compactions.firstIndex(of: compact.revision) { compactions.remove(at: position) }
        case .alarm(let command) where command.action == .activate: alarms[command.alarm]?.answers += 1
        default: break
        }
    }

    /// Whether a renewal that was sent then can concern a lease granted before; the id may have been used again since.
    func isOfThisLease(_ id: Int64, renewedSince sent: Int64) -> Bool {
        leases[id].map { $0.grantedBy <= sent } ?? false
    }

    /// A lease was granted or renewed, and lives at least until then.
    mutating func promised(_ lease: Int64, until time: Int64) {
        guard let former = leases[lease]?.livesUntil else { return }
        leases[lease]?.livesUntil = max(former, time)
    }

    /// Shortens the guaranteed life of all leases, because a clock that jumps ahead may expire them earlier by `length`.
    mutating func clockLeapt(by length: Int64) { for id in leases.keys { leases[id]?.livesUntil -= length } }

    // MARK: Answers to commands

    /// - Parameters:
    ///   - start: when the request was sent.
    ///   - compacted: what was known to be compacted then.
    mutating func check(
        _ outcome: CommandOutcome, of command: StoreCommand, revision: Int64, since start: Int64,
        compactedBefore compacted: Int64, now: Int64
    ) throws {
        defer { settled(command) }
        switch outcome {
        case .failure(let error):
            guard mayRefuse(command, error, revision: revision, since: start, now: now) else {
                throw Violation("at revision \(revision) a request was refused for no reason: \(error); \(command)")
            }
        case .success(let result):
            let error = mustRefuse(
                command, result, revision: revision, since: start, compactedBefore: compacted, now: now)
            if let error {
                throw Violation("at revision \(revision) a request was not refused, though \(error): \(command)")
            }
            recordSending(command, at: now)
        }
    }

    private mutating func recordSending(_ command: StoreCommand, at now: Int64) {
        switch command {
        case .leaseGrant(let grant):
            leases[grant.id]?.grantedBy = now
            leases[grant.id]?.goneBy = .max
            // The promise for a former lease of this id is void.
            leases[grant.id]?.livesUntil = 0
            leases[grant.id]?.seconds = grant.ttl
        case .leaseRevoke(let revoke): leases[revoke.id]?.goneBy = now
        case .compact(let compact): compacted = max(compacted, compact.revision)
        case .alarm(let command) where command.action == .activate: alarms[command.alarm]?.raisedBy = now
        case .alarm(let command): alarms[command.alarm]?.clearedBy = now
        case .put, .deleteRange, .transaction, .leaseCheckpoint: break
        }
    }

    private func mayRefuse(
        _ command: StoreCommand, _ error: StoreError, revision: Int64, since start: Int64, now: Int64
    ) -> Bool {
        let mentions = Mentions(command)
        switch error {
        // The checker of histories judges that.
        case .keyNotFound: return true
        case .leaseNotFound:
            return mentions.leases.contains { leases[$0]?.isAlive(since: start, until: now) != true }
        case .leaseExists:
            guard case .leaseGrant(let grant) = command, let lease = leases[grant.id] else { return false }
            return lease.grants > 1 && !(lease.grants == lease.answers + 1 && lease.goneBy <= start)
        case .compacted:
            // `compactions` still includes the compaction that is being judged, so another one exists only if the count is
            // above 1.
            if case .compact(let compact) = command {
                return compact.revision <= compacted || compactions.count { $0 >= compact.revision } > 1
            }
            return mentions.revisions.contains { $0 < mayBeCompacted }
        case .futureRevision:
            if case .compact(let compact) = command { return compact.revision > revision }
            return mentions.revisions.contains { $0 > revision }
        case .noSpace: return mentions.grows && mayBeOn(.noSpace, since: start)
        case .corrupt: return mayBeOn(.corrupt, since: start)
        default: return false
        }
    }

    private func mustRefuse(
        _ command: StoreCommand, _ result: CommandResult, revision: Int64, since start: Int64,
        compactedBefore compacted: Int64, now: Int64
    ) -> StoreError? {
        if case .alarm = command { return nil }
        if isOn(.corrupt, since: start) { return .corrupt }
        if isOn(.noSpace, since: start), Mentions(command).grows { return .noSpace }
        switch command {
        case .compact(let compact):
            return compact.revision <= compacted ? .compacted : compact.revision > revision ? .futureRevision : nil
        case .leaseGrant(let grant):
            return leases[grant.id]?.isAlive(since: start, until: now) == true ? .leaseExists : nil
        default:
            let done = Mentions(command, result)
            if done.leases.contains(where: { leases[$0]?.isGone(since: start) ?? true }) { return .leaseNotFound }
            return mustRefuse(done.revisions, revision: revision, compactedBefore: compacted)
        }
    }

    private func mustRefuse(_ revisions: [Int64], revision: Int64, compactedBefore compacted: Int64) -> StoreError? {
        if revisions.contains(where: { $0 < compacted }) { return .compacted }
        return revisions.contains { $0 > revision } ? .futureRevision : nil
    }

    private func isOn(_ kind: Alarm.Kind, since start: Int64) -> Bool {
        alarms.contains { $0.key.kind == kind && $0.value.raisedBy <= start && !$0.value.isBeingCleared }
    }

    private func mayBeOn(_ kind: Alarm.Kind, since start: Int64) -> Bool {
        alarms.contains { $0.key.kind == kind && !($0.value.raises == $0.value.answers && $0.value.clearedBy <= start) }
    }

    // MARK: Answers to reads

    /// - Parameter revisions: those of earlier states that were asked for.
    /// - Parameter compacted: what was known to be compacted when the read was sent; nil if its member need not know.
    func check(
        _ error: StoreError?, reading revisions: [Int64], revision: Int64, compactedBefore compacted: Int64?
    ) throws {
        let isRight =
            switch error {
            case nil: mustRefuse(revisions, revision: revision, compactedBefore: compacted ?? -1) == nil
            case .compacted: revisions.contains { $0 < mayBeCompacted }
            case .futureRevision: revisions.contains { $0 > revision }
            default: false
            }
        guard !isRight else { return }
        let outcome = error.map { "refused: \($0)" } ?? "not refused"
        throw Violation("at revision \(revision) a read of revisions \(revisions) was \(outcome)")
    }

    /// - Parameters:
    ///   - drift: how much slower than the true time a member's clock may run, per mille.
    ///   - electionTimeout: in microseconds, like all times here.
    mutating func check(
        _ answer: Result<LeaseTimeToLive, StoreError>, of id: Int64, since start: Int64, now: Int64, drift: Int64,
        electionTimeout: Int64
    ) throws {
        guard let lease = leases[id] else {
            if case .success = answer { throw Violation("lease \(id) lives, and was never granted") }
            return
        }
        switch answer {
        case .failure:
            if lease.isAlive(since: start, until: now) {
                throw Violation("lease \(id) is gone \((lease.livesUntil - now) / 1_000) ms before its time")
            }
            leases[id]?.goneBy = min(lease.goneBy, now)
        case .success(let told):
            if lease.isGone(since: start) { throw Violation("lease \(id) lives, and was gone") }
            let least = (lease.livesUntil - now) * (1_000 - drift) / 1_000_000_000 - 1
            if lease.isAlive(since: start, until: now), told.ttl < least {
                throw Violation("lease \(id) has \(told.ttl) s left, and must have \(least) s at least")
            }
            // A new leader restarts each lease with its full TTL plus an election timeout, so allow that much.
            if told.ttl > told.grantedTTL + electionTimeout / 1_000_000 + 1 {
                throw Violation("lease \(id) of \(told.grantedTTL) s has \(told.ttl) s left")
            }
        }
    }

    func check(_ renewal: Result<Int64, StoreError>, of id: Int64, since start: Int64, now: Int64) throws {
        let lease = leases[id] ?? Lease()
        switch renewal {
        case .failure(.leaseNotFound) where !lease.isAlive(since: start, until: now): return
        case .success(let seconds) where !lease.isGone(since: start):
            // While another grant of this id has an unknown outcome, the lease may have that grant's TTL, so accept any.
            if lease.seconds == 0 || lease.seconds == seconds || lease.grants > lease.answers { return }
        default: break
        }
        throw Violation("a renewal of lease \(id) (granted for \(lease.seconds) s) is answered with \(renewal)")
    }

    func check(leases listed: [Int64], since start: Int64, now: Int64) throws {
        let missing = leases.filter { $0.value.isAlive(since: start, until: now) && !listed.contains($0.key) }
        if let id = missing.keys.min() { throw Violation("lease \(id) lives, and is not listed") }
        if let id = listed.first(where: { leases[$0]?.isGone(since: start) ?? true }) {
            throw Violation("lease \(id) is gone, and is listed")
        }
    }

    func check(alarms listed: [Alarm], since start: Int64) throws {
        for kind in Alarm.Kind.allCases {
            let isListed = listed.contains { $0.kind == kind }
            if isOn(kind, since: start) && !isListed || isListed && !mayBeOn(kind, since: start) {
                throw Violation("the alarm \(kind) is \(isListed ? "listed, and off" : "on, and not listed")")
            }
        }
    }
}

/// The things in a request that may be gone, compacted or forbidden.
private struct Mentions {
    var leases: [Int64] = []
    /// The earlier revisions that it reads.
    var revisions: [Int64] = []
    /// It could add to the state.
    var grows = false

    /// - Parameter result: if given, only what was carried out counts.
    init(_ command: StoreCommand, _ result: CommandResult? = nil) {
        switch command {
        case .put(let put): add(put)
        case .leaseGrant: grows = true
        case .leaseRevoke(let revoke): leases = [revoke.id]
        case .transaction(let transaction):
            if case .transaction(let result) = result {
                add(transaction, result)
            } else {
                add(transaction, nil)
            }
        case .deleteRange, .compact, .leaseCheckpoint, .alarm: break
        }
    }

    private mutating func add(_ put: PutCommand) {
        grows = true
        if put.lease != 0 { leases.append(put.lease) }
    }

    private mutating func add(_ transaction: TransactionCommand, _ result: TransactionResult?) {
        let operations =
            switch result?.succeeded {
            case true?: transaction.success
            case false?: transaction.failure
            case nil: transaction.success + transaction.failure
            }
        for (position, operation) in operations.enumerated() {
            switch operation {
            case .put(let put): add(put)
            case .range(let query): if query.revision > 0 { revisions.append(query.revision) }
            case .deleteRange: break
            case .transaction(let nested):
                if let result, position < result.responses.count,
                    case .transaction(let inner) = result.responses[position]
                {
                    add(nested, inner)
                } else {
                    add(nested, nil)
                }
            }
        }
    }
}
