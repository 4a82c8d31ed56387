import Linearizability

/// Makes up what the clients of one run ask for: every command of the store with every option, from the run's seed.
///
/// Requests are drawn so that most of them can succeed (a compare is mostly with what its client has last seen), some are
/// refused for the state they meet, and a few can never be right.
package struct Workload {
    private var random: SimulationRandom
    private let mixture: Mixture
    private let space: KeySpace
    private let mayCompact: Bool

    package init(_ swarm: Swarm, _ random: inout SimulationRandom) {
        mixture = Mixture(from: &random, swarm)
        space = KeySpace(swarm)
        mayCompact = swarm.compaction
        self.random = SimulationRandom(seed: random.next())
    }

    /// The facts that a client knows when it chooses a request.
    package struct Situation {
        /// The newest revision that anybody was told of.
        package var revision: Int64
        /// Nothing at or after it may be compacted.
        package var compactable: Int64

        package init(revision: Int64, compactable: Int64) {
            self.revision = revision
            self.compactable = compactable
        }
    }

    package struct Planned {
        package var request: ClientRequest
        /// Why it has to be refused, whatever the state.
        package var flaw: StoreError?
    }

    // MARK: Requests

    package mutating func next(
        for client: inout ClientMemory, _ situation: Situation, _ census: inout Census
    ) -> Planned {
        if random.chance(perMille: mixture.invalid) {
            census.count(.invalidRequests)
            let (request, flaw) = flawed(&client, situation)
            return Planned(request: request, flaw: flaw)
        }
        // Somebody looks after alarms, or nothing would be written any more.
        if let alarm = client.alarms.first, random.chance(perMille: 500) {
            client.alarms = []
            census.count(.alarmsCleared)
            return Planned(request: .write(.alarm(AlarmCommand(.deactivate, alarm))))
        }
        if client.wasRefusedByAlarm, random.chance(perMille: 500) {
            client.wasRefusedByAlarm = false
            return Planned(request: .read(.alarms, isSerializable: false))
        }
        return Planned(request: draw(mixture.draw(&random), &client, situation, &census))
    }

    private mutating func draw(
        _ kind: Mixture.Kind, _ client: inout ClientMemory, _ situation: Situation, _ census: inout Census
    ) -> ClientRequest {
        switch kind {
        case .put:
            census.count(.puts)
            return .write(.put(put(random.below(space.keys.count), &client)))
        case .range:
            let query = query(situation)
            census.count(query.revision > 0 ? .pastReads : .gets)
            return .read(.range(query), isSerializable: query.serializable)
        case .transaction:
            census.count(.transactions)
            return ClientRequest(transaction(&client, situation, depth: 1, Writes()).command)
        case .delete:
            census.count(.deletes)
            return .write(.deleteRange(delete()))
        case .leaseGrant:
            census.count(.leaseGrants)
            // Sometimes ask for an id that was granted before, to provoke `leaseExists`.
            let known = random.chance(perMille: 50) ? client.leases.last : nil
            return .write(.leaseGrant(LeaseGrantCommand(id: known ?? client.newLease(), ttl: random.between(1, 8))))
        case .leaseRenewal:
            census.count(.leaseRenewals)
            return .read(.renewLease(lease(client)), isSerializable: false)
        case .leaseRevocation:
            census.count(.leaseRevocations)
            return .write(.leaseRevoke(LeaseRevokeCommand(id: lease(client))))
        case .timeToLive:
            census.count(.leaseQueries)
            let withKeys = random.chance(perMille: 700)
            return .read(.timeToLive(lease(client), withKeys: withKeys), isSerializable: false)
        case .leases:
            census.count(.leaseQueries)
            return .read(.leases, isSerializable: false)
        case .compaction:
            census.count(.compactions)
            return .write(.compact(CompactCommand(revision: compaction(situation))))
        case .raisedAlarm:
            census.count(.alarmsRaised)
            let kind: Alarm.Kind = random.chance(perMille: 700) ? .noSpace : .corrupt
            return .write(.alarm(AlarmCommand(.activate, Alarm(kind, member: client.newAlarm()))))
        case .alarms:
            return .read(.alarms, isSerializable: false)
        case .hash:
            census.count(.hashes)
            return .read(.hashKV(revision: random.chance(perMille: 500) ? 0 : past(situation)), isSerializable: true)
        }
    }

    /// One of the client's last ones, which may be gone; seldom one that never was.
    private mutating func lease(_ client: ClientMemory) -> Int64 {
        client.leases.isEmpty || random.chance(perMille: 30) ? 9 : random.pick(client.leases)
    }

    private mutating func compaction(_ situation: Situation) -> Int64 {
        // Sometimes pick a future revision, which the store must refuse. The ordinary pick may be compacted already, and is
        // then refused too.
        if random.chance(perMille: 50) { return situation.revision + 1_000 }
        let latest = max(1, min(situation.revision, situation.compactable))
        return random.between(latest / 2, latest)
    }

    // MARK: Keys and reads

    private mutating func option(oneOf alternatives: Int = 1) -> Bool {
        random.chance(perMille: mixture.option / alternatives)
    }

    /// One key, or with a chance a range: some that nothing can be in, too.
    private mutating func span(wide: Int) -> (key: [UInt8], rangeEnd: [UInt8]) {
        let key = random.pick(space.keys)
        guard random.chance(perMille: wide) else { return (key, []) }
        return switch random.below(6) {
        case 0: (key, [0])
        case 1: ([0], [0])
        case 2, 3: KeySpace.all
        default: (key, random.pick(space.keys))
        }
    }

    /// A revision that is still of interest, seldom an old one or one to come.
    private mutating func past(_ situation: Situation) -> Int64 {
        switch random.below(20) {
        case 0: situation.revision + random.between(1, 5)
        case 1: random.between(1, situation.revision)
        default: max(1, situation.revision - random.below(30))
        }
    }

    private mutating func query(_ situation: Situation) -> RangeQuery {
        let span = span(wide: 500)
        var query = RangeQuery(key: span.key, rangeEnd: span.rangeEnd)
        if random.chance(perMille: mixture.pastRead) { query.revision = past(situation) }
        query.serializable = random.chance(perMille: mixture.serializable)
        if option() { query.limit = random.between(-1, 4) }
        if option() {
            query.sortOrder = random.pick([.none, .ascend, .descend])
            query.sortTarget = random.pick([.key, .version, .createRevision, .modRevision, .value])
        }
        if option(oneOf: 4) { query.minModRevision = past(situation) }
        if option(oneOf: 4) { query.maxModRevision = past(situation) }
        if option(oneOf: 4) { query.minCreateRevision = past(situation) }
        if option(oneOf: 4) { query.maxCreateRevision = past(situation) }
        if option() {
            query.keysOnly = random.chance(perMille: 500)
            query.countOnly = !query.keysOnly
        }
        return query
    }

    // MARK: Writes

    private mutating func value(_ client: inout ClientMemory) -> [UInt8] {
        // Equal ones now and then, and the empty one: sorting and comparing must cope.
        if random.chance(perMille: 100) { return space.value(UInt64(random.below(4))) }
        return space.value(UInt64(random.below(1 << 20)) << 40 | client.newValue())
    }

    private mutating func put(_ key: Int, _ client: inout ClientMemory) -> PutCommand {
        var put = PutCommand(key: space.keys[key], value: value(&client), previousKV: option())
        if random.chance(perMille: mixture.lease) { put.lease = lease(client) }
        if option(oneOf: 4) { (put.ignoreValue, put.value) = (true, []) }
        if option(oneOf: 4) { (put.ignoreLease, put.lease) = (true, 0) }
        return put
    }

    private mutating func delete() -> DeleteRangeCommand {
        let span = span(wide: 200)
        return DeleteRangeCommand(key: span.key, rangeEnd: span.rangeEnd, previousKV: option())
    }

    // MARK: Transactions

    /// The keys that a transaction writes, as bit sets, because no key may be written twice. The two exceptions of etcd's
    /// check apply: an open-ended deletion (range end `[0]`) conflicts with no put, and a nested transaction may delete a
    /// key that an earlier nested one has put.
    private struct Writes {
        var puts: UInt32 = 0
        var deletions: UInt32 = 0
    }

    /// - Parameter around: what surrounds it: keys that it must not put (`puts`), and keys that it must not delete.
    private mutating func transaction(
        _ client: inout ClientMemory, _ situation: Situation, depth: Int, _ around: Writes
    ) -> (command: TransactionCommand, writes: Writes) {
        var command = TransactionCommand()
        for _ in 0..<random.below(3) { command.compares.append(compare(client, situation)) }
        let success = branch(&client, situation, depth, around)
        let failure = branch(&client, situation, depth, around)
        (command.success, command.failure) = (success.operations, failure.operations)
        let writes = Writes(
            puts: success.writes.puts | failure.writes.puts,
            deletions: success.writes.deletions | failure.writes.deletions)
        return (command, writes)
    }

    private mutating func branch(
        _ client: inout ClientMemory, _ situation: Situation, _ depth: Int, _ around: Writes
    ) -> (operations: [Operation], writes: Writes) {
        var operations: [Operation] = []
        var writes = Writes()
        var ownPuts: UInt32 = 0
        for _ in 0..<random.below(5 - depth) {
            switch random.below(10) {
            case ..<4:
                let key = random.below(space.keys.count)
                let bit = UInt32(1) << UInt32(key)
                guard (around.puts | writes.puts | writes.deletions) & bit == 0 else { continue }
                operations.append(.put(put(key, &client)))
                writes.puts |= bit
                ownPuts |= bit
            case ..<7:
                operations.append(.range(query(situation)))
            case ..<9:
                let delete = delete()
                if delete.rangeEnd != [0] {
                    let bits = space.numbers(delete.key, delete.rangeEnd).reduce(UInt32(0)) { $0 | 1 << UInt32($1) }
                    guard (around.deletions | writes.puts) & bits == 0 else { continue }
                    writes.deletions |= bits
                }
                operations.append(.deleteRange(delete))
            default:
                guard depth < 3 else { continue }
                let inner = Writes(
                    puts: around.puts | writes.puts | writes.deletions, deletions: around.deletions | ownPuts)
                let nested = transaction(&client, situation, depth: depth + 1, inner)
                operations.append(.transaction(nested.command))
                writes.puts |= nested.writes.puts
                writes.deletions |= nested.writes.deletions
            }
        }
        return (operations, writes)
    }

    private mutating func compare(_ client: ClientMemory, _ situation: Situation) -> Compare {
        let span = span(wide: 250)
        let known = space.number(of: span.key).flatMap { client.seen[$0] }
        let isKnown = random.chance(perMille: 700)
        let target: Compare.Target =
            switch random.below(5) {
            case 0: .version(isKnown ? known?.version ?? 0 : random.below(4))
            case 1: .createRevision(isKnown ? known?.createRevision ?? 0 : past(situation))
            case 2: .modRevision(isKnown ? known?.modRevision ?? 0 : past(situation))
            case 3: .lease(isKnown ? known?.lease ?? 0 : lease(client))
            default: .value(space.value(isKnown ? known?.value ?? 0 : UInt64(random.below(4))))
            }
        return Compare(
            key: span.key, rangeEnd: span.rangeEnd, target,
            random.chance(perMille: 600) ? .equal : random.pick([.greater, .less, .notEqual]))
    }

    // MARK: Requests that can never be right

    private mutating func flawed(
        _ client: inout ClientMemory, _ situation: Situation
    ) -> (ClientRequest, StoreError) {
        var put = put(random.below(space.keys.count), &client)
        switch random.below(8) {
        case 0:
            put.key = []
            (put.ignoreValue, put.ignoreLease) = (false, false)
            return (.write(.put(put)), .emptyKey)
        case 1:
            return (.read(.range(RangeQuery(key: [], rangeEnd: [0])), isSerializable: false), .emptyKey)
        case 2:
            return (.write(.deleteRange(DeleteRangeCommand(key: [], rangeEnd: [0]))), .emptyKey)
        case 3:
            (put.ignoreValue, put.value) = (true, [1])
            return (.write(.put(put)), .valueProvided)
        case 4:
            (put.ignoreValue, put.ignoreLease, put.lease) = (false, true, 9)
            return (.write(.put(put)), .leaseProvided)
        case 5:
            var transaction = transaction(&client, situation, depth: 1, Writes()).command
            let inner = TransactionCommand(success: [.put(put)])
            transaction.failure = [.put(put), random.chance(perMille: 500) ? .put(put) : .transaction(inner)]
            return (.write(.transaction(transaction)), .duplicateKey)
        case 6:
            let compares = (0...ClientRequest.maximumOperations).map { _ in compare(client, situation) }
            let transaction = TransactionCommand(compares: compares, success: [.put(put)])
            return (.write(.transaction(transaction)), .tooManyOperations)
        default:
            return (.write(.leaseGrant(LeaseGrantCommand(id: 9, ttl: .max))), .leaseTTLTooLarge)
        }
    }

    // MARK: Watches

    /// Half of them watch everything, most of them from a revision that has been.
    package mutating func watch(_ situation: Situation) -> WatchRequest {
        let span = random.chance(perMille: 500) ? KeySpace.all : span(wide: 500)
        let start: Int64 =
            switch random.below(10) {
            case ..<4: 0
            case ..<6: random.between(1, situation.revision)
            default: past(situation)
            }
        return WatchRequest(
            key: span.key, rangeEnd: span.rangeEnd, startRevision: start, noPut: option(), noDelete: option(),
            previousKV: random.chance(perMille: 400), progressNotify: random.chance(perMille: 400))
    }

    package enum WatchTurn { case pause, resume, progress, reconnect, replace }

    /// Chooses a client's next action on a working watch.
    package mutating func watchTurn(isPaused: Bool) -> WatchTurn {
        if isPaused { return .resume }
        return random.pick([.pause, .pause, .progress, .progress, .reconnect, .replace])
    }

    package mutating func timeToWatchTurn() -> Int64 { 1 + random.below(mixture.watchInterval) }
}

/// A client's state from one request to the next.
package struct ClientMemory {
    package let client: Int
    /// The last ones it asked for; they may be gone.
    package private(set) var leases: [Int64] = []
    /// By the key's number: its record when it was last read.
    package var seen: [KeyValueModel.Found?]
    /// Active when they were last listed.
    package var alarms: [Alarm] = []
    package var wasRefusedByAlarm = false
    private var count: UInt64 = 0

    package init(client: Int, keys: Int) {
        self.client = client
        seen = Array(repeating: nil, count: keys)
    }

    /// Never used before.
    private mutating func newNumber() -> UInt64 {
        count += 1
        return UInt64(client + 1) << 32 | count
    }

    package mutating func newValue() -> UInt64 { newNumber() }
    package mutating func newAlarm() -> UInt64 { newNumber() }

    package mutating func newLease() -> Int64 {
        let lease = Int64(newNumber())
        leases.append(lease)
        if leases.count > 4 { leases.removeFirst() }
        return lease
    }
}
