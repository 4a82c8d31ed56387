import Certificates
import EtcdClient
import LocalCredentials
import Trust
import Voters

/// Performs the planner's steps until the cluster is secure.
struct SecuringRun {
    private let planner: SecuringPlanner
    private let invocation: Invocation
    /// The lease of the order's key during the roll call. If the command exits in that phase, the key expires and nothing is
    /// left in the store.
    private var rollCall: LeaseKeeper?
    private var nextWaking = ContinuousClock.now
    private var lastLine: String?
    private var sealings = 0
    private var standIn = LeaseStandIn()

    private static let pollInterval = Duration.milliseconds(300)
    private static let rollCallTimeToLive = Duration.seconds(20)
    /// The least time between two revocations of the standbys' offers. A standby needs a third of its offer's lease to
    /// notice a revocation.
    private static let wakingInterval = Duration.seconds(20)
    /// Each round of sealing restarts all members once more.
    private static let maxSealings = 3
    private static let silentWait = Duration.seconds(15)

    init(_ planner: SecuringPlanner, _ invocation: Invocation) {
        self.planner = planner
        self.invocation = invocation
    }

    /// Returns the last survey that had the machines' reports.
    mutating func finish(with surveyor: inout Surveyor) async throws -> ClusterSurvey {
        defer { standIn.stop() }
        do {
            let last = try await takeSteps(&surveyor)
            try? await rollCall?.revoke(timeout: .seconds(1))
            return last
        } catch {
            try? await rollCall?.revoke(timeout: .seconds(1))
            throw error
        }
    }

    private mutating func takeSteps(_ surveyor: inout Surveyor) async throws -> ClusterSurvey {
        let limit = invocation.flags.duration("wait-timeout")
        var last = ClusterSurvey()
        var lastStep: SecuringPlanner.Step?
        var since = ContinuousClock.now
        var isReported = false
        while true {
            let obstacle: CommandFailure
            do {
                let reading = try await surveyor.survey()
                let step = planner.nextStep(reading.cluster)
                if step == .done { return last }
                last = reading.cluster
                let order = if case .write(let next) = step { Optional(next) } else { last.order }
                standIn.cover(order?.turn, through: reading)
                if step != lastStep {
                    lastStep = step
                    since = .now
                    isReported = false
                }
                guard let blocker = try await perform(step, reading) else { continue }
                if !isReported, .now - since > Self.silentWait {
                    invocation.remark("Waiting: \(blocker); \(blocker.remedy)")
                    isReported = true
                }
                obstacle = SecuringText.failure([blocker])
            } catch  where error is EtcdError || error is TrustRefusal || error is CredentialsProblem {
                // The member that this command talks to restarts too, and its ports close.
                obstacle = CommandFailure(CommandFailure(error).text + "\nThe same command goes on from here.", .error)
            }
            guard .now - since < limit else { throw obstacle }
            try await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Returns what the step waits for, if anything.
    private mutating func perform(_ step: SecuringPlanner.Step, _ reading: Surveyor.Reading) async throws
        -> SecuringBlocker?
    {
        if let line = SecuringText.line(for: step), line != lastLine {
            invocation.print([line])
            lastLine = line
        }
        let client = reading.client
        var order = reading.cluster.order ?? SecuringOrder()
        switch step {
        case .done: break
        case .refuse(let blockers): throw SecuringText.failure(blockers)
        case .wait(let blocker):
            if case .silent(let machines) = blocker { try await wake(machines, client) }
            return blocker
        case .write(let next): try await write(next, over: reading)
        case .advance(let stage): try await advance(to: stage, reading)
        case .updateMember(let id, let urls): _ = try await client.updateMember(id, peerURLs: urls)
        case .replaceJoinURLs:
            for ticket in try await client.ask(TicketCall.list) {
                _ = try await client.ask(TicketCall.delete(id: ticket.id))
            }
            for role in Machine.Role.allCases { _ = try await client.ask(TicketCall.create(TicketTerms(role: role))) }
            order.hasFreshJoinURLs = true
            try await write(order, over: reading)
        case .seal:
            guard sealings < Self.maxSealings else {
                throw CommandFailure(
                    "a client keeps writing secrets in plain text; upgrade or stop it, and run the command again",
                    .error)
            }
            _ = try await client.reseal()
            order.sealedRevision = try await client.get(.key(SecuringKeys.order)).header.revision
            try await write(order, over: reading)
            sealings += 1
        }
        return nil
    }

    /// A proxy neither polls nor watches for the order. It looks for it whenever it offers itself anew.
    private mutating func wake(_ machines: [String], _ client: EtcdClient) async throws {
        guard nextWaking <= .now else { return }
        for name in machines { try await RepairRecords(client).revokeOffers(of: name) }
        nextWaking = .now + Self.wakingInterval
    }

    /// Writes nothing if another run of the command has changed the order. The next survey shows that.
    private mutating func write(_ order: SecuringOrder, over reading: Surveyor.Reading) async throws {
        if order.turn == nil {
            let former = rollCall
            rollCall = try await reading.client.keepLease(timeToLive: Self.rollCallTimeToLive)
            try? await former?.revoke(timeout: .seconds(1))
        }
        let lease = order.turn == nil ? rollCall?.lease : nil
        let change = try Transaction.if(Self.isUnchanged(reading))
            .then(.put(SecuringKeys.order, TrustJSON.bytes(of: order), lease: lease))
        _ = try await reading.client.commit(change)
    }

    private func advance(to stage: Stage, _ reading: Surveyor.Reading) async throws {
        guard var state = try reading.state?.trustRecord(TrustState.self) else { return }
        state.stage = stage
        var writes = [try Transaction.Operation.put(TrustKeys.state, TrustJSON.bytes(of: state))]
        if stage == .secure { writes.append(.delete(.prefix(SecuringKeys.prefix))) }
        _ = try await reading.client.commit(.if(Self.isUnchanged(reading)).then(writes))
    }

    private static func isUnchanged(_ reading: Surveyor.Reading) -> [Transaction.Compare] {
        [
            .modRevision(.key(TrustKeys.state), .equal, reading.state?.modRevision ?? 0),
            .modRevision(.key(SecuringKeys.order), .equal, reading.order?.modRevision ?? 0),
        ]
    }
}
