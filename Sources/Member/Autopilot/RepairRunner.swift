import EtcdClient
import Logging

/// Performs the planner's steps while this member leads.
package struct RepairRunner {
    /// The knowledge that only the leader has.
    package struct Leadership: Sendable {
        var term: UInt64
        var silence: [HexID: Duration]

        /// - Parameter silence: the time since each other member last sent a message.
        package init(term: UInt64, silence: [HexID: Duration]) {
            self.term = term
            self.silence = silence
        }
    }

    private let client: EtcdClient
    private let deadAfter: Duration
    private let logger: Logger
    private let leadership: @Sendable () -> Leadership?
    /// The term in which the store was last seen without a repair. A healthy cluster is not read again in that term.
    private var settledTerm: UInt64?
    private var recordSeen = (revision: Int64(0), at: ContinuousClock.now)
    private var lastObstacle: String?

    /// - Parameter leadership: returns nil while this member does not lead.
    package init(
        client: EtcdClient, deadAfter: Duration, logger: Logger, leadership: @escaping @Sendable () -> Leadership?
    ) {
        self.client = client
        self.deadAfter = deadAfter
        self.logger = logger
        self.leadership = leadership
    }

    /// Runs until it is cancelled. Every member records its zone first, so that any leader knows all zones.
    package mutating func run(as member: HexID, in zone: String?) async {
        var unpublished = zone
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            if let zone = unpublished, (try? await RepairRecords(client).publish(zone: zone, of: member)) != nil {
                unpublished = nil
            }
            do {
                while isWorthReading, try await performNextStep() { lastObstacle = nil }
            } catch {
                // A failed read in a healthy cluster is ordinary during an election.
                if !Task.isCancelled, isAnyoneAbsent || recordSeen.revision != 0 { report(obstacle: "\(error)") }
            }
        }
    }

    private var isAnyoneAbsent: Bool {
        leadership()?.silence.values.contains { $0 >= RepairPlanner.absentAfter } ?? false
    }

    private var isWorthReading: Bool {
        guard let view = leadership(), !view.silence.isEmpty else { return false }
        return view.term != settledTerm || isAnyoneAbsent
    }

    /// Returns whether the step changed something.
    private mutating func performNextStep() async throws -> Bool {
        let records = RepairRecords(client)
        // The list is read second, so it has every member that the record names and that was not removed.
        let stored = try await records.read()
        let members = try await client.members()
        guard let view = leadership() else { return false }
        if stored.revision != recordSeen.revision { recordSeen = (stored.revision, .now) }
        let planner = RepairPlanner(
            deadAfter: deadAfter,
            members: members.map { member in
                let id = HexID(member.id)
                return RepairPlanner.Member(
                    id: id, name: member.name, peerURLs: member.peerURLs, isLearner: member.isLearner,
                    zone: stored.zones[id.description], silence: view.silence[id] ?? .zero)
            }, standbys: stored.standbys, repair: stored.repair, repairAge: .now - recordSeen.at)

        settledTerm = nil
        switch planner.nextStep() {
        case .nothing:
            (settledTerm, lastObstacle) = (view.term, nil)
            return false
        case .wait(let reason):
            report(obstacle: reason)
            return false
        case .record(let repair):
            guard try await records.write(repair, over: stored) else { return false }
            report(repair, after: stored.repair)
        case .addLearner(let peerURLs): _ = try await client.addMember(peerURLs: peerURLs, isLearner: true)
        case .promote(let id): _ = try await client.promoteMember(id.rawValue)
        case .remove(let id): _ = try await client.removeMember(id.rawValue)
        }
        return true
    }

    private mutating func report(obstacle: String) {
        if obstacle != lastObstacle { logger.warning("self-repair waits", metadata: ["reason": "\(obstacle)"]) }
        lastObstacle = obstacle
    }

    private func report(_ repair: Repair, after previous: Repair?) {
        let metadata: Logger.Metadata = [
            "member": "\(repair.member)", "name": "\(repair.name)", "reason": "\(repair.reason)",
            "successor": "\((repair.successor ?? previous?.successor)?.name ?? "")",
        ]
        switch repair.outcome {
        case .replaced: logger.info("self-repair has replaced a voter", metadata: metadata)
        case .calledOff: logger.info("self-repair is called off", metadata: metadata)
        case nil where repair.successor == previous?.successor: break
        case nil where repair.successor == nil: logger.warning("self-repair gives up a successor", metadata: metadata)
        case nil: logger.warning("self-repair replaces a voter", metadata: metadata)
        }
    }
}
