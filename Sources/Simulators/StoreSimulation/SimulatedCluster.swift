/// An event on the agenda.
enum SimulatedEvent {
    case tick(place: Int, life: Int)
    case leaseTurn(place: Int, life: Int)
    case turn(place: Int, life: Int, MemberLife.Thread)
    case synced(place: Int, life: Int)
    case flushed(place: Int, life: Int)
    case historyRead(place: Int, life: Int, WatchCatchUpPart)
    case arrival(Parcel)
    case request(ClientAddress, place: Int)
    case reply(ClientReply, ClientAddress)
    /// A client begins, or has waited long enough for this attempt.
    case clientTimer(ClientAddress)
    case watchTimer(client: Int)
    /// By its position in the schedule.
    case strike(Int)
    case cut([Link])
    case repair([Link])
    case crash(place: Int, life: Int, Ambush)
    case crashAll
    case pause(place: Int, life: Int, until: Int64)
    case start(place: Int)
    case operatorTurn
}

/// One run: members, their disks, the network between them, clients, an operator and faults, on one agenda.
///
/// Members live at places. A place outlives its member: the next one there has another id and an empty disk.
final class SimulatedCluster {
    let options: SimulationOptions
    let swarm: Swarm
    let schedule: FaultSchedule
    /// The member at each place; `.none` for an empty place.
    var ids: [MemberID]
    var clocks: [SimulatedClock]

    var now: Int64 = 0
    var random: SimulationRandom
    var agenda = Agenda<SimulatedEvent>()
    var network: SimulatedNetwork
    var slowSyncs: Chance
    /// Decides whether a thread runs the next stage itself, instead of waking that stage's thread.
    var inlineTurns: Chance
    /// Decides whether an idle log comes to rest at a tick.
    var logRests: Chance
    var disks: [SimulatedDisk]
    var lives: [MemberLife?]
    var lifeCounts: [Int]
    /// Places whose members are not to start: their disks are damaged, or the rest has to do without them.
    var staysDown: [Bool]
    /// Crashes that wait for their moment.
    var ambushes: [Ambush] = []
    var clients: [SimulatedClient] = []
    var outside: (any OutsideClients)?
    var admin: SimulatedOperator
    var programs: SimulatedPrograms
    var draws: AccessDraws
    var workload: Workload
    var history: ClientHistory
    /// The newest revision that each member has shown to anybody, and in which of its lives.
    var shown: [(life: Int, revision: Int64)]
    var oracle: Oracle
    var census = Census()
    var trace = TraceDigest()
    /// The newest revision acknowledged or read.
    var acknowledged: Int64 = 1
    /// Cleared at the end, when the last requests have been answered.
    var clientsBeginAnew = true
    /// Clients keep waiting for an answer instead of giving up.
    var clientsWait = false
    /// The faults have stopped.
    var isCalm = false
    /// So many disks are damaged that nobody can be served any more.
    var isRuined = false
    /// No more than a majority is healed, and nobody tends to the rest.
    var isBareQuorum = false
    /// Set while the healed cluster is judged under a sick member.
    var trial: SicknessPeriod?
    private var second: Int64 = 0
    private var eventsInSecond = 0
    private(set) var failure: String?

    /// Places for members that join before others have left.
    private static let sparePlaces = 3

    /// - Parameter given: nil draws the settings from the seed.
    init(_ options: SimulationOptions, swarm given: Swarm? = nil) {
        self.options = options
        random = SimulationRandom(seed: options.seed)
        var faultRandom = random.branch()
        let swarm = given ?? Swarm(from: &random, options)
        self.swarm = swarm
        schedule = FaultSchedule(swarm.kinds, options, swarm, &faultRandom)
        let places = options.members + Self.sparePlaces
        let founders = (1...UInt64(options.members)).map(MemberID.init)
        ids = founders + Array(repeating: .none, count: Self.sparePlaces)
        clocks = (0..<places).map { place in
            let drift = Int64(faultRandom.between(-swarm.drift, swarm.drift))
            // One slow member votes late in the elections of the others.
            return SimulatedClock(drift: swarm.isTurmoil && place == founders.count - 1 ? -400 : drift)
        }
        network = SimulatedNetwork(swarm, places: places, &faultRandom)
        slowSyncs = Chance(perMille: swarm.slowSync, &faultRandom)
        disks = (0..<places).map { _ in SimulatedDisk() }
        lives = Array(repeating: nil, count: places)
        lifeCounts = Array(repeating: 0, count: places)
        staysDown = Array(repeating: false, count: places)
        admin = SimulatedOperator(founders: founders.count, &faultRandom)
        let inlinePerMille = faultRandom.pick([0, 0, 300, 1_000])
        inlineTurns = Chance(perMille: inlinePerMille, &faultRandom)
        logRests = Chance(perMille: inlinePerMille / 10, &faultRandom)
        programs = SimulatedPrograms(
            founders: founders, oldVersion: options.logins ? .sessions : .first, seed: options.seed)
        draws = AccessDraws(swarm, seed: options.seed)
        do { oracle = try Oracle() } catch { preconditionFailure("an empty history cannot be damaged: \(error)") }
        oracle.found(founders.map(Self.attributes))
        workload = Workload(swarm, &random)
        history = ClientHistory(swarm)
        shown = Array(repeating: (0, 0), count: places)
        addClients()
    }

    static func attributes(of member: MemberID) -> MemberAttributes {
        MemberAttributes(id: member, name: "m\(member)", peerURLs: ["http://m\(member)"], clientURLs: [])
    }

    /// The members that a cluster begins with, if this is one of them.
    func founders(with member: MemberID) -> [MemberAttributes]? {
        let founders = (1...UInt64(options.members)).map(MemberID.init)
        return founders.contains(member) ? founders.map(Self.attributes) : nil
    }

    /// The caller of the members' own proposals, of the operator and of the clients' watches. Without logins it is
    /// anonymous, as in older programs.
    var trustedCaller: Caller { options.logins ? .member : .anonymous }

    /// Where a client may ask: some member's place, whether it is up or not.
    func pickPlace() -> Int {
        let places = ids.indices.filter { ids[$0] != .none }
        return places.isEmpty ? 0 : random.pick(places)
    }

    func place(of member: MemberID) -> Int? { ids.firstIndex(of: member) }

    func configuration(of place: Int, life: Int) -> ConsensusMachine.Configuration {
        let raft = RaftConfiguration(
            id: ids[place], electionTimeoutTicks: swarm.electionTimeoutTicks, preVote: swarm.preVote,
            checkQuorum: swarm.checkQuorum, maxBytesPerMessage: swarm.maxBytesPerMessage,
            maxInflightMessages: swarm.maxInflightMessages, maxUncommittedBytes: swarm.maxUncommittedBytes,
            maxCommittedBytesPerReady: swarm.maxCommittedBytes, randomSeed: random.next())
        var configuration = ConsensusMachine.Configuration(raft: raft)
        configuration.snapshotCount = swarm.snapshotCount
        configuration.catchUpEntries = swarm.catchUpEntries
        if swarm.largeValues { configuration.catchUpBytes = 20_000 }
        return configuration
    }

    func fail(_ description: String) {
        if failure == nil {
            failure = "after \(now / 1_000_000).\(String(now / 1_000 % 1_000 + 1_000).dropFirst()) s: \(description)"
        }
    }

    // MARK: The run

    func run() {
        if swarm.drift > 0 { census.count(.driftingClocks) }
        for place in 0..<options.members { start(place) }
        for client in clients.indices {
            agenda.schedule(.clientTimer(ClientAddress(client: client, attempt: 0)), at: random.below(500_000))
            agenda.schedule(.watchTimer(client: client), at: random.below(3_000_000))
        }
        for (position, strike) in schedule.strikes.enumerated() { agenda.schedule(.strike(position), at: strike.time) }
        agenda.schedule(.operatorTurn, at: 0)
        advance(until: Int64(options.virtualSeconds) * 1_000_000) { isRuined }
        if failure == nil { comeToRest() }
    }

    /// Carries out what is on the agenda until a time, a violation or until `isDone`.
    func advance(until end: Int64, _ isDone: () -> Bool) {
        while failure == nil, let (time, event) = agenda.next() {
            now = max(now, time)
            countEvent()
            if now >= end {
                agenda.schedule(event, at: now)
                return
            }
            do {
                try perform(event)
                if let violation = oracle.takeViolation() { throw violation }
            } catch {
                fail(String(describing: error))
            }
            if isDone() { return }
        }
    }

    /// Fails the run at more than 100,000 events in one virtual second. So many mean that members answer each other in an
    /// endless loop.
    private func countEvent() {
        if now / 1_000_000 != second {
            second = now / 1_000_000
            eventsInSecond = 0
        }
        eventsInSecond += 1
        if eventsInSecond > 100_000 { fail("members flood each other with messages; \(situation)") }
    }

    private func perform(_ event: SimulatedEvent) throws {
        switch event {
        case .tick(let place, let number):
            try step(place, number, event) { life in
                let clock = clocks[place]
                guard now >= clock.stoppedUntil else { return agenda.schedule(event, at: clock.stoppedUntil) }
                life.tick()
                agenda.schedule(event, at: now + clock.duration(of: swarm.tick))
            }
        case .leaseTurn(let place, let number):
            try step(place, number, event) { life in
                life.post(.leaseTurn)
                agenda.schedule(event, at: now + 500_000)
            }
        case .turn(let place, let number, let thread):
            try step(place, number, event) { try $0.turn(thread) }
        case .synced(let place, let number):
            try step(place, number, event) { try $0.synced() }
        case .flushed(let place, let number):
            try step(place, number, event) { try $0.flushed() }
        case .historyRead(let place, let number, let part):
            try step(place, number, event) { $0.post(.historyRead(part)) }
        case .arrival(let parcel):
            arrive(parcel)
        case .request(let address, let place):
            request(address, at: place)
        case .reply(let reply, let address):
            try receive(reply, address)
        case .clientTimer(let address):
            clientTimer(address)
        case .watchTimer(let client):
            watchTimer(client)
        case .strike(let position):
            if !isCalm { strike(schedule.strikes[position]) }
        case .cut(let links):
            if !isCalm { network.cut(links) }
        case .repair(let links):
            if !isCalm { network.repair(links) }
        case .crash(let place, let number, let ambush):
            if !isCalm, lives[place]?.number == number { spring(ambush, at: place) }
        case .crashAll:
            if !isCalm { crashAll(&random) }
        case .pause(let place, let number, let end):
            if let life = lives[place], life.number == number { life.pausedUntil = max(life.pausedUntil, end) }
        case .start(let place):
            start(place)
        case .operatorTurn:
            operatorTurn()
        }
    }

    /// Something that a member does. If its disk fails it, or if it is no member any more, the member ends and not the run.
    private func step(
        _ place: Int, _ number: Int, _ event: SimulatedEvent, _ body: (MemberLife) throws -> Void
    ) throws {
        guard let life = lives[place], life.number == number else { return }
        guard now >= life.pausedUntil else { return agenda.schedule(event, at: life.pausedUntil) }
        do { try body(life) } catch let reason as MemberStop { stopped(place, reason) }
    }

    // MARK: Starts and ends

    func start(_ place: Int) {
        guard lives[place] == nil, ids[place] != .none, !staysDown[place], failure == nil else { return }
        let number = lifeCounts[place]
        lifeCounts[place] += 1
        if number > 0 {
            census.count(.restarts)
            if programs.upgrade(ids[place]) { census.count(.upgrades) }
        }
        trace.add(UInt64(now), UInt64(place), UInt64(number))
        do {
            lives[place] = try MemberLife(place: place, number: number, cluster: self)
            agenda.schedule(.tick(place: place, life: number), at: now + 1 + random.below(swarm.tick))
            agenda.schedule(.leaseTurn(place: place, life: number), at: now + 1 + random.below(500_000))
        } catch let reason as MemberStop {
            stopped(place, reason)
        } catch {
            fail("member \(ids[place]) does not start again: \(error)")
        }
    }

    /// A member ended itself, or refused to start.
    func stopped(_ place: Int, _ reason: MemberStop) {
        end(place, &random)
        switch reason {
        case .diskFull, .readFailed:
            census.count(reason == .diskFull ? .fullDisks : .readErrors)
            agenda.schedule(.start(place: place), at: now + 100_000 + random.below(1_000_000))
        case .damaged:
            census.count(.damagedMembersStopped)
            staysDown[place] = true
        case .removed:
            census.count(.removedMembersStopped)
            staysDown[place] = true
        }
    }

    /// Ends a member, which loses its memory and its unsynced writes.
    func end(_ place: Int, _ random: inout SimulationRandom) {
        guard lives[place] != nil else { return }
        lives[place] = nil
        census[.writesLost] += disks[place].log.crash(&random)
        trace.add(UInt64(now), UInt64(place), .max)
        loseWatches(at: place, &random)
    }

    func crash(_ place: Int, _ random: inout SimulationRandom, longestDown: Int64? = nil) {
        guard lives[place] != nil else { return }
        census.count(.crashes)
        end(place, &random)
        let down = random.below(longestDown ?? (random.chance(perMille: 400) ? 50_000 : swarm.longestDown))
        agenda.schedule(.start(place: place), at: now + down)
    }

    func crashAll(_ random: inout SimulationRandom) {
        census.count(.crashesOfAll)
        for place in ids.indices { crash(place, &random) }
    }

    // MARK: Messages

    func send(_ messages: [Message], from place: Int) {
        eventsInSecond += messages.count
        for message in messages {
            if message.kind == .vote { checkCampaign(of: place, message.term) }
            if message.kind == .voteResponse, !message.reject {
                oracle.checkVote(of: ids[place], for: message.to, message.term)
            }
        }
        if messages.count == 1 {
            if let to = self.place(of: messages[0].to) { send(Parcel(from: place, to: to, .messages(messages))) }
            return
        }
        for to in ids.indices where ids[to] != .none {
            let batch = messages.filter { $0.to == ids[to] }
            if !batch.isEmpty { send(Parcel(from: place, to: to, .messages(batch))) }
        }
    }

    private func checkCampaign(of place: Int, _ term: Term) {
        oracle.checkCampaign(of: ids[place], term)
        // Check only a member that is still a candidate. Since it queued the request, it may have learnt of a committed
        // change and stepped down.
        if let status = lives[place]?.consensus.status, status.role == .candidate, status.hasUnappliedConfChange {
            fail("member \(ids[place]) campaigns in term \(term) and has a change of the members to apply")
        }
    }

    func send(_ parcel: Parcel) {
        if let time = network.arrival(from: parcel.from, to: parcel.to, now: now, &random, &census) {
            agenda.schedule(.arrival(parcel), at: time)
        } else if random.chance(perMille: 100) {
            lives[parcel.from]?.post(.unreachable(ids[parcel.to]))
        }
        if case .messages(let messages) = parcel.content, network.duplicates(messages),
            let time = network.arrival(from: parcel.from, to: parcel.to, now: now, &random, &census)
        {
            census.count(.messagesDuplicated)
            agenda.schedule(.arrival(parcel), at: time)
        }
    }

    /// The state travels with its message, slower than others; the sender hears whether it arrived.
    func sendSnapshot(_ message: Message, _ state: StateImage, from life: MemberLife) {
        guard let to = place(of: message.to) else { return }
        census.count(.snapshotsSent)
        guard !network.losesSnapshot(), let time = network.arrival(from: life.place, to: to, now: now, &random, &census)
        else {
            census.count(.snapshotsFailed)
            return life.post(.snapshotReported(message.to, succeeded: false))
        }
        agenda.schedule(
            .arrival(Parcel(from: life.place, to: to, .snapshot(message, state))), at: time + random.below(200_000))
    }

    private func arrive(_ parcel: Parcel) {
        guard let life = lives[parcel.to], life.id == parcel.recipient ?? life.id,
            !network.isCut(from: parcel.from, to: parcel.to, now: now)
        else {
            if case .snapshot(let message, _) = parcel.content {
                census.count(.snapshotsFailed)
                lives[parcel.from]?.post(.snapshotReported(message.to, succeeded: false))
            } else {
                census.count(.messagesLost)
            }
            return
        }
        switch parcel.content {
        case .messages(let messages):
            for message in messages {
                trace.add(
                    UInt64(message.kind.rawValue) << 56 ^ message.term.rawValue << 16 ^ UInt64(parcel.from) << 8
                        ^ UInt64(parcel.to),
                    message.index.rawValue, UInt64(now) ^ UInt64(message.entries.count) << 48)
            }
            life.receiveOnLoop(.messages(messages))
        case .snapshot(let message, let state):
            lives[parcel.from]?.post(.snapshotReported(message.to, succeeded: true))
            life.post(.snapshotReceived(message, state))
        case .question(let question, let token):
            life.post(.read(WaitingRead(question: question, asker: .member(parcel.from, token: token))))
        case .answer(let token, let reply):
            life.leaderAnswered(token, reply)
        }
    }

    // MARK: What members tell

    func noteLeader(_ member: MemberID, _ term: Term, lastIndex: LogIndex) {
        guard oracle.checkLeader(member, term, lastIndex: lastIndex) else { return }
        census.count(.elections)
        // A candidate that missed the election must still not win the same term.
        if var ambush = takeAmbush(.election) {
            let time = 2 * swarm.syncTime + 20 * swarm.latency
            agenda.schedule(.crashAll, at: now + ambush.random.below(time))
        }
    }

    /// Fails unless a member's consensus goes by the members that the log had decided at `index`.
    func checkMembers(_ configuration: ConfState, of member: MemberID, at index: LogIndex) {
        let decided = oracle.configuration(at: index)
        guard configuration != decided else { return }
        fail("member \(member) counts majorities of \(configuration.summary), not of \(decided.summary)")
    }

    func observe(_ entries: [Entry], by life: MemberLife) throws {
        try oracle.observe(entries, by: life.id, now: now)
        checkLeftOut()
        census[.entriesApplied] += entries.count
        if let last = entries.last { trace.add(last.index.rawValue, last.term.rawValue, life.id.rawValue) }
        for entry in entries { trace.add(entry.payload) }
    }

    // MARK: For the reader of a failure

    var situation: String {
        let members = ids.indices.filter { ids[$0] != .none }.map { place -> String in
            guard let life = lives[place] else { return "\(ids[place]): down\(staysDown[place] ? " for good" : "")" }
            let status = life.consensus.status
            return
                "\(life.id): \(status.role) of term \(status.term), leader \(status.leader), log \(status.firstIndex)-"
                + "\(status.lastIndex), commit \(status.commit), applied \(life.apply.applied)"
        }
        var text = members.joined(separator: "; ") + "; \(oracle.configuration.summary)"
        if let step = admin.steps.first { text += "; the operator wants \(step.map(\.memberChange))" }
        return text + "; leases \(oracle.leases), alarms \(oracle.alarms)"
    }
}

extension ConfState {
    fileprivate var summary: String {
        var text = "voters \(voters)"
        if !votersOutgoing.isEmpty { text += ", before \(votersOutgoing)" }
        if !learners.isEmpty { text += ", learners \(learners)" }
        if !learnersNext.isEmpty { text += ", next learners \(learnersNext)" }
        return text
    }
}
