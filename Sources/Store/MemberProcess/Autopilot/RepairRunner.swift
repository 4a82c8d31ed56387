import EtcdClient
import Logging
import Voters
import Waiting

/// Performs the planner's steps while this member leads.
package struct RepairRunner {
    /// The knowledge that only the leader has.
    package struct Leadership: Sendable {
        /// The inputs of a decision, apart from silence. The store is read again only when it changes.
        struct Epoch: Equatable {
            var term: UInt64
            var voters: [HexID]
            var revision: Int64?
        }

        var epoch: Epoch
        var silence: [HexID: Duration]

        /// - Parameters:
        ///   - revision: the store's revision; nil while the store has no keys of self-repair.
        ///   - silence: the time since each other member last sent a message.
        package init(term: UInt64, voters: [HexID], revision: Int64?, silence: [HexID: Duration]) {
            epoch = Epoch(term: term, voters: voters, revision: revision)
            self.silence = silence
        }

        var isAnyoneAbsent: Bool { silence.values.contains { $0 >= RepairPlanner.absentAfter } }
    }

    private let client: EtcdClient
    private let deadAfter: Duration
    private let metrics: RepairMetrics
    private let logger: Logger
    private let leadership: @Sendable () -> Leadership?
    /// The epoch in which the store was last seen with nothing to do.
    private var settled: Leadership.Epoch?
    private var recordSeen = (revision: Int64(0), at: ContinuousClock.now)
    /// The result of the last read in this leadership.
    private var status: VoterStatus?
    private var lastRead: RepairRecords.Contents?
    private var blocker: RepairBlocker?

    /// - Parameter leadership: returns nil while this member does not lead.
    package init(
        client: EtcdClient, deadAfter: Duration, metrics: RepairMetrics, logger: Logger,
        leadership: @escaping @Sendable () -> Leadership?
    ) {
        self.client = client
        self.deadAfter = deadAfter
        self.metrics = metrics
        self.logger = logger
        self.leadership = leadership
    }

    /// Runs until it is cancelled. Every member records its zone, so that any leader knows all zones.
    package mutating func run(as member: HexID, in zone: String?) async {
        let publishing = Task { [client, logger] in
            guard let zone else { return }
            let loop = ControlLoop(
                to: "record this member's zone", logger: logger, retries: .seconds(1) ... .seconds(2))
            await loop.run(first: .after(.seconds(1))) {
                try await RepairRecords(client).publish(zone: zone, of: member)
                return .stop
            }
        }
        defer { publishing.cancel() }
        for await _ in Ticks(every: .seconds(1)) {
            do {
                while let view = leadership(), isWorthReading(view), try await performNextStep(view.epoch) {
                    report(nil)
                }
            } catch {
                // A failed read in a healthy cluster is ordinary during an election.
                let isAtWork = leadership()?.isAnyoneAbsent == true || recordSeen.revision != 0
                if !Task.isCancelled, isAtWork { report(RepairBlocker(of: error)) }
            }
            if let view = leadership(), isWorthReading(view) || view.epoch.revision != nil {
                metrics.show(status, blocker)
            } else {
                (settled, status, blocker) = (nil, nil, nil)
                lastRead = nil
                metrics.show(nil, nil)
            }
        }
    }

    /// A healthy store without keys of self-repair is never read, so its metrics count only its clients' calls.
    private func isWorthReading(_ view: Leadership) -> Bool {
        view.isAnyoneAbsent || (view.epoch.revision != nil && view.epoch != settled)
    }

    /// Returns whether the step changed something.
    ///
    /// - Parameter epoch: from before the read, so that a change during the read leads to another.
    private mutating func performNextStep(_ epoch: Leadership.Epoch) async throws -> Bool {
        settled = nil
        let records = RepairRecords(client)
        // The list is read second, so it has every member that the record names and that was not removed.
        let stored = try await records.read(unlessStill: lastRead)
        lastRead = stored
        let members = try await client.members()
        guard let view = leadership() else { return false }
        if stored.revision != recordSeen.revision { recordSeen = (stored.revision, .now) }
        report(VoterStatus(stored, members: members))

        let step = nextStep(stored, members, view)
        switch step {
        case .nothing: report(nil)
        case .wait(let blocker): report(blocker)
        default:
            do { return try await perform(step, stored, members) } catch let error as EtcdError {
                report(
                    RepairBlocker(of: error, at: step, stored.repair, hasLearner: members.contains(where: \.isLearner)))
                // Ignore a failure to store the blocker. Its error would replace the blocker just reported, which is more
                // useful.
                try? await records.publish(blocker, over: stored)
                return false
            }
        }
        try await records.publish(blocker, over: stored)
        // A repair under way has deadlines, and an absent voter may return. Neither changes the epoch.
        if stored.repair == nil, !view.isAnyoneAbsent { settled = epoch }
        return false
    }

    private func nextStep(_ stored: RepairRecords.Contents, _ members: [ClusterMember], _ view: Leadership)
        -> RepairPlanner.Step
    {
        if stored.isRepairUnreadable { return .wait(RepairBlocker(.unreadableRecord)) }
        return RepairPlanner(
            deadAfter: deadAfter,
            members: members.map { member in
                let id = HexID(member.id)
                return RepairPlanner.Member(
                    id: id, name: member.name, peerURLs: member.peerURLs, isLearner: member.isLearner,
                    zone: stored.zones[id.description], silence: view.silence[id] ?? .zero)
            }, standbys: stored.standbys, repair: stored.repair, repairAge: .now - recordSeen.at,
            wantedVoters: stored.wantedVoters, exclusions: stored.exclusions
        ).nextStep()
    }

    /// Returns whether the step changed something.
    private func perform(_ step: RepairPlanner.Step, _ stored: RepairRecords.Contents, _ members: [ClusterMember])
        async throws -> Bool
    {
        switch step {
        case .nothing, .wait: return false
        case .record(let repair):
            guard try await RepairRecords(client).write(repair, over: stored) else { return false }
            report(repair, after: stored.repair)
        case .addLearner(let peerURLs): _ = try await client.addMember(peerURLs: peerURLs, isLearner: true)
        case .promote(let id): try await client.promoteMember(id.rawValue)
        case .remove(let id):
            guard let leaving = members.first(where: { $0.id == id.rawValue }) else { return false }
            try await RoleChanges(client).remove(leaving, among: members)
        }
        return true
    }

    // MARK: The log

    private mutating func report(_ next: RepairBlocker?) {
        if let next, next != blocker { logger.warning("self-repair waits", metadata: ["reason": "\(next)"]) }
        blocker = next
    }

    private mutating func report(_ next: VoterStatus) {
        if next.warning != status?.warning, let text = next.warningText {
            logger.warning("the number of voters needs attention", metadata: ["reason": "\(text)"])
        }
        status = next
    }

    private func report(_ repair: Repair, after previous: Repair?) {
        var metadata: Logger.Metadata = [
            "reason": "\(repair.reason)", "successor": "\((repair.successor ?? previous?.successor)?.name ?? "")",
        ]
        if repair.reason != .vacancy {
            metadata["member"] = "\(repair.member)"
            metadata["name"] = "\(repair.name)"
        }
        if let outcome = repair.outcome { metrics.count(outcome) }
        switch repair.outcome {
        case .replaced: logger.info("self-repair has replaced a voter", metadata: metadata)
        case .added: logger.info("self-repair has added a voter", metadata: metadata)
        case .removed: logger.info("self-repair has removed a voter", metadata: metadata)
        case .calledOff: logger.info("self-repair is cancelled", metadata: metadata)
        case nil where repair.successor == previous?.successor: break
        case nil where repair.successor == nil:
            logger.warning("self-repair drops its chosen successor", metadata: metadata)
        case nil where repair.reason == .vacancy: logger.info("self-repair adds a voter", metadata: metadata)
        case nil: logger.warning("self-repair replaces a voter", metadata: metadata)
        }
    }
}

extension RepairBlocker {
    init(of error: any Error) {
        let refusal = error as? EtcdError
        self.init(refusal?.reason == .noSpace ? .storeFull : .requestFailed, answer: refusal?.message ?? "\(error)")
    }

    /// Explains the store's refusal of a step.
    init(of error: EtcdError, at step: RepairPlanner.Step, _ repair: Repair?, hasLearner: Bool) {
        switch (step, error.code) {
        case (.promote, .failedPrecondition):
            self.init(.catchingUp, name: repair?.successor?.name, answer: error.message)
        case (.addLearner, .failedPrecondition) where hasLearner: self.init(.tooManyLearners, answer: error.message)
        default: self.init(of: error)
        }
    }
}
