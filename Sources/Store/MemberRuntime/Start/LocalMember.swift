import Logging
import MemberIdentity
import NIOCore
import Replica
import Storage
import Synchronization
import Transport

/// The threads and peer connections of the member in this process.
package final class LocalMember: Sendable {
    /// The parts that keep the data directory open and locked.
    private struct Running {
        let transport: PeerTransport
        let threads: MemberThreads
        let survey: PeerSurvey
        let surveying: Task<Void, Never>
    }

    private let port: MemberPort
    private let running = Mutex<Running?>(nil)
    private var threads: MemberThreads? { running.withLock { $0?.threads } }
    private let publisher: Publisher
    private let failure: EndBox

    /// Wires the drivers, listens for peers and starts the threads.
    /// - Parameter outlet: gets the answers to all requests that come through `port`.
    package init(
        starting start: sending Bootstrap, port: MemberPort, outlet: any LoopOutlet,
        loops: [any EventLoop], peerLoop: any EventLoop, peerOptions: PeerTransport.Options, logger: Logger
    ) async throws {
        self.port = port
        failure = EndBox(logger: logger)
        let (id, configuration, pipeline) = (port.memberID, port.configuration, port.pipeline)
        let delegate = PeerDelegate(
            pipeline: pipeline, calm: port.calm, stateDirectory: start.storage.states,
            clusterID: ClusterID(port.clusterID),
            members: start.machine.members, roundTrips: port.metrics.roundTrips,
            snapshotDurations: port.metrics.snapshots.received, logger: logger)
        let transport = PeerTransport(
            identity: PeerTransport.Identity(clusterID: port.clusterID, memberID: id),
            group: peerLoop, logger: logger, delegate: delegate, options: peerOptions)
        port.metrics.setSource(peers: { [weak transport] in transport?.statistics() ?? [:] })
        let roster = PeerRoster(transport: transport)
        publisher = Publisher(
            MemberAttributes(
                id: id, name: configuration.name, peerURLs: configuration.initialAdvertisePeerURLs.map(\.text),
                clientURLs: configuration.advertiseClientURLs.map(\.text), protocolVersion: .current),
            firstCount: port.firstCallCount, consensus: pipeline.consensus)

        let flushThread = FlushThread(
            consensus: pipeline.consensus, states: start.storage.states, durations: port.metrics.stateFlushes,
            fail: failure.fail)
        let logFileThread = LogFileThread(log: start.storage.log, fail: failure.fail)
        let consensus = ConsensusDriver(
            machine: try ConsensusMachine(
                Self.consensusConfiguration(configuration, start.machine, seed: start.run),
                initial: start.initial, startCount: start.run),
            id: id, tickMilliseconds: configuration.heartbeatIntervalMilliseconds,
            requestTimeoutMilliseconds: configuration.requestTimeoutMilliseconds, pipeline: pipeline,
            transport: transport, peerLoop: peerLoop, loops: loops, outlet: outlet, board: port.board,
            metrics: port.metrics, logger: logger,
            fail: failure.fail)
        let log = LogDriver(
            log: start.storage.log, hardState: start.initial.hardState, id: id, pipeline: pipeline,
            transport: transport, calm: port.calm, metrics: port.metrics,
            onFilesWanted: { logFileThread.request() }, fail: failure.fail)
        let apply = ApplyDriver(
            machine: start.machine, id: id, firstInternalCount: port.firstCallCount, flushPolicy: start.flushPolicy,
            electionTimeoutMilliseconds: configuration.electionTimeoutMilliseconds,
            onPublished: { [publisher] request in publisher.published(by: request) },
            onPublicationDue: { [publisher] in publisher.propose() },
            onMembers: { members, removed in
                delegate.update(members)
                roster.update(members, removed: removed)
            }, pipeline: pipeline, transport: transport, outlet: outlet,
            flushThread: flushThread, board: port.board, metrics: port.metrics, logger: logger, quota: port.quota,
            autoCompaction: configuration.autoCompaction,
            boundsPlatformHistory: configuration.boundsPlatformHistory,
            catchUpRate: Self.catchUpRate(configuration), fail: failure.fail)
        apply.slowApplies.limitNanoseconds = configuration.slowApplyNanoseconds
        apply.peerPortWarning = configuration.trust == nil ? configuration.peerPortWarning : nil
        apply.progressInterval = Int64(configuration.watchProgressIntervalMilliseconds) * 1_000_000
        apply.scheduleCorruptionChecks(configuration.corruptionChecks)
        let threads = MemberThreads(
            pipeline: pipeline, flushThread: flushThread, logFileThread: logFileThread, storage: start.storage)

        do {
            try await transport.start(listen: configuration.listenPeerURLs.map { try PeerAddress($0.text) })
        } catch {
            await transport.shutdown()
            throw error
        }
        transport.refuseVersions(below: start.machine.clusterVersion.rawValue)
        roster.update(start.machine.members, removed: start.machine.removedMembers)
        threads.start(consensus: consensus, log: log, apply: apply)
        publisher.start()
        let survey = PeerSurvey(port: port, transport: transport, delegate: delegate, roster: roster, loop: peerLoop)
        let surveying = Task { [failure] in
            do { try await survey.run() } catch { failure.fail(error) }
        }
        running.withLock { $0 = Running(transport: transport, threads: threads, survey: survey, surveying: surveying) }
    }

    /// Nil once the member has stopped.
    package var survey: PeerSurvey? { running.withLock { $0?.survey } }

    /// Returns true when the member has published itself through the log, and false if it stops before that.
    package func whenReady() async -> Bool { await publisher.whenPublished() }

    /// Returns when the member was removed or has failed.
    package func whenEnded() async -> MemberEnd { await failure.wait() }

    /// Whether the consensus stage answers within a second.
    package func isResponsive() async -> Bool { await threads?.isResponsive() ?? false }

    /// Hands the lead over. This is the first step of a stop; clients are still served meanwhile.
    package func stepDown() async {
        publisher.stop()
        await threads?.handOverLeadership(within: port.configuration.electionTimeoutMilliseconds, board: port.board)
    }

    /// Closes the peer connections, finishes the writes under way, ends the threads and lets the directory go.
    package func stop() async {
        guard let parts = running.withLock({ $0.take() }) else { return }
        parts.surveying.cancel()
        await parts.surveying.value
        await parts.transport.shutdown()
        await parts.threads.stop()
    }

    private static func catchUpRate(_ configuration: MemberConfiguration) -> TransferRate {
        guard let rate = configuration.catchUp.bytesPerSecond else { return .unlimited }
        return configuration.catchUp.isFixed ? .fixed(bytesPerSecond: rate) : .yielding(leastBytesPerSecond: rate)
    }

    private static func consensusConfiguration(
        _ configuration: MemberConfiguration, _ state: ApplyMachine<StateDatabase>, seed: UInt64
    ) -> ConsensusMachine.Configuration {
        var consensus = ConsensusMachine.Configuration(
            raft: RaftConfiguration(
                id: state.id,
                electionTimeoutTicks: configuration.electionTimeoutMilliseconds
                    / configuration.heartbeatIntervalMilliseconds,
                heartbeatTicks: 1, randomSeed: state.id.rawValue ^ seed))
        consensus.clusterVersion = state.clusterVersion
        consensus.snapshotCount = UInt64(configuration.snapshotCount)
        consensus.catchUpEntries = UInt64(configuration.catchUpEntries)
        consensus.membershipRules = MembershipRules(
            isStrict: configuration.membership.isStrict, maxLearners: configuration.membership.maxLearners)
        return consensus
    }
}
